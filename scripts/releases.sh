#!/usr/bin/env bash
# Tests this checkout against the programs of the releases. Usage: releases.sh [CASE...]   (by default all)
#   clients   kv of e7f1d74 with new nodes, and new kv with nodes of e7f1d74
#   rolling   upgrades a cluster of e7f1d74 node by node under load; no write may fail, and the checker
#             must find the history valid
#   encrypt   the same, and then requires encryption and changes the secret
#   level     raises such a cluster to level 2, and then starts nodes of e7f1d74 in it; they must never pass
#             the upgrade, nor disturb the others
#   minor     upgrades clusters of 7925483, 6e8fbaa, 07bcf0e, 2fa2947, 100dbf3, b8027e3 and 8fe2077 at levels 1
#             and 2 node by node under load, with old and new clients; and takes the last back again. No write may
#             fail, and the history must be valid
#   etcd      grows a cluster of quorate-etcd of 6e8fbaa by host names, upgrades it member by member under load,
#             and moves it to new addresses, with deployment.sh
#   last      the same from the last release, 8fe2077, and back to it; CI runs this case
#   convert   starts new nodes on directories that d4d5065 wrote
# The releases are built from git history into RELEASES/COMMIT/, unless their programs are there already;
# RELEASES is target/releases by default. BIN=DIR names a build of this checkout. Needs cargo and git.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
[ $# -gt 0 ] || set -- clients rolling encrypt level minor etcd last convert
for name; do
    [[ $name =~ ^(clients|rolling|encrypt|level|minor|etcd|last|convert)$ ]] || {
        echo "releases.sh: unexpected '$name'; usage: releases.sh [clients] [rolling] [encrypt] [level] [minor] [etcd] [last] [convert]" >&2
        exit 254
    }
done
root=$(cd "$(dirname "$0")/.." && pwd)
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
releases=$(realpath -m "${RELEASES:-$target/releases}")
first=$releases/d4d5065 second=$releases/e7f1d74 third=$releases/7925483 fourth=$releases/6e8fbaa
fifth=$releases/07bcf0e sixth=$releases/2fa2947 seventh=$releases/100dbf3 eighth=$releases/b8027e3
last=$releases/8fe2077
# shellcheck source=scripts/gate/dependencies.sh
source "$root/scripts/gate/dependencies.sh"

build() { # build COMMIT SERVER: provides the server and kv of a release
    local dir=$releases/$1 built=debug options=()
    [[ -x $dir/$2 && -x $dir/kv ]] && return
    git -C "$root" cat-file -e "$1^{commit}" 2>/dev/null || {
        echo "releases.sh: the history lacks $1; run: git fetch --unshallow" >&2
        exit 254
    }
    echo "building $1"
    mkdir -p "$dir/source"
    git -C "$root" archive "$1" | tar -x -C "$dir/source"
    if [[ $dir == "$last" && -d $target/slow ]]; then
        built=slow
        options=(--config profiles.toml --config unoptimised.toml --profile slow)
        write_profiles "$root" "$dir/source"
        copy_built_dependencies "$target/slow" "$dir/target/slow"
    else
        copy_built_dependencies "$target/debug" "$dir/target/debug"
    fi
    env -C "$dir/source" CARGO_INCREMENTAL=0 \
        cargo build --quiet --locked --target-dir "$dir/target" --workspace --bin "$2" --bin kv "${options[@]}"
    mv "$dir/target/$built/"{"$2",kv} "$dir/"
    rm -rf "$dir/source" "$dir/target"
}

[[ $* != *convert* ]] || build d4d5065 node
[[ ! $* =~ clients|rolling|encrypt|level ]] || build e7f1d74 quorate-node
[[ $* != *minor* ]] || build 7925483 quorate-node
[[ $* != *minor* ]] || build 6e8fbaa quorate-node
[[ $* != *minor* ]] || build 07bcf0e quorate-node
[[ $* != *minor* ]] || build 2fa2947 quorate-node
[[ $* != *minor* ]] || build 100dbf3 quorate-node
[[ $* != *minor* ]] || build b8027e3 quorate-node
[[ $* != *minor* ]] || build 8fe2077 quorate-node
[[ $* != *etcd* ]] || build 6e8fbaa quorate-etcd
[[ $* != *last* ]] || build 8fe2077 quorate-etcd
[ -n "${BIN-}" ] || cargo build --quiet --manifest-path "$root/Cargo.toml" --workspace \
    --bin quorate-node --bin quorate-etcd --bin kv --bin checker
new=$(realpath "${BIN:-$target/debug}")

work=$(mktemp -d -t releases-XXXXXX)
declare -A pids=()
clients=()

stop() { # stop SIGNAL ID...
    local signal=$1 id
    shift
    for id; do
        kill "-$signal" "${pids[$id]}" || true
        wait "${pids[$id]}" || true
        unset "pids[$id]"
    done 2>/dev/null
}

finish() {
    local code=$?
    [ "${#clients[@]}" -eq 0 ] || kill "${clients[@]}" 2>/dev/null || true
    stop KILL "${!pids[@]}"
    if [ "$code" -eq 0 ]; then rm -rf "$work"; else echo "releases.sh: failed; see $PWD" >&2; fi
}
trap finish EXIT
trap 'exit 130' INT TERM

fail() {
    echo "releases.sh: $*" >&2
    exit 1
}

server() { # server DIR: prints the path of the server among these programs
    if [ "$1" = "$first" ]; then echo "$1/node"; else echo "$1/quorate-node"; fi
}

start() { # start DIR ID...
    local program id
    program=$(server "$1")
    shift
    for id; do
        "$program" --id "$id" --cluster cluster.json --data "n$id" </dev/null 2>>"n$id.log" &
        pids[$id]=$!
    done
}

kv() { # kv DIR ARGUMENT...
    "$1/kv" --timeout-ms 30000 "${@:2}"
}

settle() { # settle DIR: waits until all nodes have all entries
    kv "$1" member list --wait >settled 2>&1 || fail "$(tail -n 1 settled)"
}

create() { # create DIR GROUPS SNAPSHOT_EVERY: starts three new nodes in a new working directory
    local flag=--groups id flags=()
    [ "$1" != "$first" ] || flag=--partitions
    [ "$1" != "$new" ] || flags=(--allow-unencrypted)
    cd "$(mktemp -d "$work/XXXXXX")"
    "$(server "$1")" init --nodes 3 "$flag" "$2" "${flags[@]}" --dir . >/dev/null
    sed -i "1a \"limits\": {\"snapshot_every\": $3, \"keep\": 10}," cluster.json
    [ "$1" = "$first" ] || for id in 1 2 3; do
        "$(server "$1")" format --id "$id" --cluster cluster.json --data "n$id" >/dev/null
    done
    start "$1" 1 2 3
}

fill() { # fill DIR COUNT PADDING: writes keys whose values are padded, and lists the values in `expected`
    awk -v count="$2" -v size="$3" 'BEGIN {
        for (padding = "x"; length(padding) < size;) padding = padding padding
        for (i = 1; i <= count; i++) print "v" i substr(padding, 1, size)
    }' >expected
    awk '{ print "put k" NR, $0 } END { print "put gone 1"; print "delete gone" }' expected |
        kv "$1" >filled
    [ "$(grep -cx ok filled)" -eq $(($2 + 2)) ] || fail "not every key was written"
}

expect_keys() { # expect_keys DIR: reads what `fill` wrote
    awk '{ print "get k" NR }' expected | kv "$1" | cmp -s - expected || fail "$1/kv read other values"
    [[ $(kv "$1" --json get gone) == *'"missing"'* ]] || fail "a deleted key is back"
}

use() { # use DIR: runs the commands of this kv
    fill "$1" 200 8
    expect_keys "$1"
    kv "$1" cas --absent lock mine
    kv "$1" cas lock mine yours
    kv "$1" delete lock
    kv "$1" route k1
    settle "$1"
    kv "$1" status
    kv "$1" leader move 2
    kv "$1" backup saved
} >/dev/null

case_clients() {
    create "$new" 4 50
    use "$second"
    stop TERM 1 2 3
    echo "ok: kv of e7f1d74 with new nodes"
    create "$second" 4 50
    use "$new"
    stop TERM 1 2 3
    echo "ok: new kv with nodes of e7f1d74"
}

# Runs reads, writes and swaps until the file `over` exists. Each event is one append to the history, so the
# order of its lines respects real time.
client() { # client DIR PROCESS
    local count=0 key seen=0 value reply outcome f arguments command
    record() { echo "{\"process\":$1,\"type\":\"$2\",\"f\":\"$f\",\"value\":[\"k$key\",$arguments]}" >>history.jsonl; }
    coproc { exec "$1/kv" --timeout-ms 30000 --json; }
    trap 'kill "$COPROC_PID"; exit' TERM
    while [ ! -e over ]; do
        value=$2.$((++count))
        case $((count % 3)) in
        1) key=$((RANDOM % 8)) f=write arguments="\"$value\"" command="put k$key $value" ;;
        2) f=read arguments=null command="get k$key" ;;
        0) f=cas arguments="[\"$seen\",\"$value\"]" command="cas k$key $seen $value" ;;
        esac
        record "$2" invoke
        echo "$command" >&"${COPROC[1]}"
        read -r reply <&"${COPROC[0]}" || reply='kv has ended'
        case $f:$reply in
        *'"outcome":"ok"'*) outcome=ok ;;
        cas:*'"why":"mismatch"'*) outcome=fail ;;
        *)
            echo "$1/kv $command: $reply" >>failures
            return
            ;;
        esac
        if [[ $f == read && $reply =~ \"value\":\"([^\"]*)\" ]]; then
            seen=${BASH_REMATCH[1]} arguments="\"${BASH_REMATCH[1]}\""
        fi
        record "$2" "$outcome"
    done
}

progress() { # waits until each client has completed 150 more operations
    local deadline=$((SECONDS + 120)) from process
    from=$(($(wc -l <history.jsonl) + 1))
    for process in "${!clients[@]}"; do
        until [ "$(tail -n "+$from" history.jsonl | grep -c "\"process\":$process,")" -ge 300 ]; do
            [ ! -s failures ] || fail "an operation failed: $(head -n 1 failures)"
            [ "$SECONDS" -lt "$deadline" ] || fail "client $process makes no progress"
            sleep 0.1
        done
    done
}

roll() { # roll DIR GROUPS LEVEL: upgrades from the release in this directory
    local dir id
    create "$1" "$2" 50
    settle "$1"
    [ "$3" -eq 1 ] || kv "$1" upgrade >/dev/null
    : >history.jsonl
    for dir in "$1" "$new" "$1" "$new"; do
        client "$dir" "${#clients[@]}" &
        clients+=($!)
    done
    progress
    # Each node returns as the old release first. It misses a snapshot each time, so images go both ways.
    for id in 1 2 3; do
        for dir in "$1" "$new"; do
            stop TERM "$id"
            progress
            start "$dir" "$id"
            settle "$dir"
            kv "$dir" leader move "$id" >/dev/null
            progress
        done
    done
    # The upgraded cluster still serves old clients after every node has restarted in it.
    for id in 1 2 3; do
        stop TERM "$id"
        start "$new" "$id"
        settle "$new"
    done
    progress
    # The last release has the same formats on disk, so nodes can return to it.
    [ "$1" != "$last" ] || for id in 1 2 3; do
        stop TERM "$id"
        progress
        start "$last" "$id"
        settle "$last"
        kv "$new" leader move "$id" >/dev/null
        progress
    done
    judge "rolling upgrade from ${1##*/}, groups: $2, level: $3"
}

judge() { # judge TEXT: ends the clients and the nodes, and checks the history
    touch over
    wait "${clients[@]}"
    clients=()
    stop TERM 1 2 3
    [ ! -s failures ] || fail "an operation failed: $(head -n 1 failures)"
    "$new/checker" verify --failed-cas constraint history.jsonl || fail "the history is not valid"
    echo "ok: $1; none of $(grep -c '"invoke","f":"\(write\|cas\)"' history.jsonl) writes failed"
}

case_rolling() {
    roll "$second" 1 1
    roll "$second" 4 1
}

case_minor() {
    roll "$third" 4 1
    roll "$third" 1 2
    roll "$fourth" 4 1
    roll "$fourth" 1 2
    roll "$fifth" 4 1
    roll "$fifth" 1 2
    roll "$sixth" 4 1
    roll "$sixth" 1 2
    roll "$seventh" 4 1
    roll "$seventh" 1 2
    roll "$eighth" 4 1
    roll "$eighth" 1 2
    roll "$last" 4 1
    roll "$last" 1 2
}

await_status() { # await_status COUNT PATTERN: waits until this number of lines of the status match
    local deadline=$((SECONDS + 120))
    until kv "$new" status >shown && [ "$(grep -cE "$2" shown)" -eq "$1" ]; do
        [ "$SECONDS" -lt "$deadline" ] || fail "the status does not have $1 lines with '$2'"
        sleep 0.1
    done
}

reload() { # makes one node after the other read its files again
    local id
    for id in 1 2 3; do
        kill -HUP "${pids[$id]}"
        progress
    done
}

case_encrypt() {
    local id
    create "$second" 1 50
    settle "$second"
    : >history.jsonl
    for id in 0 1; do
        client "$new" "$id" &
        clients+=($!)
    done
    progress
    for id in 1 2 3; do
        stop TERM "$id"
        start "$new" "$id"
        settle "$new"
        progress
    done
    await_status 0 'receives unencrypted'
    cp cluster.json old.json
    sed -i '1a "encryption": "required",' cluster.json
    reload
    await_status 0 'accepts unencrypted|receives unencrypted'
    ! "$second/kv" --cluster old.json --timeout-ms 500 get k0 2>/dev/null || fail "an old client is served"
    await_status 0 'does not encrypt'
    grep -q 'drops unencrypted datagrams from' shown || fail "the status does not name the old client"
    "$new/quorate-node" secret add --cluster cluster.json >/dev/null
    reload
    await_status 3 'also accepts'
    "$new/quorate-node" secret switch --cluster cluster.json >/dev/null
    reload
    await_status 3 'which was not used'
    "$new/quorate-node" secret drop --cluster cluster.json >/dev/null
    reload
    await_status 0 'also accepts|that it lacks'
    judge "a cluster of e7f1d74 requires encryption, and has another secret"
}

field() { # field ID NAME: prints a field of the status of a node
    kv "$new" status "$1" --json | grep -oE "\"$2\":\"?[^\",}]*" | sed 's/.*[:"]//'
}

refused() { # refused PATTERN ARGUMENT...: the new kv must refuse a command with this reason
    local code=0
    kv "$new" "${@:2}" 2>refusal || code=$?
    [[ $code -eq 1 && $(<refusal) =~ $1 ]] || fail "kv ${*:2} ended with $code: $(<refusal)"
}

load() { # starts a client of each release
    local dir
    : >history.jsonl
    for dir in "$second" "$new"; do
        client "$dir" "${#clients[@]}" &
        clients+=($!)
    done
    progress
}

# The functions below use these variables of their caller: `old`, the node that runs e7f1d74; `others`, the
# other two; `bound`, a number of entries that `old` must not exceed.

choose_old() { # takes the preferred leader, which would win each election
    old=$(kv "$new" route | sed 's/.*created on n\([0-9]\).*/\1/')
    others=($((old % 3 + 1)) $(((old + 1) % 3 + 1)))
}

expect_behind() {
    local accepted
    accepted=$(field "$old" accepted)
    [ "$accepted" -le "$bound" ] || fail "e7f1d74 has passed the upgrade: $accepted entries, not $bound"
}

expect_log() { # expect_log HOLDER: the upgrade must be in the `log` of the other nodes, or in their `snapshot`
    local id first_entry
    for id in "${others[@]}"; do
        first_entry=$(field "$id" first)
        [[ $1 == log && $first_entry -eq 0 || $1 == snapshot && $first_entry -gt $bound ]] ||
            fail "the upgrade is not in the $1 of n$id"
    done
}

pace() { # prints the milliseconds of a round of `progress`
    local started=${EPOCHREALTIME/[.,]/}
    progress
    echo $(((${EPOCHREALTIME/[.,]/} - started) / 1000))
}

intrude() { # intrude TEXT: starts the old node, which must be stopped, and kills the leader beside it
    local without_ms with_ms id leader
    without_ms=$(pace)
    start "$second" "$old"
    await_status 1 "^n$old cannot follow: it runs an earlier release"
    with_ms=$(pace)
    expect_behind
    # Generous, because the machine may be busy.
    [ "$with_ms" -le $((5 * without_ms + 2000)) ] || fail "$1: $with_ms ms instead of $without_ms ms"
    for id in 1 2 3; do
        leader=$(field "${others[0]}" leader)
        [ "$leader" != "$old" ] || fail "$1: the others follow e7f1d74"
        stop KILL "$leader"
        sleep 0.5 # Not a wait: the old node gets the time to take the lead.
        start "$new" "$leader"
        progress
        expect_behind
    done
    echo "ok: e7f1d74 $1 stays at $(field "$old" accepted) of $(field "${others[0]}" accepted) entries;" \
        "a round of the clients takes $with_ms ms, and $without_ms ms without it"
}

expect_equal() { # ends the clients; all nodes must then reach the same state
    local deadline=$((SECONDS + 120)) id
    touch over
    wait "${clients[@]}"
    until [ "$(for id in 1 2 3; do field "$id" digest; done | sort -u | wc -l)" -eq 1 ]; do
        [ "$SECONDS" -lt "$deadline" ] || fail "the digests of the nodes differ"
        sleep 0.1
    done
    [ "$(field "$old" level)" -eq 2 ] || fail "n$old is not at level 2"
}

raise() { # raise HOLDER SNAPSHOT_EVERY: upgrades under load, and then takes one node back to e7f1d74
    local old others bound id deadline code=0
    create "$second" 1 "$2"
    settle "$second"
    choose_old
    load
    for id in 1 2 3; do
        refused "n$id runs an earlier release.*restart it" upgrade
        stop TERM "$id"
        cp -a "n$id" "earlier$id"
        start "$new" "$id"
        settle "$new"
        progress
    done
    kv "$new" upgrade >/dev/null
    bound=$(field "${others[0]}" accepted)
    progress
    kv "$second" backup format-1 >/dev/null || fail "kv of e7f1d74 cannot back up level 2"

    stop TERM "$old"
    timeout 30 "$second/quorate-node" --id "$old" --cluster cluster.json --data "n$old" 2>refusal || code=$?
    [[ $code -eq 1 && $(<refusal) == *'found format'* ]] || fail "e7f1d74 does not refuse upgraded data"
    # It must also refuse the log itself.
    cp -a "n$old" mixed
    cp "earlier$old/identity" mixed/
    code=0
    timeout 30 "$second/quorate-node" --id "$old" --cluster cluster.json --data mixed 2>refusal || code=$?
    [[ $code -eq 1 && $(<refusal) == *'unknown kind'* ]] || fail "e7f1d74 does not refuse a log of level 2"
    echo "ok: e7f1d74 refuses upgraded data"

    mv "n$old" upgraded
    mv "earlier$old" "n$old"
    intrude "on an earlier copy of its data"
    stop KILL "$old"
    rm -r "n$old"
    mv upgraded "n$old"
    start "$new" "$old"
    settle "$new"

    stop TERM "$old"
    rm -r "n$old"
    start "$second" "$old"
    refused "n$old runs an earlier release" member replace "$old"
    # kv of e7f1d74 lists the node as a learner, and then waits for it forever.
    "$second/kv" member replace "$old" >/dev/null 2>&1 &
    pids[replace]=$!
    deadline=$((SECONDS + 120))
    until kv "$new" member list >shown && grep -q "^n$old .*learner.*lacks level 2" shown; do
        [ "$SECONDS" -lt "$deadline" ] || fail "e7f1d74 was not listed as a learner, or votes"
        sleep 0.1
    done
    stop KILL replace "$old"
    intrude "as a learner without data"
    expect_log "$1"
    stop TERM "$old"
    start "$new" "$old"
    kv "$new" member promote "$old" >/dev/null 2>&1 || fail "n$old does not catch up"
    expect_equal
    judge "level 2 after a rolling upgrade, with the upgrade in the $1"
}

addresses() { # addresses FILE: prints the addresses in a cluster file
    grep -oE '127\.0\.0\.1:[0-9]+' "$1"
}

# The worst case: e7f1d74 runs as a voter during the upgrade, so only the mark of that entry stops it. This
# needs a mistake: `kv upgrade` gets its reply from a copy of the node, which reaches no other node.
overlook() { # overlook HOLDER SNAPSHOT_EVERY
    local old others bound id used free
    create "$second" 1 "$2"
    settle "$second"
    choose_old
    for id in 1 2 3; do
        stop TERM "$id"
        cp -a "n$id" "copy$id"
        if [ "$id" = "$old" ]; then start "$second" "$id"; else start "$new" "$id"; fi
        settle "$new"
    done
    kv "$new" leader move "${others[0]}" >/dev/null
    kv "$new" put before 1 >/dev/null
    settle "$new"
    "$new/quorate-node" init --nodes 3 --dir ports >/dev/null
    mapfile -t used < <(addresses cluster.json)
    mapfile -t free < <(addresses ports/cluster.json)
    sed "s/${used[0]}/${free[0]}/; s/${used[1]}/${free[1]}/; s/${used[2]}/${free[2]}/" cluster.json >apart.json
    sed "s/${used[old - 1]}/${free[old - 1]}/" cluster.json >mistaken.json
    "$new/quorate-node" --id "$old" --cluster apart.json --data "copy$old" </dev/null 2>copy.log &
    pids[copy]=$!
    kv "$new" --cluster mistaken.json status "$old" >/dev/null
    bound=$(field "${others[0]}" accepted)
    kv "$new" --cluster mistaken.json upgrade >/dev/null
    stop KILL copy
    load
    expect_behind
    grep -q 'earlier release, which lacks level 2' "n${others[0]}.log" || fail "the leader logs no warning"
    stop TERM "$old"
    intrude "as a voter and preferred leader"
    expect_log "$1"
    stop TERM "$old"
    start "$new" "$old"
    settle "$new"
    expect_equal
    judge "level 2 beside a voter of e7f1d74, with the upgrade in the $1"
}

case_level() {
    overlook log 1000000
    overlook snapshot 50
    raise log 1000000
    raise snapshot 50
}

convert() { # convert GROUPS SNAPSHOT_EVERY KEYS PADDING SIGNAL
    local segments snapshots delay code=0
    create "$first" "$1" "$2"
    fill "$first" "$3" "$4"
    stop "$5" 1 2 3
    segments=$(find n1 -name 'wal-*.log' | wc -l) snapshots=$(find n1 -name 'snapshot-*.img' | wc -l)
    cp -a n1 copy
    for delay in 0.02 0.05 0.1 0.2 0.4; do
        start "$new" 1
        sleep "$delay" # Not a wait: the node is to be killed at some point of its conversion.
        stop KILL 1
    done
    # Node 3 is converted later, and has to catch up.
    start "$new" 1 2
    expect_keys "$new"
    kv "$new" put later 1 >/dev/null
    start "$new" 3
    settle "$new"
    stop TERM 1
    expect_keys "$new"
    stop TERM 2 3
    timeout 30 "$first/node" --id 1 --cluster cluster.json --data n1 2>refusal || code=$?
    [[ $code -eq 1 && $(<refusal) == *'found format'* ]] || fail "d4d5065 does not refuse converted data"
    echo local | "$new/quorate-node" salvage --data copy --data n2 --to saved --json 2>/dev/null |
        grep -q "\"keys\":$(($3 + 1))," || fail "salvage did not find all keys"
    echo "ok: $3 keys of d4d5065 after SIG$5; groups: $1, segments: $segments, snapshots: $snapshots"
    rm -rf n1 n2 n3 copy saved
}

deploy() { # deploy DIR: the seed draws the steps grow, upgrade and move
    BIN=$new EARLIER=$1/quorate-etcd STEPS=3 "$root/scripts/deployment.sh" 13
}

case_etcd() {
    deploy "$fourth"
}

case_last() {
    GOES_BACK=1 deploy "$last"
}

case_convert() {
    convert 1 100000 300 8 TERM
    convert 1 50 300 8 KILL
    convert 4 100000 300 8 KILL
    convert 4 20 300 8 TERM
    convert 4 100000 1300 60000 KILL
    convert 1 300 1300 60000 TERM
}

for name; do "case_$name"; done
