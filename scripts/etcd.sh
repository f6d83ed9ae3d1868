#!/usr/bin/env bash
# Runs other projects' programs on three nodes of quorate-etcd. Usage: etcd.sh [CASE...]   (by default all)
#   etcdctl      etcdctl against a follower; with mutual TLS; while the leader is killed again and again
#   kubernetes   the same for a Kubernetes API server
#   patroni      two PostgreSQL servers under Patroni; the primary is killed, and the replica takes over
#   python, node, rust   the libraries aetcd, etcd3 and etcd-client
#   recipes      the programs in node/etcd/recipes
#   switch       etcd's keys and users move here by a snapshot, into a cluster that etcd's flags form, and back again
#   random       seeded random requests get the same replies as from etcd, and snapshots between them restore its
#                keys. SEED="N..." replaces the seeds 1, 2, 3 and a random one;
#                REQUESTS=N sets the number for each (6000)
#   rights       the same for users with random rights. Beside an etcd older than 3.5.33, the nodes run with
#                --legacy-access
# Libraries and Patroni are installed below target/etcd. Other programs are taken from PATH, and a missing
# one is named. BIN=DIR names a build of this checkout. Exit code: 0 passed, 1 failed, 254 could not run.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
cases=(etcdctl kubernetes patroni python node rust recipes switch random rights)
[ $# -gt 0 ] || set -- "${cases[@]}"
root=$(cd "$(dirname "$0")/.." && pwd)
here=$root/scripts/etcd
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
packages=$target/etcd
unprivileged=()
# The clients would take their endpoints, certificates and proxies from these.
unset "${!ETCD@}" "${!PATRONI@}" DISTURB API_FLAGS
export ETCDCTL_API=3 PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$root/scripts no_proxy=127.0.0.1 NO_PROXY=127.0.0.1

# --- Programs and packages -----------------------------------------------------------------------

refuse() {
    echo "etcd.sh: $*" >&2
    exit 254
}

need() { # need PROGRAM INSTALLATION
    command -v "$1" >/dev/null || refuse "$1 is missing; install it: $2"
}

install_python() {
    cmp -s "$here/requirements.txt" "$packages/python/requirements.txt" && return
    python3 -m venv --clear "$packages/python" || refuse "venv is missing; install it: apt-get install python3-venv"
    "$packages/python/bin/pip" install --quiet --disable-pip-version-check -r "$here/requirements.txt" ||
        refuse "pip could not install scripts/etcd/requirements.txt"
    cp "$here/requirements.txt" "$packages/python/"
}

install_node() {
    cmp -s "$here/node/package-lock.json" "$packages/node/installed" && return
    mkdir -p "$packages/node"
    cp "$here"/node/package*.json "$packages/node/"
    (cd "$packages/node" && npm ci --silent --ignore-scripts && cp package-lock.json installed) ||
        refuse "npm could not install scripts/etcd/node/package-lock.json"
}

prepare() { # prepare CASE
    local debian
    case $1 in
    etcdctl)
        need etcdctl 'apt-get install etcd-client'
        need openssl 'apt-get install openssl'
        ;;
    kubernetes)
        need kube-apiserver 'conda install -c conda-forge kubernetes-server'
        need kubectl 'conda install -c conda-forge kubernetes-client'
        need openssl 'apt-get install openssl'
        ;;
    patroni)
        for debian in /usr/lib/postgresql/*/bin; do PATH=$debian:$PATH; done
        need pg_ctl 'apt-get install postgresql'
        # PostgreSQL refuses to run as root.
        [ "$EUID" -ne 0 ] || unprivileged=(unshare --map-user=65534 --map-group=65534)
        "${unprivileged[@]}" true || refuse "unshare cannot change the user; run the case patroni without root"
        install_python
        ;;
    python) install_python ;;
    node)
        need node 'Node.js 26 or later: see https://nodejs.org'
        need npm 'it comes with Node.js'
        install_node
        ;;
    rust)
        need cargo 'see https://rustup.rs'
        need "${PROTOC:-protoc}" 'apt-get install protobuf-compiler libprotobuf-dev'
        nice cargo build --quiet --locked --manifest-path "$here/rust/Cargo.toml" --target-dir "$packages/rust" ||
            refuse "cargo could not build scripts/etcd/rust; protoc also needs: apt-get install libprotobuf-dev"
        ;;
    recipes)
        need etcdctl 'apt-get install etcd-client'
        need jq 'apt-get install jq'
        install_python
        ;;
    switch)
        need etcd 'apt-get install etcd-server'
        need etcdctl 'apt-get install etcd-client'
        ;;
    random | rights) need etcd 'apt-get install etcd-server' ;;
    esac
}

for name; do
    [[ $name != *' '* && " ${cases[*]} " == *" $name "* ]] || refuse "unexpected '$name'; the cases are: ${cases[*]}"
done
[[ ${SEED:-1} =~ ^[0-9]+(\ [0-9]+)*$ && ${REQUESTS:-1} =~ ^[1-9][0-9]*$ ]] || refuse "SEED and REQUESTS must be positive integers"
need python3 'apt-get install python3'
need curl 'apt-get install curl'
[ -n "${BIN-}" ] || cargo build --quiet --manifest-path "$root/Cargo.toml" --workspace \
    --bin quorate-etcd --bin quorate-node --bin kv || refuse "cargo could not build this checkout"
bin=$(realpath -m "${BIN:-$target/debug}")
for program in quorate-etcd quorate-node kv; do
    [ -x "$bin/$program" ] || refuse "$bin/$program is missing; build it: cargo build --workspace --bins"
done
for name; do prepare "$name"; done

# --- The cluster ---------------------------------------------------------------------------------

# shellcheck source=scripts/testbed.sh
source "$root/scripts/testbed.sh"
work=$(mktemp -d -t etcd-XXXXXX)
# The URLs of the nodes, from index 1 on, and the process id of the client.
urls=() client=''

finish() {
    local code=$?
    # A client stops its own children.
    [ -z "$client" ] || { kill "$client" && wait "$client"; } 2>/dev/null || true
    close_testbed
    [ "$code" -ne 1 ] || echo "etcd.sh: failed; see $PWD" >&2
    [ "$code" -eq 1 ] || rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT TERM

fail() {
    echo "etcd.sh: $*" >&2
    exit 1
}

await() { # await WHAT COMMAND...
    local deadline=$((SECONDS + 120))
    until "${@:2}" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || fail "timed out waiting until $1"
        sleep 0.1
    done
}

kv() { "$bin/kv" --timeout-ms 30000 "$@"; }

start() { # start DIR: starts a cluster, and waits until all nodes serve. Clients use node 2.
    testbed start "$1"
    testbed await "$1"
    testbed urls "$1"
    urls=([1]="${reply[0]}" [2]="${reply[1]}" [3]="${reply[2]}")
}

move_leader() { await "node 1 leads" kv leader move 1; }

create() { # create SCHEME [FLAG...]: starts three new nodes in a new working directory
    close_testbed
    cd "$(mktemp -d "$work/XXXXXX")"
    testbed format "$PWD" "$bin/quorate-etcd" --bcrypt-cost 4 "${@:2}"
    [ "$1" != https ] || testbed tls "$PWD"
    start "$PWD"
    move_leader
}

launch() { # launch COMMAND...: starts a client, whose last line is its verdict
    "$@" </dev/null >client.log 2>&1 &
    client=$!
}

judge() { # judge TEXT: waits for the client. No node may have ended.
    local code=0
    wait "$client" || code=$?
    client=''
    [ "$code" -eq 0 ] || fail "$1:"$'\n'"$(tail -n 20 client.log)"
    testbed check "$PWD" || fail "$1: a node has ended"
    echo "ok: $1: $(tail -n 1 client.log)"
}

# --- The cases -----------------------------------------------------------------------------------

has_keys() {
    curl --silent --max-time 5 "${urls[2]}/v3/kv/range" -d '{"key": "AA==", "range_end": "AA==", "count_only": true}' |
        grep '"count"'
}

three_ways() { # three_ways SCRIPT
    local kills=0
    create http
    launch "$here/$1" "${urls[2]}"
    judge "against a follower"

    create https
    ! curl --silent --cacert ca.crt "${urls[2]}/health" >/dev/null || fail "a client without a certificate is served"
    launch env ETCDCTL_CACERT=ca.crt ETCDCTL_CERT=client.crt ETCDCTL_KEY=client.key \
        API_FLAGS='--etcd-cafile ca.crt --etcd-certfile client.crt --etcd-keyfile client.key' "$here/$1" "${urls[2]}"
    judge "with mutual TLS"

    create http
    launch env DISTURB='rm -f killed; until [ -e killed ] || [ ! -e cluster.json ]; do sleep 0.1; done' \
        "$here/$1" "${urls[2]}"
    # Before its first write, etcdctl.sh checks that all members are up.
    await "the client writes" has_keys
    while kill -0 "$client" 2>/dev/null; do
        testbed kill "$PWD" 1
        touch killed
        kills=$((kills + 1))
        sleep 1 # Not a wait: the client is to work without this node, and then with it.
        testbed start "$PWD" 1
        testbed await "$PWD"
        move_leader
        sleep 1
    done
    judge "with the leader killed $kills times"
    [ "$kills" -gt 1 ] || fail "the client ended too early for a test of failures"
}

case_etcdctl() { three_ways etcdctl.sh; }
case_kubernetes() { three_ways kubernetes.sh; }

case_patroni() {
    create http
    launch "${unprivileged[@]}" "$packages/python/bin/python" "$here/failover.py" "${urls[@]}"
    judge Patroni
}

case_python() {
    create http
    launch timeout 120 "$packages/python/bin/python" "$here/library.py" "${urls[2]}"
    judge Python
}

case_node() {
    create http
    launch timeout 120 env NODE_PATH="$packages/node/node_modules" node "$here/node/library.js" "${urls[2]}"
    judge Node.js
}

case_rust() {
    create http
    launch timeout 120 "$packages/rust/debug/etcd-client-test" "${urls[2]}"
    judge Rust
}

case_recipes() {
    create http
    launch "$packages/python/bin/python" "$here/recipes.py" "$root/node/etcd/recipes" "${urls[2]}"
    judge node/etcd/recipes
}

switch_to() { # switch_to PHASE PROGRAM [FLAG...]: replaces the cluster by three members that are not yet started
    phase=$1
    close_testbed
    testbed members "$PWD/$phase" "$(command -v "$2")" 3 "${@:3}"
}

ctl() { etcdctl --endpoints "${urls[2]}" --command-timeout 60s --dial-timeout 60s "$@"; }
revision() { ctl get none --write-out fields | sed -n 's/^"Revision" : //p'; }

contents() { # prints all keys with their revisions, all leases, and what a user may do
    ctl get '' --from-key --write-out fields | sed '1,/RaftTerm/d'
    ctl lease list | sort
    ctl user list && ctl role get reader
    ! ETCDCTL_USER=reader:pw ctl put shared x 2>/dev/null && ETCDCTL_USER=reader:pw ctl get shared
}

write_and_save() { # changes keys of all kinds, and saves PHASE.db and PHASE.txt
    local round lease
    lease=$(ctl lease grant 3600 | cut -d ' ' -f 2)
    for round in $(seq 20); do
        { echo && seq -f "put $phase/$round/%g $(printf '%0300d' "$round")" 100 && printf '\n\n'; } | ctl txn
    done
    head -c 900000 /dev/urandom | ctl put "$phase/large"
    ctl put --lease "$lease" "$phase/leased" x && ctl put shared "$phase" && ctl user add "$phase$RANDOM:pw" && ctl del --prefix "$phase/7/"
    ctl snapshot save "$phase.db" 2>save.log || fail "no snapshot: $(tail -n 1 save.log)"
    contents >"$phase.txt"
    saved=$phase saved_revision=$(revision)
} >/dev/null

compare() { # compare TEXT
    contents | cmp -s - "$saved.txt" || fail "$1: the keys, leases or users differ from $saved.txt"
    [ "$(revision)" -ge "$saved_revision" ] || fail "$1: the revision is below $saved_revision"
    echo "ok: $1: $(grep -c '^"Key"' "$saved.txt") keys are equal, at revision $(revision)"
}

case_switch() {
    local id phase saved saved_revision utility step
    cd "$(mktemp -d "$work/XXXXXX")"
    switch_to before etcd --bcrypt-cost 4
    start "$PWD/before"
    for step in 'user add root:pw' 'user grant-role root root' 'user add reader:pw' 'role add reader' \
        'role grant-permission reader read shared' 'user grant-role reader reader' 'auth enable'; do
        # shellcheck disable=SC2086 # It is several words.
        ctl $step >>users.log 2>&1
    done
    local -x ETCDCTL_USER=root:pw
    write_and_save

    switch_to here "$bin/quorate-etcd"
    start "$PWD/here"
    kv --cluster here/n1/cluster.json restore before.db >/dev/null || fail "kv does not restore the snapshot"
    compare "from etcd"
    write_and_save

    switch_to back etcd
    utility=$(command -v etcdutl || command -v etcdctl)
    for id in 1 2 3; do
        testbed identity "$PWD/back" "$id"
        "$utility" snapshot restore here.db "${reply[@]}" >restore.log 2>&1 || fail "$(tail -n 1 restore.log)"
    done
    start "$PWD/back"
    compare "back to etcd"
    write_and_save
    ctl defrag >/dev/null || fail "etcd cannot rewrite the restored file"
    testbed kill "$PWD/back"
    start "$PWD/back"
    compare "after further writes and a restart"
}

beside_etcd() { # beside_etcd SCRIPT
    local seed flags=()
    # Earlier releases of etcd check fewer rights.
    printf '%s\n' 3.5.33 "$(etcd --version | sed -n '1s/.* //p')" | sort --check=quiet --version-sort ||
        flags=(--legacy-access)
    for seed in ${SEED:-1 2 3 $RANDOM}; do
        create http "${flags[@]}"
        testbed members "$PWD/etcd" "$(command -v etcd)" 1 --bcrypt-cost 4
        testbed start "$PWD/etcd"
        testbed await "$PWD/etcd"
        testbed urls "$PWD/etcd"
        launch env BIN="$bin" python3 "$here/$1" "$seed" "${REQUESTS:-6000}" "$(etcd --version)" "${reply[0]}" "${urls[@]}"
        judge "SEED=$seed beside etcd $(etcd --version | sed -n '1s/.* //p')"
    done
}

case_random() { beside_etcd compare.py; }
case_rights() { beside_etcd rights.py; }

for name; do "case_$name"; done
