# shellcheck shell=bash disable=SC2154
# The comparison of bench.sh, which sources this file and sets bin, before, rounds, large_rounds,
# seconds, store and target.
# Usage: scripts/bench.sh --compare
if [ "${BASH_SOURCE[0]}" = "$0" ]; then
    case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
    echo "compare.sh is a part of bench.sh; run scripts/bench.sh --compare" >&2
    exit 254
fi

warm_up=0.5 keys=10000 many_keys=1000000 small_bytes=32
# The name in table.jq, the operation, how many are in flight, and the bytes of a value.
loads=("single put 1 $small_bytes" "put put 256 $small_bytes" "get get 256 $small_bytes"
    "1kB put 64 1000" "16kB put 64 16000")
generator=$target/etcd-load/release/etcd-load
etcd_version=''
# The addresses of the members: as a list with commas, and by their numbers from 1 on.
etcd_members='' addresses=()
# Further flags of etcd, and the limit on the memory of quorate-etcd.
etcd_flags=() memory_mb=''

# --- Processes -----------------------------------------------------------------------------------

# Programs run in the background, because bash handles no signal while one runs in the foreground.
await() { # await COMMAND...
    "$@" &
    wait "$!"
}

programs_of() { # programs_of SYSTEM: prints the directory of this build, or of the one before
    if [ "$1" = before ]; then echo "$before"; else echo "$bin"; fi
}

stop_all() {
    local job
    close_testbed
    for job in $(jobs -p); do kill "$job" 2>/dev/null || true; done
    wait
}

# --- etcd ----------------------------------------------------------------------------------------

leave_out_etcd() { # leave_out_etcd REASON
    echo "bench.sh: the ratios to etcd are left out: $1" >&2
    etcd_version=''
}

find_etcd() {
    if ! command -v etcd >/dev/null; then
        leave_out_etcd "etcd is missing; install it: apt-get install etcd-server"
    elif ! cargo build --quiet --release --locked --target-dir "$target/etcd-load" \
        --manifest-path scripts/bench/etcd-load/Cargo.toml; then
        leave_out_etcd "cargo could not build scripts/bench/etcd-load"
    else
        etcd_version=$(etcd --version | sed -n 's/^etcd Version: //p') || true
        [ -n "$etcd_version" ] || leave_out_etcd "etcd --version prints no version; check the installation"
    fi
}

start_etcd() { # start_etcd SYSTEM: starts three members that serve etcd's API, and gives each key a value
    local id
    if [ "$1" = etcd ]; then
        # Large values soon exceed the default quota.
        testbed members "$store/etcd" "$(command -v etcd)" 3 \
            --quota-backend-bytes $((8 << 30)) --logger zap --log-level error "${etcd_flags[@]}"
    else
        testbed format "$store/etcd" "$(programs_of "$1")/quorate-etcd"
        [ -z "$memory_mb" ] || testbed memory "$store/etcd" "$memory_mb"
    fi
    testbed start "$store/etcd"
    testbed urls "$store/etcd"
    for id in 1 2 3; do addresses[id]=${reply[id - 1]#http://}; done
    etcd_members=${addresses[1]},${addresses[2]},${addresses[3]}
    await "$generator" fill "$etcd_members" "$keys" "$small_bytes" || {
        tail -q -n 1 "$store"/etcd/n?.log >&2
        stop_etcd
        leave_out_etcd "it did not serve; version 3.4 or later is needed"
    }
}

stop_etcd() {
    close_testbed
    rm -rf "${store:?}/etcd"
}

process_file() { # process_file ID NAME: prints the path of a member's file in /proc
    echo "/proc/$(<"$store/etcd/n$1.pid")/$2"
}

# --- Measurements --------------------------------------------------------------------------------

record() { # record SYSTEM LOAD [JQ_FLAG...] FILTER: adds the latest result to the file of all results
    jq -c "${@:3}" "$store/result" | jq -c --arg system "$1" --arg load "$2" '{$system, $load} + .' >>"$store/results"
    tail -n 1 "$store/results" >&2
    rm -rf "${store:?}/bench"
    # Otherwise the next measurement would wait for the writes and deletions of this one.
    sync -f "$store"
}

start_quorate() { # start_quorate SYSTEM FLAG...: starts `checker bench` in the background
    local programs
    programs=$(programs_of "$1")
    "$programs/checker" bench --json --store "$store" --node-bin "$programs/quorate-node" \
        --warm-up "$warm_up" "${@:2}" >"$store/result" &
}

of_quorate='(.operations[] | {per_second, p50_us, p99_us}) + {not_ok: (.sent - .ok)}
    + if .baseline then {minimum_us: (.baseline.echo_us + .baseline.sync_us)} else {} end'

measure() { # measure SYSTEM LOAD OPERATION IN_FLIGHT VALUE_BYTES. The system front is quorate-etcd
    local flags=(--keys "$keys" --in-flight "$4" --value-size "$5" --duration "$seconds")
    if [[ $1 == etcd || $1 == front ]]; then
        await "$generator" "$3" "$etcd_members" "$keys" "$5" "$4" "$warm_up" "$seconds" >"$store/result"
        record "$1" "$2" .
        return
    fi
    if [ "$3" = get ]; then flags+=(--reads 100); else flags+=(--reads 0); fi
    [ "$4" -gt 1 ] || flags+=(--baseline)
    start_quorate "$1" "${flags[@]}"
    wait "$!"
    record "$1" "$2" "$of_quorate"
}

sample_memory() { # sample_memory CHECKER: prints the resident kB of its nodes twice a second, until it ends
    local nodes=() sizes=() node pages page_kb=$(($(getconf PAGESIZE) / 1024))
    while kill -0 "$1" 2>/dev/null; do
        # Its first three children only format the directories.
        [ "${#sizes[@]}" -eq 3 ] || mapfile -t nodes < <(grep -ls "^PPid:.$1\$" /proc/[0-9]*/status)
        sizes=()
        for node in "${nodes[@]}"; do
            read -r _ pages _ 2>/dev/null <"${node%/*}/statm" || continue
            [ "$pages" -eq 0 ] || sizes+=($((pages * page_kb)))
        done
        [ "${#sizes[@]}" -ne 3 ] || echo "[${sizes[0]}, ${sizes[1]}, ${sizes[2]}]"
        sleep 0.5
    done
}

# `checker bench` first writes every key, and fails unless all these writes succeed. The load lasts
# longer than the others, because snapshots of a large state are rare and slow.
measure_many_keys() { # measure_many_keys SYSTEM
    local duration=$((5 * seconds)) checker
    start_quorate "$1" --keys "$many_keys" --in-flight 256 --value-size "$small_bytes" --reads 0 --duration "$duration"
    checker=$!
    sample_memory "$checker" >"$store/memory"
    wait "$checker"
    [ -s "$store/memory" ] || {
        echo "bench.sh: cannot read the memory of the nodes; check that /proc shows them" >&2
        exit 255
    }
    # shellcheck disable=SC2016
    record "$1" many --slurpfile memory "$store/memory" --argjson samples $((2 * duration)) \
        "$of_quorate"' + (.plan.keys as $keys | [$memory[-$samples:][][] * 1024 / $keys | round] | sort
            | {key_bytes: .[length / 2 | floor], key_bytes_max: max})'
}

compare() { # prints the table as Markdown, and each result as JSON on standard error
    local round load words system systems i
    find_etcd
    for ((round = 0; round < rounds; round++)); do
        echo "round $((round + 1)) of $rounds" >&2
        systems=(quorate ${before:+before} ${etcd_version:+etcd front})
        # In each round, another system is first.
        for i in "${!systems[@]}"; do
            system=${systems[(i + round) % ${#systems[@]}]}
            [[ $system != etcd && $system != front ]] || start_etcd "$system"
            [[ $system == quorate || $system == before || -n $etcd_version ]] || continue
            for load in "${loads[@]}"; do
                read -r -a words <<<"$load"
                measure "$system" "${words[@]}"
            done
            stop_etcd
        done
        [ "$round" -lt "$large_rounds" ] || continue
        systems=(quorate ${before:+before})
        for i in "${!systems[@]}"; do measure_many_keys "${systems[(i + round) % ${#systems[@]}]}"; done
    done
    jq -r -s -L scripts/bench --arg etcd "$etcd_version" --arg seconds "$seconds" -f scripts/bench/table.jq "$store/results"
}
