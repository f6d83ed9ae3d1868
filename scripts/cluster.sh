#!/usr/bin/env bash
# Runs a cluster of N nodes on this machine until Ctrl-C. Usage: cluster.sh N [DIR] [--etcd[=PORT]]
# DIR contains the cluster file, and the data and log of each node; by default target/cluster. With the
# same DIR, the cluster continues with its data. With --etcd, the nodes are quorate-etcd, and serve etcd's API
# at PORT, by default 2379, and at the next ports; with --etcd=0, at free ports.
# Builds the programs without optimisation, as demo.sh does. BIN=DIR uses installed or optimised ones instead.
# DIR/node-ID.pid has the process id of a node, and DIR/cluster.pid that of this script. The signal USR1 makes
# the script start the nodes that have ended. cluster-faults.toml uses both.
# It leaves out a node while the file DIR/node-ID.down exists.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

usage() {
    echo "usage: cluster.sh N [DIR] [--etcd[=PORT]]" >&2
    exit 254
}

refuse() {
    echo "cluster.sh: $*" >&2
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

bin=$(realpath -ms "${BIN:-$target/demo}")
program=quorate-node packages=(-p node -p checker)
[ -z "$port" ] || program=quorate-etcd packages+=(-p quorate-etcd)
if [ -z "${BIN-}" ]; then
    command -v cargo >/dev/null ||
        refuse "cargo is missing; install it from https://rustup.rs, or set BIN to the directory of installed programs"
    echo "== building without optimisation; the first time, this takes minutes. BIN=DIR uses installed programs" >&2
    cargo build --locked --profile demo --bins --manifest-path "$root/Cargo.toml" "${packages[@]}"
fi
for needed in quorate-node "$program" ${port:+kv}; do
    [ -x "$bin/$needed" ] || refuse "$bin/$needed is missing; set BIN to the directory of the programs, or unset it to build them"
done

ids=$(seq 1 "$count") is_new=''
if [ ! -e "$file" ]; then
    is_new=1
    "$bin/quorate-node" init --nodes "$count" --dir "$dir" >/dev/null
    for id in $ids; do
        "$bin/quorate-node" format --id "$id" --cluster "$file" --data "$dir/node-$id" >/dev/null
    done
fi
[ "$(grep -o '"id"' "$file" | wc -l)" -eq "$count" ] ||
    refuse "$file has another number of nodes; use that number or another DIR"
exec 9<"$dir"
flock --nonblock 9 || refuse "the cluster in $dir is already running; stop it, or use another DIR"

declare -A pids=()

stop() { # stops the nodes of this script, and waits for them
    trap '' HUP INT TERM USR1
    # A paused node could not end.
    for id in "${!pids[@]}"; do kill "${pids[$id]}" && kill -CONT "${pids[$id]}" || true; done 2>/dev/null
    wait
    rm -f "$dir"/node-*.pid "$dir/cluster.pid"
    echo "cluster.sh: stopped"
}
must_restart=''
trap stop EXIT
trap 'exit 0' HUP INT TERM
trap 'must_restart=1' USR1
echo $$ >"$dir/cluster.pid"

start() { # start ID
    local flags=() url=http://127.0.0.1:$((port > 0 ? port + $1 - 1 : 0))
    # A node that starts again keeps the free port that it has got.
    [[ $port != 0 || -z $urls ]] || url=$(cut -d, -f "$1" <<<"$urls")
    [ -z "$port" ] || flags=(--listen-client-urls "$url")
    # In its own session, so that Ctrl-C does not signal the node a second time.
    setsid "$bin/$program" --id "$1" --cluster "$file" --data "$dir/node-$1" "${flags[@]}" \
        </dev/null >>"$dir/node-$1.log" 2>&1 9<&- &
    pids[$1]=$!
    echo $! >"$dir/node-$1.pid"
}

urls=''
for id in $ids; do start "$id"; done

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
    grep -oE 'http://[0-9.:]+' <<<"$urls" | awk '!seen[$0]++' | paste -sd,
}

printf -v quoted_bin %q "$bin"
printf -v quoted_file %q "$file"
etcd=''
if [ -n "$port" ]; then
    urls=$(endpoints)
    etcd="    etcdctl --endpoints $urls put k v
    etcdctl --endpoints $urls get k
"
    # A new cluster would upgrade itself, but not after a write of kv.
    if [ -n "$is_new" ]; then
        until "$bin/kv" --cluster "$file" upgrade >/dev/null 2>&1; do endpoints >/dev/null; done
    elif [[ $("$bin/kv" --cluster "$file" status) != *'level '[2-9]* ]]; then
        etcd="    $quoted_bin/kv --cluster $quoted_file upgrade   (if the cluster is at level 1; there is no way back)
$etcd"
    fi
fi

cat <<END
$count nodes are starting; their logs are $dir/node-*.log
try:
$etcd    export PATH=$quoted_bin:\$PATH
    kv --cluster $quoted_file put k v
    kv --cluster $quoted_file get k
    kv --cluster $quoted_file status
    kv --cluster $quoted_file             (a console)
    checker run --cluster $quoted_file --faults $(printf %q "$root")/scripts/cluster-faults.toml
Ctrl-C stops them.
END

# The user may kill nodes to see the others continue. If all were killed, a restart has a minute to come.
rm -f "$dir"/node-*.down
deadline=0
while [[ ${#pids[@]} -gt 0 || $SECONDS -lt $deadline ]]; do
    sleep 0.1
    for id in "${!pids[@]}"; do
        ! kill -0 "${pids[$id]}" || continue
        code=0
        wait "${pids[$id]}" || code=$?
        [ $code -ne 137 ] || deadline=$((SECONDS + 60))
        rm -f "$dir/node-$id.pid"
        unset "pids[$id]"
        echo "cluster.sh: node $id ended with code $code; \`kill -USR1 $$\` starts it again. Last lines of its log:"
        tail -n 3 "$dir/node-$id.log"
    done
    [ -n "$must_restart" ] || continue
    must_restart=''
    for id in $ids; do
        [[ -z ${pids[$id]-} && ! -e $dir/node-$id.down ]] || continue
        start "$id"
        echo "cluster.sh: node $id is starting again"
    done
done 2>/dev/null # hides the shell's message about a killed process
exit 1
