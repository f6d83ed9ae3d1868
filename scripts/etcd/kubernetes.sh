#!/usr/bin/env bash
# Runs an unmodified Kubernetes API server on an etcd endpoint, and checks what its clients see.
#
#   kubernetes.sh http://127.0.0.1:2379[,URL...]
#
# Needs kube-apiserver, kubectl, openssl and python3 in PATH. The API server listens on 127.0.0.1 only. It runs
# twice: with its cache, as in production, and without, so that every list and watch reaches the store. It
# compacts the store and leaves keys below /registry-*, so use a store that is meant for tests.
#
#   DISTURB    a command that runs in the middle of each round, for example one that kills the leader
#   API_FLAGS  more flags for the API server, for example --etcd-cafile, --etcd-certfile and --etcd-keyfile
#
# The last line is the verdict. Exit code: 0 passed, 1 failed, 2 could not run.
set -u
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

[ $# = 1 ] || { echo "usage: kubernetes.sh ENDPOINT[,ENDPOINT...]"; exit 2; }
for program in kube-apiserver kubectl openssl python3; do
    command -v $program >/dev/null || { echo "kubernetes: cannot run: $program is not in PATH"; exit 2; }
done
endpoints=$(sed -E 's#(^|,)([^,/]+:[0-9]+)#\1http://\2#g' <<<"$1")
dir=$(mktemp -d) prefix=/registry-$$-$RANDOM server='' watcher='' round=start checks=0
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
read -r -d '' -a api_flags <<<"${API_FLAGS:-}"
token=$(openssl rand -hex 16)
echo "$token,admin,1,system:masters" >"$dir/tokens"
openssl genrsa -out "$dir/accounts.key" 2048 2>/dev/null
openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=test -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$dir/tls.key" -out "$dir/tls.crt" 2>/dev/null
: >"$dir/config"

stop() {
    for pid in "$@"; do kill -9 "$pid" && wait "$pid"; done 2>/dev/null
}
trap 'stop $watcher $server; rm -rf "$dir"' EXIT
trap 'exit 2' INT TERM

fail() {
    grep -E '^[EF][0-9]|^Error' "$dir/log" | tail -5 | cut -c1-300
    echo "kubernetes: FAILED ($round): $(tr '\n' ' ' <<<"$*" | cut -c1-400)"
    exit 1
}

kubectl=(kubectl --kubeconfig "$dir/config" --cache-dir "$dir/cache" --server "https://127.0.0.1:$port"
    --certificate-authority "$dir/tls.crt" --token "$token")
k() { "${kubectl[@]}" --request-timeout 60s -n "$round" "$@"; }

# expect WHAT PATTERN COMMAND...: the output of the command, with its errors, matches the pattern.
expect() {
    local output
    output=$("${@:3}" 2>&1)
    # shellcheck disable=SC2053 # It is a pattern.
    [[ $output == $2 ]] || fail "$1: expected '$2', got '$output'"
    checks=$((checks + 1))
}

# soon SECONDS WHAT PATTERN COMMAND...: the same, with retries.
soon() {
    local end=$((SECONDS + $1))
    # shellcheck disable=SC2053 # It is a pattern.
    while [[ $("${@:4}" 2>&1) != $3 ]] && ((SECONDS < end)) && kill -0 "$server" 2>/dev/null; do sleep 0.5; done
    expect "${@:2}"
}

# field PATH EXPRESSION: evaluates a Python expression on the reply, `r`, and its metadata, `m`.
field() {
    k get --raw "$1" >"$dir/reply" &&
        python3 -c "import json, sys; r = json.load(sys.stdin); m = r['metadata']; print($2)" <"$dir/reply"
}

start() {
    stop $server
    kube-apiserver --etcd-servers "$endpoints" --etcd-prefix "$prefix" --bind-address 127.0.0.1 \
        --advertise-address 127.0.0.1 --secure-port "$port" --endpoint-reconciler-type none --cert-dir "$dir" \
        --tls-cert-file "$dir/tls.crt" --tls-private-key-file "$dir/tls.key" --token-auth-file "$dir/tokens" \
        --authorization-mode RBAC --service-cluster-ip-range 10.0.0.0/24 --profiling=false \
        --service-account-issuer https://127.0.0.1 --service-account-key-file "$dir/accounts.key" \
        --service-account-signing-key-file "$dir/accounts.key" --event-ttl 5s "$@" "${api_flags[@]}" >"$dir/log" 2>&1 &
    server=$!
    soon 120 "the API server is ready" ok k get --raw /readyz
}

# object VERSION KIND NAME FIELDS
object() { echo "{\"apiVersion\": \"$1\", \"kind\": \"$2\", \"metadata\": {\"name\": \"$3\"}, $4}"; }
create() { k create --validate=false -f - <<<"$1"; }
filler() { head -c "$1" /dev/zero | tr '\0' x; }
lines() { "$@" | wc -l; }

# The events that the watch has received.
events() {
    if ! kill -0 "$watcher" 2>/dev/null; then echo "the watch has ended"; fi
    python3 -c 'import json, sys
events = [json.loads(line) for line in sys.stdin]
print(*(e["type"] + ":" + e["object"]["metadata"].get("name", e["object"].get("message", "")) for e in events))' <"$dir/watch"
}

watch() {
    stop $watcher
    "${kubectl[@]}" get --raw "$maps?watch=1&resourceVersion=$1" >"$dir/watch" 2>/dev/null &
    watcher=$!
}

exercise() {
    maps=/api/v1/namespaces/$round/configmaps
    expect "create a namespace" "*created" k create namespace "$round"
    local many version next failures
    many=$(for n in $(seq 100 219); do object v1 ConfigMap "m$n" '"data": {"a": "1"}'; done)
    expect "create 120 objects" 120 lines create "$many"
    expect "create one again" "*already exists*" k create configmap m100
    expect "list in pages" 120 lines k get configmaps --chunk-size 25 -o name
    expect "count the rest of a list" "50 70" field "$maps?limit=50" "len(r['items']), m.get('remainingItemCount')"

    read -r version next < <(field "$maps?limit=100" "m['resourceVersion'], m['continue']")
    k get configmap m218 -o json >"$dir/old"
    expect "update" "*patched" k patch configmap m218 -p '{"data": {"a": "2"}}'
    expect "update an old version" "*has been modified*" k replace --validate=false -f "$dir/old"
    expect "delete" "*deleted*" k delete configmap m219
    expect "create" "*created" k create configmap m220
    expect "the next page shows the past" "20 m219 1" field "$maps?limit=100&continue=$next" \
        "len(r['items']), r['items'][-1]['metadata']['name'], r['items'][-2]['data']['a']"
    watch "$version"
    soon 20 "watch from the past" "MODIFIED:m218 DELETED:m219 ADDED:m220" events
    expect "delete" "*deleted*" k delete configmap m220
    soon 20 "watch the present" "MODIFIED:m218 DELETED:m219 ADDED:m220 DELETED:m220" events

    if [ -n "${DISTURB:-}" ]; then
        bash -c "$DISTURB" || fail "the command in DISTURB failed"
        soon 60 "ready after the disturbance" ok k get --raw /readyz
        soon 60 "list after the disturbance" 119 lines k get configmaps -o name
    fi

    # After a write of another kind, the cache can serve a consistent list only with a progress notification.
    failures=$(vain)
    expect "create a secret" "*created" k create secret generic other --from-literal a=1
    version=$(k get secret other -o 'jsonpath={.metadata.resourceVersion}')
    expect "a list is up to date" "119 True" field "$maps" "len(r['items']), int(m['resourceVersion']) >= $version"
    expect "no list waited for the cache in vain" "$failures" vain

    expect "create 1 MB" "*created" create "$(object v1 ConfigMap large "\"data\": {\"a\": \"$(filler 1000000)\"}")"
    expect "read 1 MB" 1000000 field "$maps/large" "len(r['data']['a'])"
    expect "create a custom object" "*created" create "$(object test.example/v1 Thing small '"spec": {"a": "1"}')"
    expect "create 1.5 MB" "*created" create "$(object test.example/v1 Thing large "\"spec\": {\"a\": \"$(filler 1500000)\"}")"
    expect "refuse 1.7 MB" "*request is too large*" \
        create "$(object test.example/v1 Thing huge "\"spec\": {\"a\": \"$(filler 1700000)\"}")"
    expect "list custom objects" 2 lines k get things -o name

    expect "create an event" "*created" create "$(object v1 Event e "\"involvedObject\": {\"namespace\": \"$round\"}")"
    soon 30 "the event expires with its lease" "*NotFound*" k get event e
    expect "delete a collection" "" quietly k delete --raw "$maps?fieldSelector=metadata.name!=m100"
    expect "one object is left" configmap/m100 k get configmaps -o name
}

quietly() { "$@" >/dev/null; }
vain() {
    k get --raw /metrics | grep '^apiserver_watch_cache_consistent_read_total.*configmaps' | grep 'success="false"\|fallback="true"'
}

start
expect "define a custom kind" "*created" create "$(object apiextensions.k8s.io/v1 CustomResourceDefinition things.test.example '
    "spec": {"group": "test.example", "scope": "Namespaced", "names": {"plural": "things", "kind": "Thing"},
        "versions": [{"name": "v1", "served": true, "storage": true,
            "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}')"
soon 30 "the custom kind is served" "No resources found*" k get things
round=cached
exercise

round=direct
start --watch-cache=false
expect "objects survive a restart of the API server" 2 lines k get things -n cached -o name
exercise

round=compaction
start --watch-cache=false --etcd-compaction-interval 1s
maps=/api/v1/namespaces/direct/configmaps
expect "create" "*created" k create configmap second -n direct
read -r version next < <(field "$maps?limit=1" "m['resourceVersion'], m['continue']")
soon 30 "a page of a compacted revision is refused" "*too old*" k get --raw "$maps?limit=1&continue=$next"
watch 2
soon 20 "a watch of a compacted revision is refused" "*ERROR:*too old*" events

echo "kubernetes: passed $checks checks with $(kube-apiserver --version) in $SECONDS s"
