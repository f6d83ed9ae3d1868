# shellcheck shell=bash disable=SC2154
# `bench.sh --regression`: this build beside the one in BEFORE, through both interfaces. Uses the functions of
# compare.sh and grpc.sh.
# Usage: scripts/bench.sh --regression
if [ "${BASH_SOURCE[0]}" = "$0" ]; then
    case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
    echo "regression.sh is a part of bench.sh; run scripts/bench.sh --regression" >&2
    exit 254
fi

compare_builds() { # prints the table as Markdown, and each result as JSON on standard error
    local round i system operation systems=(quorate before)
    [[ -x $bin/quorate-etcd && -x $before/quorate-etcd ]] ||
        refuse "bench.sh: --regression needs quorate-etcd in this build and in BEFORE"
    find_etcd
    [ -n "$etcd_version" ] || exit 254
    for ((round = 0; round < rounds; round++)); do
        for operation in put get; do
            for i in 0 1; do
                measure "${systems[(i + round) % 2]}" "$operation of the Rust client" "$operation" 256 "$small_bytes"
            done
        done
        for i in 0 1; do
            system=${systems[(i + round) % 2]}
            start_etcd "$system"
            [ -n "$etcd_version" ] || exit 255
            measure_grpc "$system" put
            measure_grpc "$system" get
            stop_etcd
        done
    done
    printf '| work, 256 in flight | before, a second | now | median ratio of the rounds | least and most |\n|---|---|---|---|---|\n'
    jq -r -s -L scripts/bench 'include "figures";
        group_by(.load)[] | .[0].load as $load
        | [("before", "quorate") as $system | map(select(.system == $system).per_second)]
        | (transpose | map(.[1] / .[0] * 100 | round / 100)) as $ratios
        | [$load, (.[] | median | figure), "\($ratios | median * 100 | round / 100)", "\($ratios | min), \($ratios | max)"] | line
        ' "$store/results"
}
