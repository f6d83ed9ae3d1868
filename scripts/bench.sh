#!/usr/bin/env bash
# Measures a cluster of three nodes on this machine, and prints a table: puts and gets, with few and many
# in flight, with and without syncs, and the hardware minimum. Then prints a comparison as Markdown: both
# interfaces beside etcd if that is installed, with large values, and with a million keys.
# Usage: bench.sh [--compare | --etcd | --large | --regression | --deterministic] [SECONDS]
#        bench.sh --overload [ARGUMENT...]
#   SECONDS         the time for each measurement, by default 5
#   --compare       only the comparison
#   --etcd          only quorate-etcd beside etcd, both through gRPC: speed, lists, restarts, watchers, failed
#                   writes while leaders are killed; and its memory, and the deletion of a million keys
#   --large         only what 100 MB and 1 GB of data cost quorate-etcd and etcd: writes, disk, memory and restarts
#   --regression    only puts and gets beside BEFORE, with the Rust client and through gRPC
#   --deterministic only `checker run --deterministic` beside the same run in real time, on one core
#   --overload      only quorate-etcd beside etcd at ten times the load that they can serve; it has its own --help
# Environment:
#   BIN=DIR         measure the checker and quorate-node in DIR, instead of building them
#   BEFORE=DIR      put the programs in DIR beside them in the comparison
#   ROUNDS=N        the rounds of the comparison, by default 3
#   LARGE_ROUNDS=N  how many of them include a million keys, which take long to write; by default 1
#   KILLS=N         how often --etcd kills the leader, by default 10
#   STORES=LIST     the stores of --large, such as "25000x4000 39000x4000:1000": keys, bytes, and MB of memory
# The data is in CARGO_TARGET_DIR, by default target. Needs cargo, jq and python3, and an otherwise idle machine.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
[ "${1-}" != --overload ] || exec "$(dirname "$0")/bench/overload.sh" "${@:2}"

refuse() {
    echo "$1" >&2
    exit 254
}

only='' numbers=()
for argument; do
    case $argument in --compare) only=compare ;; --etcd) only=compare_grpc ;; --large) only=compare_large ;; --regression) only=compare_builds ;; --deterministic) only=compare_deterministic ;; *) numbers+=("$argument") ;; esac
done
seconds=${numbers[0]-5} rounds=${ROUNDS:-3} large_rounds=${LARGE_ROUNDS:-1}
[[ $seconds =~ ^[1-9][0-9]*$ && ${#numbers[@]} -le 1 ]] || refuse "usage: bench.sh [--compare | --etcd | --large | --regression | --deterministic] [SECONDS], or bench.sh --overload"
for name in ROUNDS LARGE_ROUNDS; do
    [[ ${!name:-1} =~ ^[1-9][0-9]*$ ]] || refuse "bench.sh: $name is '${!name}'; set it to a whole number from 1"
done
for name in BIN BEFORE; do
    [[ -z ${!name-} || -x ${!name}/checker && -x ${!name}/quorate-node ]] ||
        refuse "bench.sh: $name is '${!name}'; set it to a directory with checker and quorate-node"
done
for name in jq python3; do
    command -v "$name" >/dev/null || refuse "bench.sh: $name is missing; install it: apt-get install $name"
done
bin=${BIN:+$(realpath "$BIN")} before=${BEFORE:+$(realpath "$BEFORE")}

cd "$(dirname "$0")/.."
target=${CARGO_TARGET_DIR:-$PWD/target}
[ -n "$bin" ] || cargo build --quiet --release -p node -p checker -p quorate-etcd
bin=${bin:-$target/release}
# shellcheck source=scripts/testbed.sh
source scripts/testbed.sh
# shellcheck source=scripts/bench/compare.sh
source scripts/bench/compare.sh
# shellcheck source=scripts/bench/grpc.sh
source scripts/bench/grpc.sh
# shellcheck source=scripts/bench/large.sh
source scripts/bench/large.sh
# shellcheck source=scripts/bench/regression.sh
source scripts/bench/regression.sh
# shellcheck source=scripts/bench/deterministic.sh
source scripts/bench/deterministic.sh
mkdir -p "$target"
# In the target directory, because the directory for temporary files may be in memory.
store=$(mktemp -d "$target/bench-XXXXXX")
trap 'trap "" INT TERM; stop_all; rm -rf "$store"' EXIT
# After Ctrl-C, `checker bench` succeeds with what it has, and bash would continue.
trap 'exit 130' INT
trap 'exit 143' TERM

if [ -n "$only" ]; then
    "$only"
    exit
fi

bench() { # bench FLAG...: prints one line of JSON
    "$bin/checker" bench --json --duration "$seconds" --store "$store" "$@"
    rm -rf "${store:?}/bench" # the logs of a long run are large
}

# The columns of the table. The last one counts operations that did not succeed.
row='(.operations | to_entries[0]) as {$key, $value}
    | ([.nodes[], .clients]) as $all
    | [$key, .plan.sync, .plan.in_flight]
    + [$value.per_second, $value.p50_us, $value.p99_us, $value.max_us | floor]
    + [([$all[].cpu | .user_s + .system_s] | add) * 1e7 / .ok | floor / 10]
    + [([$all[].packets_out] | add) / .ok * 100 | floor / 100]
    + [([$all[].bytes_out] | add) / .ok | floor]
    + [([.nodes[].syncs // 0] | add) / .time_s | floor]
    + [.sent - .ok] | @tsv'
ratio='(.operations | to_entries[0]) as {$key, $value}
    | .baseline.echo_us as $echo
    | (if $key == "put" and .plan.sync == "always" then .baseline.sync_us else 0 end) as $sync
    | "\($key) --sync \(.plan.sync): \($value.p50_us | floor) us; echo \($echo | floor) us, "
    + "sync \($sync | floor) us; \($value.p50_us / ($echo + $sync) * 100 | floor / 100) times"'

rows=() least=()
for sync in always os; do
    for reads in 0 100; do
        for in_flight in 1 16 64 256 1000; do
            result=$(bench --sync "$sync" --reads "$reads" --in-flight "$in_flight" \
                $([ "$in_flight" -gt 1 ] || echo --baseline))
            rows+=("$(jq -r "$row" <<<"$result")")
            [ "$in_flight" -gt 1 ] || least+=("$(jq -r "$ratio" <<<"$result")")
            echo "${rows[-1]}" >&2
        done
    done
done

line='%-9s %-6s %9s %9s %8s %8s %8s %10s %12s %9s %8s %8s\n'
printf "\n$line" operation sync in-flight per-s p50-us p99-us max-us cpu-us/op datagrams/op bytes/op syncs/s not-ok
# shellcheck disable=SC2059
for result in "${rows[@]}"; do printf "$line" $result; done
printf '\none operation at a time, compared with the hardware minimum: an echo by a quorum and an fdatasync\n'
printf '  %s\n' "${least[@]}"
echo
compare
