#!/usr/bin/env bash
# Floods the leader of three members with ten times the puts that it can serve, and prints a table of
# quorate-etcd beside etcd. Each case takes about a minute for each server.
# Usage: bench.sh --overload [--case link|disk|cores] [--server quorate|etcd] [DIRECTORY]
#   DIRECTORY   has quorate-etcd; by default BIN, or else a release build of this checkout
#   --case      link:  each member sends at most 8 Mbit/s
#               disk:  a sync takes 50 ms, and a second more for each 8 MB written
#               cores: all members share one core with busy processes
#   --server    only this server
# The goals for Quorate: 80 % of its best rate, and no less than etcd; flat memory; no crash or election;
# success for 90 % of the puts of a client that behaves; a successful put within 2 s after the flood.
# The data is in CARGO_TARGET_DIR, by default target, which must be on a disk. Needs cargo, python3, etcd, ip, tc,
# unshare, Linux 5.19, and two idle cores. Exit codes: 0 all goals are met, 1 one is missed, 254 could not run.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
root=$(cd "$(dirname "$0")/../.." && pwd)
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
export PATH=$PATH:/usr/sbin:/sbin PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$root/scripts:$root/scripts/deployment
unset "${!ETCD@}"

refuse() {
    echo "bench.sh: $*" >&2
    exit 254
}

cases=link,disk,cores server='' bin=''
while [ $# -gt 0 ]; do
    if [[ $1 == --case && ${2-} =~ ^(link|disk|cores)$ ]]; then
        cases=$2
        shift
    elif [[ $1 == --server && ${2-} =~ ^(quorate|etcd)$ ]]; then
        server=$2
        shift
    elif [[ $1 != -* && -z $bin ]]; then
        bin=$1
    else
        refuse "unexpected '$*'; usage: bench.sh --overload [--case link|disk|cores] [--server quorate|etcd] [DIRECTORY]"
    fi
    shift
done
bin=${bin:-${BIN-}}

for program in python3 ip tc unshare; do
    command -v "$program" >/dev/null || refuse "$program is missing; install python3, iproute2 and util-linux"
done
# When the command ends, the kernel kills all that it has started.
isolated=(unshare --net --mount --pid --fork --kill-child --mount-proc)
[ "$(id -u)" = 0 ] || isolated+=(--map-root-user)
"${isolated[@]}" ip link add type veth 2>/dev/null ||
    refuse "this user cannot create namespaces with veth devices; run it as root, or allow user namespaces"

programs=()
if [ "$server" != quorate ]; then
    etcd=$(command -v etcd) || refuse "etcd is missing; install it: apt-get install etcd-server"
    programs=("$etcd")
fi
if [ "$server" != etcd ]; then
    if [ -z "$bin" ]; then
        cargo build --quiet --release --manifest-path "$root/Cargo.toml" -p quorate-etcd ||
            refuse "cargo could not build this checkout"
        bin=$target/release
    fi
    [ -x "$bin/quorate-etcd" ] || refuse "$bin has no quorate-etcd; build it: cargo build --release"
    programs=("$(realpath "$bin")/quorate-etcd" "${programs[@]}")
fi
cargo build --quiet --release --locked --target-dir "$target/etcd-load" \
    --manifest-path "$root/scripts/bench/etcd-load/Cargo.toml" || refuse "cargo could not build scripts/bench/etcd-load"

work=$(mktemp -d "$target/bench-XXXXXX")
trap 'rm -rf "$work"' EXIT
"${isolated[@]}" python3 -u "$root/scripts/bench/overload/flood.py" "$cases" "$work" \
    "$target/etcd-load/release/etcd-load" "${programs[@]}"
