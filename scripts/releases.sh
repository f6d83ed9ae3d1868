#!/usr/bin/env bash
# Tests this checkout against the programs of the last release, 8fe2077. Usage: releases.sh
#   quorate-node   upgrades a cluster node by node under the load of old and new clients, and takes it back; with
#                  and without "encryption" in the cluster file. No write may fail or be lost
#   quorate-etcd   grows a cluster by host names, upgrades it member by member under load, takes it back, upgrades it
#                  again, and moves it to new addresses, with deployment.sh
# The release is built from git history into RELEASES/8fe2077/, unless its programs are there already;
# RELEASES is target/releases by default. BIN=DIR names a build of this checkout. Needs cargo, git, and what
# deployment.sh needs. Exit codes: 0 passed, 1 failed, 254 could not run.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

refuse() {
    echo "releases.sh: $*" >&2
    exit 254
}

[ $# -eq 0 ] || refuse "unexpected '$*'; it takes no arguments"
root=$(cd "$(dirname "$0")/.." && pwd)
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
commit=8fe2077
old=$(realpath -m "${RELEASES:-$target/releases}")/$commit
# shellcheck source=scripts/gate/dependencies.sh
source "$root/scripts/gate/dependencies.sh"

build_release() {
    local built=debug options=()
    git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null ||
        refuse "the history lacks $commit; run: git fetch --unshallow"
    echo "building $commit"
    mkdir -p "$old/source"
    git -C "$root" archive "$commit" | tar -x -C "$old/source"
    if [ -d "$target/slow" ]; then
        built=slow
        options=(--config profiles.toml --config unoptimised.toml --profile slow)
        write_profiles "$root" "$old/source"
    fi
    copy_built_dependencies "$target/$built" "$old/target/$built"
    env -C "$old/source" CARGO_INCREMENTAL=0 cargo build --quiet --locked --target-dir "$old/target" --workspace \
        --bin quorate-node --bin quorate-etcd --bin kv "${options[@]}"
    mv "$old/target/$built/"{quorate-node,quorate-etcd,kv} "$old/"
    rm -rf "$old/source" "$old/target"
}

[[ -x $old/quorate-node && -x $old/quorate-etcd && -x $old/kv ]] || build_release
[ -n "${BIN-}" ] || cargo build --quiet --manifest-path "$root/Cargo.toml" --workspace \
    --bin quorate-node --bin quorate-etcd --bin kv --bin checker
new=$(realpath -m "${BIN:-$target/debug}")
for program in quorate-node quorate-etcd kv checker; do
    [ -x "$new/$program" ] || refuse "$new/$program is missing; build it: cargo build --workspace --bins"
done

PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$root/scripts python3 "$root/scripts/releases/rolling.py" "$old" "$new"
# This seed draws the steps grow, upgrade and move.
BIN=$new EARLIER=$old/quorate-etcd STEPS=3 "$root/scripts/deployment.sh" 13
