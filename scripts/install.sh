#!/usr/bin/env bash
# Packages all crates, installs the programs from these packages outside the checkout, and runs a test with them.
# Then does the same with the last commit and the commands of docs/start/install.md.
# Usage: install.sh [OPTION...]   (options of `cargo install`, such as --debug)
#   FROM  the sources to test; by default 'packages git'
# With FROM=packages, `--profile slow` is a debug build on the dependencies that slow.sh has built.
# Needs cargo and git.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
[[ ${FROM:=packages git} =~ ^(packages|git|packages\ git)$ ]] || {
    echo "install.sh: FROM is '$FROM'; expected packages, git or 'packages git'" >&2
    exit 254
}
root=$(cd "$(dirname "$0")/.." && pwd)
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
# shellcheck source=scripts/gate/dependencies.sh
source "$root/scripts/gate/dependencies.sh"
work=$(mktemp -d -t install-XXXXXX)
trap 'rm -rf "$work"' EXIT
# Each build is used once.
export CARGO_INCREMENTAL=0
export CARGO_TERM_COLOR=never

programs=(node quorate-etcd checker models)

install_packages() {
    cargo package --quiet --locked --manifest-path "$root/Cargo.toml" --workspace --no-verify --allow-dirty --target-dir packaged
    local package dir name
    # In one workspace, the packages share their builds and the locked versions.
    mkdir unpacked
    cp "$root/Cargo.lock" unpacked/
    printf '[workspace]\nmembers = ["*-*"]\nresolver = "3"\n[patch.crates-io]\n' >unpacked/Cargo.toml
    for package in packaged/package/*.crate; do
        tar -xzf "$package" -C unpacked
        dir=$(basename "$package" .crate)
        cmp "$root/LICENSE" "unpacked/$dir/LICENSE"
        # The packages name each other by version, as in a registry.
        echo "${dir%-*}.path = '$dir'" >>unpacked/Cargo.toml
    done

    write_profiles "$root" .
    copy_built_dependencies "$target/debug" built/debug
    copy_built_dependencies "$target/slow" built/slow
    for name in "${programs[@]}"; do
        cargo install --locked --path "unpacked/$name"-[0-9]* --root . --target-dir built \
            --config profiles.toml --config unoptimised.toml "$@"
    done
}

install_from_git() {
    local command installed=$PWD
    git clone --quiet "$root" clone
    grep '^cargo install ' clone/docs/start/install.md | while read -ra command; do
        (cd clone && CARGO_INSTALL_ROOT=$installed "${command[@]}" "$@")
    done
}

test_programs() (
    # In a directory of its own, the checker must find the node on PATH.
    mkdir alone && mv bin/checker alone/
    PATH=$PWD/bin:$PWD/alone:$PATH
    models simulate --seeds 10 | tail -n 1
    checker run --time-limit 10 --nemesis-interval 3 --seed 1

    # A key passes from kv through a node of quorate-etcd, and through gRPC into a backup.
    quorate-etcd --listen-client-urls http://127.0.0.1:0 2>etcd.log &
    node=$!
    trap 'kill "$node" || true; wait' EXIT
    until url=$(grep -som 1 'http://[0-9.:]*' etcd.log); do
        kill -0 "$node" || { cat etcd.log && exit 1; }
        sleep 0.1
    done
    printf 'upgrade\nput package installed\n' | kv --cluster default.quorate/cluster.json --timeout-ms 30000
    quorate-etcd export "$url" >etcd.backup
    grep -q installed etcd.backup
    echo "quorate-etcd serves at $url"
)

for source in $FROM; do
    echo "== installing from $source"
    mkdir "$work/$source" && cd "$work/$source"
    case $source in
    packages) install_packages "$@" ;;
    git) install_from_git "$@" ;;
    esac
    test_programs
done
