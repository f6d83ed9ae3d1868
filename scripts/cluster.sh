#!/usr/bin/env bash
# Runs a cluster of N nodes on this machine until Ctrl-C. Usage: cluster.sh N [DIR]
# DIR contains the cluster file, and the data and log of each node; by default target/cluster. With the
# same DIR, the cluster continues with its data. Needs cargo.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

[[ ${1-} =~ ^[1-9][0-9]*$ && $# -le 2 ]] || {
    echo "usage: cluster.sh N [DIR]" >&2
    exit 254
}
count=$1
root=$(cd "$(dirname "$0")/.." && pwd)
dir=${2:-$root/target/cluster}
target=${CARGO_TARGET_DIR:-$root/target}
file=$dir/cluster.json

cargo build --quiet --release --manifest-path "$root/Cargo.toml" -p node
ids=$(seq 1 "$count")
if [ ! -e "$file" ]; then
    "$target/release/quorate-node" init --nodes "$count" --dir "$dir" >/dev/null
    for id in $ids; do
        "$target/release/quorate-node" format --id "$id" --cluster "$file" --data "$dir/node-$id" >/dev/null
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
    # In its own session, so that Ctrl-C does not signal the node a second time.
    setsid "$target/release/quorate-node" --id "$id" --cluster "$file" --data "$dir/node-$id" \
        </dev/null >>"$dir/node-$id.log" 2>&1 &
    pids[$id]=$!
done

cat <<END
$count nodes are starting; their logs are $dir/node-*.log
try:
    export PATH=$target/release:\$PATH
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
