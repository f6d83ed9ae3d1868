#!/usr/bin/env bash
# Runs an unmodified etcdctl against an endpoint, and checks what it prints.
#
#   etcdctl.sh http://127.0.0.1:2379[,URL...]
#
# Needs etcdctl 3.4 or later and python3 in PATH. It compacts the store, so use one that is meant for tests.
# For TLS, set ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY. With PERF=1 it also runs `check perf`, for a minute.
#
# The last line is the verdict. Exit code: 0 passed, 1 failed, 2 could not run.
set -u
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

[ $# = 1 ] || { echo "usage: etcdctl.sh ENDPOINT[,ENDPOINT...]"; exit 2; }
for program in etcdctl python3; do
    command -v $program >/dev/null || { echo "etcdctl: cannot run: $program is not in PATH"; exit 2; }
done
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$1
dir=$(mktemp -d) p=/test-$$-$RANDOM checks=0
trap '{ kill -9 $(jobs -p); wait; } 2>/dev/null; rm -rf "$dir"' EXIT
trap 'exit 2' INT TERM

e() { timeout 20 etcdctl "$@"; }
values() { e get --print-value-only "$@"; }
# json EXPRESSION ARGUMENTS...: evaluates a Python expression on the reply, `r`.
json() { e -w json "${@:2}" | python3 -c "import json, sys; r = json.load(sys.stdin); print($1)"; }
revision() { json "r['header']['revision']" get "$p"; }
output() { "$@" 2>&1 | grep -v '^{"level"' | tr -s '\n' ' ' | sed "s#$p/##g; s/^ //; s/ \$//"; }

# expect WHAT PATTERN COMMAND...: the output, on one line and without the prefix of the keys, matches the pattern.
expect() {
    local got
    got=$(output "${@:3}")
    # shellcheck disable=SC2053 # It is a pattern.
    [[ $got == $2 ]] || { echo "etcdctl: FAILED: $1: expected '$2', got '${got:0:300}'"; exit 1; }
    checks=$((checks + 1))
}

# soon WHAT PATTERN COMMAND...: the same, with retries for 15 s.
soon() {
    local end=$((SECONDS + 15))
    # shellcheck disable=SC2053 # It is a pattern.
    while [[ $(output "${@:3}") != $2 ]] && ((SECONDS < end)); do sleep 0.2; done
    expect "$@"
}

# background NAME ARGUMENTS...: runs etcdctl with its output in a file. Its process id is in $!.
background() { : >"$dir/$1"; etcdctl "${@:2}" >"$dir/$1" 2>&1 & }
stop() { kill "$@"; wait "${@: -1}"; } 2>/dev/null

expect "endpoint health" "*is healthy*" e endpoint health
expect "endpoint status" True json "all(s['Status']['leader'] and s['Status']['version'] for s in r)" endpoint status
expect "member list" True json "all(m['clientURLs'] for m in r['members'])" member list
expect "all members can be found" "*is healthy*" e endpoint health --cluster
expect "alarm list" "" e alarm list

expect "put" OK e put "$p/a" 1
first=$(revision)
expect "put" OK e put "$p/b" 2
expect "put" OK e put "$p/c" 3
expect "put with the previous value" "OK a 1" e put --prev-kv "$p/a" 4
expect "get" "a 4" e get "$p/a"
expect "get a missing key" "" e get "$p/none"
expect "get a prefix" "a 4 b 2 c 3" e get --prefix "$p/"
expect "get a range" "a 4 b 2" e get "$p/a" "$p/c"
expect "get keys" "a b c" e get --prefix --keys-only "$p/"
expect "get in reverse" "3 2 4" values --prefix --order DESCEND "$p/"
expect "get by age" "2 3 4" values --prefix --sort-by MODIFY "$p/"
expect "get with a limit" "2 3 True" json "len(r['kvs']), r['count'], r['more']" get --prefix --limit 2 "$p/"
expect "get the past" "a 1" e get --prefix --rev "$first" "$p/"
expect "get the future" "*future revision*" e get --rev $((first + 1000000000)) "$p/a"
soon "get from the local copy" "a 4" e get --consistency s "$p/a"
expect "revisions and version" "$first $((first + 3)) 2" \
    json "*map(r['kvs'][0].get, ['create_revision', 'mod_revision', 'version'])" get "$p/a"

txn() { printf '%b\n\n%b\n\n%b\n\n' "$@" | e txn; }
expect "txn" "SUCCESS OK 1 a 5" txn "value(\"$p/a\") = \"4\"" "put $p/a 5\ndel $p/b\nget $p/a" "get $p/c"
expect "txn that fails" "FAILURE c 3" txn "mod(\"$p/a\") = \"$first\"" "put $p/a 6" "get $p/c"
expect "a txn is one revision" $((first + 4)) revision
expect "txn that puts a key twice" "*duplicate key*" txn "version(\"$p/a\") > \"0\"" "put $p/a 1\nput $p/a 2" "get $p/c"

background past watch --prefix --rev $((first + 3)) --prev-kv "$p/"
soon "watch from the past" "PUT a 1 a 4 PUT a 4 a 5 DELETE b 2 b" cat "$dir/past"
expect "delete a prefix" "2 a 5 c 3" e del --prefix --prev-kv "$p/"
soon "watch the present" "*DELETE b 2 b DELETE a 5 a DELETE c 3 c" cat "$dir/past"
stop $!
expect "delete nothing" 0 e del "$p/a"
expect "which takes no revision" $((first + 5)) revision

mkfifo "$dir/input"
etcdctl watch -i <"$dir/input" >"$dir/progress" 2>&1 &
exec 3>"$dir/input"
echo "watch $p/quiet" >&3
progress() { echo progress >&3; sleep 0.2; tail -1 "$dir/progress"; }
soon "progress of a quiet watch" "progress notify: $((first + 5))" progress
stop $!
exec 3>&-

expect "compaction" "compacted revision $((first + 3))" e compaction $((first + 3))
soon "get a compacted revision" "*has been compacted*" e get --rev "$first" "$p/a"
expect "get the oldest revision" "a 4" e get --rev $((first + 3)) "$p/a"
expect "watch a compacted revision" "*has been compacted*" e watch --rev "$first" "$p/a"
expect "defrag" "Finished defragmenting*" e defrag

large() { head -c "$1" /dev/zero | tr '\0' x | e put "$p/large"; }
size() { values "$p/large" | wc -c; }
expect "put 1.5 MB" OK large 1500000
expect "get 1.5 MB" 1500001 size
expect "refuse 1.7 MB" "*request is too large*" large 1700000

grant() { e lease grant "$1" | cut -d' ' -f2; }
lease=$(grant 600)
expect "put with a lease" OK e put --lease "$lease" "$p/leased" 1
expect "lease timetolive" "*TTL(600s), remaining([56]??s), attached keys(?leased?)" e lease timetolive --keys "$lease"
expect "lease list" "*$lease*" e lease list
expect "lease keep-alive" "*keepalived with TTL(600)" e lease keep-alive --once "$lease"
expect "lease revoke" "*revoked" e lease revoke "$lease"
expect "its key is gone" "" e get "$p/leased"
expect "put with a revoked lease" "*lease not found*" e put --lease "$lease" "$p/leased" 1
lease=$(grant 3)
background alive lease keep-alive "$lease"
expect "put with a short lease" OK e put --lease "$lease" "$p/leased" 2
sleep 5
expect "a renewed lease stays" "leased 2" e get "$p/leased"
stop -9 $!
soon "a lease expires" "" e get "$p/leased"
expect "and is reported so" "*already expired" e lease timetolive "$lease"

# Without the lock, increments would be lost.
echo 0 >"$dir/count"
holders=()
for _ in 1 2 3 4 5; do
    # shellcheck disable=SC2016 # The inner shell expands it.
    e lock "$p/lock" -- sh -c 'n=$(cat "$0"); sleep 0.2; echo $((n + 1)) >"$0"' "$dir/count" &
    holders+=($!)
done
wait "${holders[@]}"
expect "a lock excludes" 5 cat "$dir/count"
background holder lock --ttl 2 "$p/lock"
soon "lock" "lock/*" cat "$dir/holder"
stop -9 $!
expect "the lock of a dead holder is released" free e lock "$p/lock" echo free

background one elect "$p/election" one
one=$!
soon "elect" "election/* one" cat "$dir/one"
background two elect "$p/election" two
two=$!
sleep 1
expect "the second candidate waits" "" cat "$dir/two"
stop -INT $one
soon "and follows the first" "election/* two" cat "$dir/two"
stop -INT $two

perf() { etcdctl check perf --prefix "$p/perf/" 2>&1 | tail -1; }
[ "${PERF:-}" = 1 ] && expect "check perf" PASS perf
e del --prefix "$p/" >/dev/null
echo "etcdctl: passed $checks checks with etcdctl $(etcdctl version | sed -n '1s/.* //p') in $SECONDS s"
