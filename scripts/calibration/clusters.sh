# shellcheck shell=bash disable=SC2154 # The parts of calibrate.sh share their variables.
# Starts and stops the running cluster of a cell. Each run has its own cluster, at free ports.

with_cluster() { # with_cluster DIRECTORY COMMAND...: runs the command, on a new cluster if the cell needs one
    if [ "$way" = cluster ]; then (run_on_cluster "$@"); else "${@:2}"; fi
}

run_on_cluster() { # needs a subshell, whose exit stops the cluster
    mkdir -p "$1"
    CLUSTER_DIR=$(realpath "$1")
    export CLUSTER_DIR

    trap 'kill "$supervisor" 2>/dev/null; wait' EXIT
    trap 'exit 130' HUP INT TERM
    if [ "$system" = quorate ]; then start_quorate; else start_quorum; fi
    "${@:2}" "${cluster_options[@]}"
}

start_quorate() {
    BIN=$programs "$root/scripts/cluster.sh" 3 "$CLUSTER_DIR" >"$CLUSTER_DIR/log" 2>&1 &
    supervisor=$!
    await_file node-3.pid
    cluster_options=(--cluster "$CLUSTER_DIR/cluster.json" --faults "$root/scripts/cluster-faults.toml")
}

start_quorum() {
    python3 -S "$calibration/quorum/supervisor.py" "$LOOPBACK" "$CLUSTER_DIR" "$switches" >"$CLUSTER_DIR/log" 2>&1 &
    supervisor=$!
    await_file n3/pid

    # The faults may find the leader only if the description does.
    cp "$calibration/quorum/faults.toml" "$CLUSTER_DIR"
    grep -q '^leader' "$calibration/$system.toml" || sed -i '/^leader/d' "$CLUSTER_DIR/faults.toml"
    cluster_options=(--endpoints "$(<"$CLUSTER_DIR/endpoints")" --faults "$CLUSTER_DIR/faults.toml")
}

await_file() { # await_file NAME: waits until the supervisor has written this file. The checker waits for the ports
    local deadline=$((SECONDS + TIMEOUT))
    until [ -s "$CLUSTER_DIR/$1" ]; do
        if ((SECONDS > deadline)) || ! kill -0 "$supervisor" 2>/dev/null; then
            echo "the cluster did not start; see $CLUSTER_DIR/log"
            exit 255
        fi
        sleep 0.1
    done
}
