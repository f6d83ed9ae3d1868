# shellcheck shell=bash disable=SC2154
# `bench.sh --large`: what much data costs quorate-etcd and etcd. Uses the functions of compare.sh and grpc.sh.
# Usage: scripts/bench.sh --large
if [ "${BASH_SOURCE[0]}" = "$0" ]; then
    case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
    echo "large.sh is a part of bench.sh; run scripts/bench.sh --large" >&2
    exit 254
fi

# Each store is KEYSxVALUE_BYTES, and optionally the MB of memory that quorate-etcd may use.
read -r -a stores <<<"${STORES:-25000x4000 39000x4000:1000 1000000x100 250000x4000}"
key_bytes=16 passes=3

sample_peaks() { # prints the memory and the files of each member in kB, five times a second
    local id memory_kb files_kb
    while sleep 0.2; do
        for id in 1 2 3; do
            memory_kb=$(awk '/^RssAnon:/ { print $2 }' "$(process_file "$id" status)" 2>/dev/null) || true
            read -r files_kb _ < <(du -s -k "$store/etcd/n$id" 2>/dev/null) || true
            echo "{\"memory_kb\": ${memory_kb:-0}, \"files_kb\": ${files_kb:-0}}"
        done
    done
}

written_bytes() { # written_bytes ID
    awk '/^write_bytes:/ { print $2 }' "$(process_file "$1" io)"
}

return_member() { # return_member ID KEYS VALUE_BYTES: starts it, and waits until it serves a get
    testbed start "$store/etcd" "$1"
    await "$generator" serves "${addresses[$1]}" "$2" "$3"
}

# A follower is restarted after each pass over the keys, and misses a last one.
measure_store() { # measure_store SYSTEM KEYS VALUE_BYTES
    local leader follower sampler pass written restarts_us=()
    start_etcd "$1"
    [ -n "$etcd_version" ] || exit 255
    leader=$(leader_id)
    follower=$((leader % 3 + 1)) written=$(written_bytes "$leader")
    sample_peaks >"$store/peaks" &
    sampler=$!

    for ((pass = 0; pass < passes; pass++)); do
        await "$generator" fill "${addresses[leader]}" "$2" "$3"
        testbed kill "$store/etcd" "$follower"
        return_member "$follower" "$2" "$3"
        restarts_us+=("$(processor_us "$follower")")
    done
    testbed kill "$store/etcd" "$follower"
    await "$generator" fill "${addresses[leader]}" "$2" "$3"
    return_member "$follower" "$2" "$3"

    written=$(($(written_bytes "$leader") - written))
    { kill "$sampler" && wait "$sampler"; } 2>/dev/null || true
    stop_etcd
    jq -s --argjson written "$written" --argjson put $(((passes + 1) * $2 * (key_bytes + $3))) \
        '{written_per_byte: ($written / $put), memory_kb: map(.memory_kb) | max, files_kb: map(.files_kb) | max,
          restart_us: $ARGS.positional | max}' "$store/peaks" --jsonargs "${restarts_us[@]}" >"$store/result"
}

compare_large() { # prints the table as Markdown, and each result as JSON on standard error
    local each system
    [ -x "$bin/quorate-etcd" ] || refuse "bench.sh: $bin has no quorate-etcd; build it: cargo build --release"
    for each in "${stores[@]}"; do
        [[ $each =~ ^[1-9][0-9]*x[1-9][0-9]*(:[1-9][0-9]*)?$ ]] ||
            refuse "bench.sh: STORES has '$each'; list KEYSxVALUE_BYTES, such as 25000x4000"
    done
    find_etcd
    [ -n "$etcd_version" ] || exit 254
    # shellcheck disable=SC2034
    etcd_flags=(--auto-compaction-retention 10s)
    for each in "${stores[@]}"; do
        # shellcheck disable=SC2034
        IFS=x: read -r count value_bytes memory_mb <<<"$each"
        for system in quorate etcd; do
            measure_store "$system" "$count" "$value_bytes"
            record "$system" "$each" .
        done
    done
    echo "Each cell has quorate-etcd / etcd $etcd_version."
    printf '\n| keys × bytes | written per byte put | peak of the disk, MB | peak of memory, MB | slowest restart, processor s |\n|---|---|---|---|---|\n'
    jq -r -s -L scripts/bench 'include "figures";
        range(0; length; 2) as $at | .[$at:$at + 2]
        | def both(value): map(value | figure) | join(" / ");
          (.[0].load | [splits("[x:]")]) as [$keys, $bytes, $mb]
        | ["\($keys | commas) × \($bytes | commas)\(if $mb then ", in \($mb | commas) MB" else "" end)",
           both(.written_per_byte), both(.files_kb * 1.024e-3), both(.memory_kb * 1.024e-3), both(.restart_us / 1e6)] | line
        ' "$store/results"
}
