# shellcheck shell=bash disable=SC2154
# The part of bench.sh that measures deterministic runs. It uses `bin`, `store` and `rounds` of that script.
# Usage: scripts/bench.sh --deterministic
if [ "${BASH_SOURCE[0]}" = "$0" ]; then
    case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
    echo "deterministic.sh is a part of bench.sh; run scripts/bench.sh --deterministic" >&2
    exit 254
fi

timed_run() { # timed_run ARGUMENT...: runs the checker on one core. Prints its seconds
    local TIMEFORMAT=%R code=0
    { time taskset -c 0 "$bin/checker" run "$@" --store "$store" >"$store/log" 2>&1 || code=$?; } 2>"$store/time"
    # Redis loses writes.
    [ "$code" -le 1 ] || refuse "bench.sh: checker run $* has failed: $(tail -n 1 "$store/log")"
    cat "$store/time"
}

compare_deterministic() { # prints each system in real and in virtual time, with the same seeds
    local system load options seed real virtual
    echo '| system | load | in real time | deterministic | virtual s for each s | µs for each call |'
    echo '|---|---|---|---|---|---|'
    for system in quorate etcd redis; do
        [ "$system" = quorate ] || command -v "${system/redis/redis-sentinel}" >/dev/null || {
            echo "bench.sh: $system is left out, because it is not installed" >&2
            continue
        }
        for load in '--rate 30' default; do
            read -ra options <<<"${system/quorate/} ${load/default/}"
            # Odd seeds have the same faults in both modes.
            for seed in $(seq 1 2 $((2 * rounds))); do
                real=$(timed_run "${options[@]}" --seed "$seed")
                virtual=$(timed_run "${options[@]}" --seed "$seed" --deterministic)
                echo "$real $virtual $(jq -r '.deterministic | "\(.virtual_s) \(.calls)"' "$store/latest/results.json")"
            done >"$store/rounds"
            awk -v row="| $system | $load" '{ real += $1; own += $2; virtual += $3; calls += $4 }
                END { printf "%s | %.1f s | %.1f s | %.1f | %.0f |\n",
                    row, real / NR, own / NR, virtual / own, own * 1e6 / calls }' "$store/rounds"
        done
    done
}
