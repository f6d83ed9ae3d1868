# shellcheck shell=bash disable=SC2154
# `bench.sh --etcd`: quorate-etcd beside etcd, with the same generator. Uses the functions of compare.sh.
# Usage: scripts/bench.sh --etcd
if [ "${BASH_SOURCE[0]}" = "$0" ]; then
    case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
    echo "grpc.sh is a part of bench.sh; run scripts/bench.sh --etcd" >&2
    exit 254
fi

watchers=1000 listed_keys=100000 kills=${KILLS:-10}

processor_us() { # processor_us ID...: prints the processor time of these members so far
    local id stat ticks=0
    for id; do
        read -r -a stat <"$(process_file "$id" stat)"
        ticks=$((ticks + stat[13] + stat[14]))
    done
    echo $((ticks * 1000000 / $(getconf CLK_TCK)))
}

leader_id() {
    local leader id
    leader=$("$generator" leader "$etcd_members")
    for id in 1 2 3; do [ "$leader" != "${addresses[id]}" ] || echo "$id"; done
}

measure_grpc() { # measure_grpc SYSTEM OPERATION
    local before
    await "$generator" "$2" "$etcd_members" "$keys" "$small_bytes" 256 0 "$warm_up" >/dev/null
    before=$(processor_us 1 2 3)
    await "$generator" "$2" "$etcd_members" "$keys" "$small_bytes" 256 0 "$seconds" >"$store/result"
    # shellcheck disable=SC2016
    record "$1" "$2" --argjson used $(($(processor_us 1 2 3) - before)) '. + {processor_us: ($used / .ok)}'
}

# Each kill has its own load, through a member that follows at that time. The next one starts 3 s later, or
# when the last write has its outcome and the killed member is back.
measure_kills() { # measure_kills SYSTEM
    local kill leader load pause
    for ((kill = 0; kill < kills; kill++)); do
        leader=$(leader_id)
        sleep 3 &
        pause=$!
        "$generator" put "${addresses[(leader + kill % 2) % 3 + 1]}" "$keys" "$small_bytes" 64 0 2.5 >"$store/result" &
        load=$!
        sleep 1
        testbed kill "$store/etcd" "$leader"
        sleep 0.5
        testbed start "$store/etcd" "$leader"
        wait "$load"
        wait "$pause"
        record "$1" kill .
    done
}

measure_list() { # measure_list SYSTEM
    await "$generator" fill "$etcd_members" "$listed_keys" "$small_bytes"
    for _ in 1 2 3; do
        await "$generator" list "$etcd_members" "$listed_keys" >"$store/result"
        record "$1" list .
    done
}

# The time from the start of killed members until the first of them serves a linearizable get.
measure_restart() { # measure_restart SYSTEM LOAD ID...
    local started
    testbed kill "$store/etcd" "${@:3}"
    started=${EPOCHREALTIME/[.,]/}
    testbed start "$store/etcd" "${@:3}"
    await "$generator" serves "${addresses[$3]}" "$many_keys" "$small_bytes"
    echo "{\"time_us\": $((${EPOCHREALTIME/[.,]/} - started))}" >"$store/result"
    record "$1" "$2" .
}

measure_restarts() { # measure_restarts SYSTEM
    await "$generator" fill "$etcd_members" "$many_keys" "$small_bytes"
    for _ in 1 2 3; do
        measure_restart "$1" restart-one $(($(leader_id) % 3 + 1))
        measure_restart "$1" restart-all 1 2 3
    done
}

resident_mb() { # resident_mb ID
    awk '/^VmRSS:/ { print int($2 / 1000) }' "$(process_file "$1" status)"
}

# All members get the same writes, so the watchers cost what the first has more than the last.
measure_memory() { # measure_memory NAME ARGUMENT...: holds watches at the first member during 1.6 GB of puts
    local holder
    start_etcd quorate
    mkfifo "$store/open"
    "$generator" "$2" "${addresses[1]}" "${@:3}" >"$store/open" &
    holder=$!
    read -r _ <"$store/open"
    for _ in {1..16}; do await "$generator" fill "${addresses[2]}" 1000 100000; done
    echo "{\"with_mb\": $(resident_mb 1), \"without_mb\": $(resident_mb 3)}" >"$store/result"
    record quorate "$1" .
    { kill "$holder" && wait "$holder"; } 2>/dev/null || true
    rm "$store/open"
    stop_etcd
}

elections() {
    cat "$store"/etcd/n?.log | grep -c ' elected '
}

measure_deletion() {
    local before started deleted
    start_etcd quorate
    await "$generator" fill "$etcd_members" "$many_keys" "$small_bytes"
    before=$(elections) started=${EPOCHREALTIME/[.,]/}
    deleted=$("$generator" clear "${addresses[2]}")
    echo "{\"deleted\": $deleted, \"time_us\": $((${EPOCHREALTIME/[.,]/} - started))}" >"$store/result"
    # These writes push the deletion out of the history.
    await "$generator" fill "$etcd_members" "$keys" "$small_bytes"
    # shellcheck disable=SC2016
    record quorate delete --argjson elections $(($(elections) - before)) '. + {$elections}'
    stop_etcd
}

compare_grpc() { # prints the table as Markdown, and each result as JSON on standard error
    local round i system systems=(quorate etcd)
    [ -x "$bin/quorate-etcd" ] || refuse "bench.sh: $bin has no quorate-etcd; build it: cargo build --release"
    [[ $kills =~ ^[1-9][0-9]*$ ]] || refuse "bench.sh: KILLS is '$kills'; set it to a whole number from 1"
    find_etcd
    [ -n "$etcd_version" ] || exit 254
    for ((round = 0; round < rounds; round++)); do
        for i in 0 1; do
            system=${systems[(i + round) % 2]}
            start_etcd "$system"
            [ -n "$etcd_version" ] || exit 255
            measure_grpc "$system" put
            measure_grpc "$system" get
            await "$generator" watch "$etcd_members" "$watchers" $((20 * seconds)) >"$store/result"
            record "$system" watch .
            [ "$round" -gt 0 ] || measure_kills "$system"
            measure_list "$system"
            [ "$round" -ge "$large_rounds" ] || measure_restarts "$system"
            stop_etcd
        done
    done
    measure_memory watches quiet 1000 100
    measure_memory stuck stuck 1
    measure_deletion
    jq -r -s -L scripts/bench --arg etcd "$etcd_version" --arg seconds "$seconds" -f scripts/bench/grpc.jq "$store/results"
}
