#!/usr/bin/env bash
# Tests quorate-etcd as it is deployed, with one network namespace for each member.
#   deployment.sh [SEED...]   each seed draws steps: grow, shrink, restart at new addresses, a name that resolves
#                             late, a lost disk, a change to TLS, narrow links, a snapshot and its restore.
#                             Clients write throughout. After each step, all members must serve as one cluster,
#                             and at the end the checker must find the history valid. By default 10 fresh seeds
#   deployment.sh --bench     measures large values under loss and delay, and the failover, beside etcd
#   deployment.sh --bottleneck  measures a large put, a backup and a catch-up on links of limited rate, beside etcd
# Variables:
#   BIN      directory with quorate-etcd, kv and checker; by default a release build of this checkout
#   EARLIER  quorate-etcd of the last release; the cluster starts with it, is upgraded member by member, returns to
#            it, and is upgraded again
#   SERVER   another program to test, such as the path of etcd, as a control; etcd also needs etcdutl
#   STEPS    the steps of each seed (6)    JOBS   the seeds that run at once (2)    ROUNDS   of --bench (9)
# Needs python3, openssl, ip, tc and unshare. Exit codes: 0 passed, 1 failed, 254 could not run.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
root=$(cd "$(dirname "$0")/.." && pwd)
export PATH=$PATH:/usr/sbin:/sbin PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$root/scripts
unset "${!ETCD@}"

refuse() {
    echo "deployment.sh: $*" >&2
    exit 254
}

# When the command ends, the kernel kills all that it has started.
isolated=(unshare --net --mount --pid --fork --kill-child --mount-proc)
[ "$(id -u)" = 0 ] || isolated+=(--map-root-user)

[[ $* == --bench || $* == --bottleneck || "$*" =~ ^[0-9\ ]*$ ]] || refuse "unexpected '$*'; usage: deployment.sh [SEED... | --bench | --bottleneck]"
for name in STEPS JOBS ROUNDS; do
    [[ ${!name:-1} =~ ^[1-9][0-9]*$ ]] || refuse "$name must be a positive integer"
done
for program in python3 openssl ip tc unshare; do
    command -v "$program" >/dev/null || refuse "$program is missing; install python3, openssl, iproute2 and util-linux"
done
"${isolated[@]}" ip tuntap add mode tun 2>/dev/null ||
    refuse "this user cannot create namespaces with TUN devices; run it as root, or allow user namespaces"
if [ -z "${BIN-}" ]; then
    cargo build --quiet --release --manifest-path "$root/Cargo.toml" --workspace --bin quorate-etcd --bin kv \
        --bin checker || refuse "cargo could not build this checkout"
fi
bin=$(realpath -m "${BIN:-${CARGO_TARGET_DIR:-$root/target}/release}")
programs=("$(realpath -ms "${SERVER:-$bin/quorate-etcd}")" ${EARLIER:+"$(realpath -m "$EARLIER")"})
for program in "$bin/kv" "$bin/checker" "${programs[@]}"; do
    [ -x "$program" ] || refuse "$program is missing; build it: cargo build --workspace --bins"
done

work=$(mktemp -d -t deployment-XXXXXX)
if [[ $* == --* ]]; then
    trap 'rm -rf "$work"' EXIT
    etcd=$(command -v etcd) || refuse "etcd is missing; install it: apt-get install etcd-server"
    measure=("$root/scripts/deployment/measure.py" "${ROUNDS:-9}")
    if [[ $* == --bottleneck ]]; then
        command -v etcdctl >/dev/null || refuse "etcdctl is missing; install it: apt-get install etcd-client"
        measure=("$root/scripts/deployment/bottleneck.py")
    fi
    "${isolated[@]}" python3 -u "${measure[@]}" "$work" "${programs[0]}" "$etcd"
    exit
fi

run_seed() { # run_seed SEED: keeps the directory only after a failure
    mkdir -p "$work/$1"
    "${isolated[@]}" python3 "$root/scripts/deployment/deploy.py" "$1" "${STEPS:-6}" "$work/$1" "$bin/checker" \
        "${programs[@]}" && rm -rf "${work:?}/$1"
}

first=$((RANDOM * 32768 + RANDOM))
seeds=("$@")
[ $# -gt 0 ] || mapfile -t seeds < <(seq "$first" $((first + 9)))
for seed in "${seeds[@]}"; do
    [ "$(jobs -rp | wc -l)" -lt "${JOBS:-2}" ] || wait -n || true
    run_seed "$seed" &
done
wait
failed=$(find "$work" -mindepth 1 -maxdepth 1 | wc -l)
echo "$((${#seeds[@]} - failed)) of ${#seeds[@]} seeds passed"
[ "$failed" = 0 ] && rmdir "$work"
