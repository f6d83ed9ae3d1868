# shellcheck shell=bash disable=SC2154
# `bench.sh --etcd`: quorate-etcd beside etcd, with the same generator. Uses the functions of compare.sh.
# Usage: scripts/bench.sh --etcd
if [ "${BASH_SOURCE[0]}" = "$0" ]; then
    case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
    echo "grpc.sh is a part of bench.sh; run scripts/bench.sh --etcd" >&2
    exit 254
fi

watchers=1000 listed_keys=100000 kills=${KILLS:-10}

processor_us() { # processor_us PID...: prints their processor time so far
    local pid stat ticks=0
    for pid; do
        read -r -a stat <"/proc/$pid/stat"
        ticks=$((ticks + stat[13] + stat[14]))
    done
    echo $((ticks * 1000000 / $(getconf CLK_TCK)))
}

leader_position() {
    local leader i
    leader=$("$generator" leader "$etcd_members")
    for i in 0 1 2; do [ "$leader" != "127.0.0.1:${etcd_ports[i]}" ] || echo "$i"; done
}

kill_member() { # kill_member POSITION
    { kill -KILL "${etcd_processes[$1]}" && wait "${etcd_processes[$1]}"; } 2>/dev/null || true
}

measure_grpc() { # measure_grpc SYSTEM OPERATION
    local before
    await "$generator" "$2" "$etcd_members" "$keys" "$small_bytes" 256 0 "$warm_up" >/dev/null
    before=$(processor_us "${etcd_processes[@]}")
    await "$generator" "$2" "$etcd_members" "$keys" "$small_bytes" 256 0 "$seconds" >"$store/result"
    # shellcheck disable=SC2016
    record "$1" "$2" --argjson used $(($(processor_us "${etcd_processes[@]}") - before)) '. + {processor_us: ($used / .ok)}'
}

# Each kill has its own load, through a member that follows at that time. The next one starts 3 s later, or
# when the last write has its outcome and the killed member is back.
measure_kills() { # measure_kills SYSTEM
    local kill leader load pause
    for ((kill = 0; kill < kills; kill++)); do
        leader=$(leader_position)
        sleep 3 &
        pause=$!
        "$generator" put "127.0.0.1:${etcd_ports[(leader + 1 + kill % 2) % 3]}" "$keys" "$small_bytes" 64 0 2.5 >"$store/result" &
        load=$!
        sleep 1
        kill_member "$leader"
        sleep 0.5
        start_member "$1" "$leader"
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
measure_restart() { # measure_restart SYSTEM LOAD POSITION...
    local i started
    for i in "${@:3}"; do kill_member "$i"; done
    started=${EPOCHREALTIME/[.,]/}
    for i in "${@:3}"; do start_member "$1" "$i"; done
    await "$generator" serves "127.0.0.1:${etcd_ports[$3]}" "$many_keys" "$small_bytes"
    echo "{\"time_us\": $((${EPOCHREALTIME/[.,]/} - started))}" >"$store/result"
    record "$1" "$2" .
}

measure_restarts() { # measure_restarts SYSTEM
    await "$generator" fill "$etcd_members" "$many_keys" "$small_bytes"
    for _ in 1 2 3; do
        measure_restart "$1" restart-one $((($(leader_position) + 1) % 3))
        measure_restart "$1" restart-all 0 1 2
    done
}

resident_mb() { # resident_mb POSITION
    awk '/^VmRSS:/ { print int($2 / 1000) }' "/proc/${etcd_processes[$1]}/status"
}

# All members get the same writes, so the watchers cost what the first has more than the last.
measure_memory() { # measure_memory NAME ARGUMENT...: holds watches at the first member during 1.6 GB of puts
    local holder
    start_etcd quorate
    mkfifo "$store/open"
    "$generator" "$2" "127.0.0.1:${etcd_ports[0]}" "${@:3}" >"$store/open" &
    holder=$!
    read -r _ <"$store/open"
    for _ in {1..16}; do await "$generator" fill "127.0.0.1:${etcd_ports[1]}" 1000 100000; done
    echo "{\"with_mb\": $(resident_mb 0), \"without_mb\": $(resident_mb 2)}" >"$store/result"
    record quorate "$1" .
    { kill "$holder" && wait "$holder"; } 2>/dev/null || true
    rm "$store/open"
    stop_etcd
}

elections() {
    cat "$store"/etcd-?.log | grep -c ' elected '
}

measure_deletion() {
    local before started deleted
    start_etcd quorate
    await "$generator" fill "$etcd_members" "$many_keys" "$small_bytes"
    before=$(elections) started=${EPOCHREALTIME/[.,]/}
    deleted=$("$generator" clear "127.0.0.1:${etcd_ports[1]}")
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
