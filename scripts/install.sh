#!/usr/bin/env bash
# Packages all crates, installs the programs from these packages outside the checkout, and runs a test with them.
# Usage: install.sh [OPTION...]   (options of `cargo install`, such as --debug)
# Needs cargo and git.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
root=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d -t install-XXXXXX)
trap 'rm -rf "$work"' EXIT
cd "$work"
# Packages lack the profiles of the workspace. A debug build that is used once needs neither of these.
export CARGO_PROFILE_DEV_DEBUG=false CARGO_INCREMENTAL=0

cargo package --quiet --manifest-path "$root/Cargo.toml" --workspace --no-verify --allow-dirty --target-dir packaged
# The packages name each other by version, as in a registry.
patches=()
for package in packaged/package/*.crate; do
    tar -xzf "$package"
    dir=$(basename "$package" .crate)
    patches+=(--config "patch.crates-io.${dir%-*}.path='$work/$dir'")
done
for name in node quorate-etcd checker models; do
    cargo install --quiet --path "$name"-[0-9]* --root . --target-dir built "${patches[@]}" "$@"
done

# In a directory of its own, the checker must find the node on PATH.
mkdir alone && mv bin/checker alone/
PATH=$work/bin:$work/alone:$PATH
models simulate --seeds 10 | tail -n 1
checker run --time-limit 10 --nemesis-interval 3 --seed 1

# A key passes from kv through a node of quorate-etcd, and through gRPC into a backup.
quorate-etcd --listen-client-urls http://127.0.0.1:0 2>etcd.log &
node=$!
trap 'kill "$node" || true; wait; rm -rf "$work"' EXIT
until url=$(grep -som 1 'http://[0-9.:]*' etcd.log); do
    kill -0 "$node" || { cat etcd.log && exit 1; }
    sleep 0.1
done
printf 'upgrade\nput package installed\n' | kv --cluster default.quorate/cluster.json --timeout-ms 30000
quorate-etcd export "$url" >etcd.backup
grep -q installed etcd.backup
echo "quorate-etcd serves at $url"
