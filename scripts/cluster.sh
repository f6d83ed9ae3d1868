#!/usr/bin/env bash
# Runs a cluster of N nodes on this machine until Ctrl-C. Usage: cluster.sh N [DIR] [--etcd[=PORT]]
# DIR contains the cluster file, and the data and log of each node; by default target/cluster. With the
# same DIR, the cluster continues with its data. With --etcd, the nodes are quorate-etcd, and serve etcd's API
# at PORT, by default 2379, and at the next ports; with --etcd=0, at free ports. BIN=DIR names a build of this
# checkout. Needs cargo.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

usage() {
    echo "usage: cluster.sh N [DIR] [--etcd[=PORT]]" >&2
    exit 254
}

port='' operands=()
for word; do
    case $word in
    --etcd) port=2379 ;;
    --etcd=*)
        port=${word#*=}
        [[ $port =~ ^(0|[1-9][0-9]{0,4})$ ]] || usage
        ;;
    -*) usage ;;
    *) operands+=("$word") ;;
    esac
done
set -- "${operands[@]}"
[[ ${1-} =~ ^[1-9][0-9]*$ && $# -le 2 && $((${port:-0} + $1)) -le 65536 ]] || usage
count=$1
root=$(cd "$(dirname "$0")/.." && pwd)
dir=${2:-$root/target/cluster}
target=${CARGO_TARGET_DIR:-$root/target}
file=$dir/cluster.json

bin=${BIN:-$target/release}
program=quorate-node packages=(-p node)
[ -z "$port" ] || program=quorate-etcd packages+=(-p quorate-etcd)
[ -n "${BIN-}" ] || cargo build --quiet --release --manifest-path "$root/Cargo.toml" "${packages[@]}"
ids=$(seq 1 "$count") is_new=''
if [ ! -e "$file" ]; then
    is_new=1
    "$bin/quorate-node" init --nodes "$count" --dir "$dir" >/dev/null
    for id in $ids; do
        "$bin/quorate-node" format --id "$id" --cluster "$file" --data "$dir/node-$id" >/dev/null
    done
fi
[ "$(grep -o '"id"' "$file" | wc -l)" -eq "$count" ] || {
    echo "cluster.sh: $file has another number of nodes; use that number or another DIR" >&2
    exit 254
}

declare -A pids=()

stop() { # stops the nodes of this script, and waits for them
    trap '' HUP INT TERM
    for id in "${!pids[@]}"; do kill "${pids[$id]}" 2>/dev/null || true; done
    wait
    echo "cluster.sh: stopped"
}
trap stop EXIT
trap 'exit 0' HUP INT TERM

for id in $ids; do
    flags=()
    [ -z "$port" ] || flags=(--listen-client-urls "http://127.0.0.1:$((port > 0 ? port + id - 1 : 0))")
    # In its own session, so that Ctrl-C does not signal the node a second time.
    setsid "$bin/$program" --id "$id" --cluster "$file" --data "$dir/node-$id" "${flags[@]}" \
        </dev/null >>"$dir/node-$id.log" 2>&1 &
    pids[$id]=$!
done

endpoints() { # waits until all nodes have started, and prints their URLs; fails if one has ended
    local id urls
    until urls=$("$bin/kv" --cluster "$file" status --json); do
        for id in $ids; do
            ! kill -0 "${pids[$id]}" 2>/dev/null || continue
            echo "cluster.sh: node $id did not start; if its port is taken, use --etcd=PORT. Its log ends with:"
            tail -n 1 "$dir/node-$id.log"
            return 1
        done >&2
    done
    grep -oE 'http://[0-9.:]+' <<<"$urls" | paste -sd,
}

etcd=''
if [ -n "$port" ]; then
    urls=$(endpoints)
    etcd="    etcdctl --endpoints $urls put k v
    etcdctl --endpoints $urls get k
"
    # A new cluster would upgrade itself, but not after a write of kv.
    if [ -n "$is_new" ]; then
        until "$bin/kv" --cluster "$file" upgrade >/dev/null 2>&1; do endpoints >/dev/null; done
    elif [[ $("$bin/kv" --cluster "$file" status) != *'level 2'* ]]; then
        etcd="    $bin/kv --cluster $file upgrade   (if the cluster is at level 1; there is no way back)
$etcd"
    fi
fi

cat <<END
$count nodes are starting; their logs are $dir/node-*.log
try:
$etcd    export PATH=$bin:\$PATH
    kv --cluster $file put k v
    kv --cluster $file get k
    kv --cluster $file status
    kv --cluster $file             (a console)
Ctrl-C stops them.
END

# The user may kill a node to see the others continue.
while [ "${#pids[@]}" -gt 0 ]; do
    code=0
    # Hides the shell's message about a killed process.
    { wait -n -p ended "${pids[@]}" || code=$?; } 2>/dev/null
    for id in "${!pids[@]}"; do
        [ "${pids[$id]}" = "${ended-}" ] || continue
        echo "cluster.sh: node $id ended with code $code; last lines of its log:"
        tail -n 3 "$dir/node-$id.log"
        unset "pids[$id]"
    done
done
exit 1
