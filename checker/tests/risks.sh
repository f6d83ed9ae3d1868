#!/usr/bin/env bash
# Usage: risks.sh PROGRAMS postgres|redis|etcd|quorate-etcd
# Tests on a real server that a run is refused before its first write if it could harm other users, and goes on with
# --accept-risk. Runs in a network namespace with only loopback.
set -euo pipefail
[ -n "${IS_INSIDE-}" ] || IS_INSIDE=1 exec unshare --map-root-user --net "$0" "$@"
ip link set lo up
PATH=$(realpath "$1"):$PATH
system=$2
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work"' EXIT
cd "$work"

expect() { # expect CODE TEXT [OPTION...]
    local code=0
    checker run "${target[@]}" --time-limit 2 --rate 50 --keys 1 --seed 1 "${@:3}" >output 2>&1 || code=$?
    if [ "$code" != "$1" ] || ! grep -qF -- "$2" output || { [ "$1" = 254 ] && [ -e store ]; }; then
        cat output server.log
        echo "expected exit code $1 and '$2', found $code"
        exit 1
    fi
    rm -rf store
}

await() { # await COMMAND...
    until "$@" &>/dev/null; do
        [ "$SECONDS" -lt 120 ] || { cat server.log && exit 1; }
        sleep 0.2
    done
}

sql() { psql -qAtX -h 127.0.0.1 -U postgres -c "$1"; }

case $system in
postgres)
    target=(postgres --endpoints 127.0.0.1:5432)
    # It refuses to run as root.
    unshare --map-user 1 initdb -N -D data -U postgres -A trust >server.log
    unshare --map-user 1 postgres -D data -k '' -c wal_level=logical -c fsync=off &>server.log &
    await sql 'CREATE TABLE orders (id int); CREATE PUBLICATION narrow FOR TABLE orders'
    expect 0 valid
    sql 'CREATE PUBLICATION wide FOR ALL TABLES'
    expect 254 'the publication wide'
    [ "$(sql "SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'checker%'")" = 0 ]
    expect 254 'the publication wide' --accept-risk quota
    expect 0 valid --accept-risk replication
    sql 'DROP PUBLICATION wide'
    sql "CREATE FUNCTION act() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
        CREATE EVENT TRIGGER publish ON ddl_command_end EXECUTE FUNCTION act()"
    expect 254 'the event trigger publish'
    sql "SELECT pg_create_logical_replication_slot('feed', 'test_decoding')"
    expect 254 'the replication slot feed'
    ;;
redis)
    target=(redis --endpoints 127.0.0.1:6379)
    redis-server --save '' --maxmemory-policy allkeys-lru &>server.log &
    await redis-cli config set maxmemory 100mb
    expect 0 valid
    expect 254 '--accept-risk eviction' --workload set --value-size 1m
    redis-cli config set maxmemory 8mb
    expect 254 '--accept-risk eviction'
    expect 0 valid --accept-risk eviction
    redis-cli config set maxmemory-policy noeviction
    expect 254 '--accept-risk quota'
    ;;
etcd | quorate-etcd)
    target=(etcd --endpoints 127.0.0.1:2379)
    "$system" --quota-backend-bytes $((24 << 20)) --listen-client-urls http://127.0.0.1:2379 \
        --advertise-client-urls http://127.0.0.1:2379 &>server.log &
    await bash -c ': </dev/tcp/127.0.0.1/2379'
    expect 0 valid
    expect 254 '--accept-risk quota' --value-size 100k
    expect 0 valid --value-size 1..100k --accept-risk quota
    if [ "$system" = quorate-etcd ]; then
        target=(--cluster default.quorate/cluster.json)
        expect 0 valid
        expect 254 '--accept-risk quota' --value-size 50k --concurrency 200
    fi
    ;;
*) exit 254 ;;
esac
