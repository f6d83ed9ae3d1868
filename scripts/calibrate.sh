#!/usr/bin/env bash
# Usage: scripts/calibrate.sh [PATTERN...]
# Tests the checker on systems whose correctness is known, and prints the expected and the actual verdicts.
# Each row of scripts/calibration/table.tsv runs in each way that applies; a row in one way is a cell. With patterns,
# only the cells run whose part, form, system, switches and row's options, joined by spaces, match one of these
# extended regular expressions: `^gate`, `broken`, `mapped no-sync`.
#   WAYS        the ways to run; by default run,schedule,search,cluster
#   SEED        the first seed; by default a fresh one
#   SEEDS       number of deterministic runs of each cell; by default 20. A running cluster has none
#   REAL_SEEDS  number of runs of each cell in real time; by default 2. A search has none
#   INTERRUPTS  number of the runs of each cell and of each kind that run again, with Ctrl-C at a random moment;
#               by default 2
#   JOBS        number of deterministic runs side by side; by default one for each core.
#               Beside them, three times as many run in real time, because those mostly wait
#   BIN         directory with checker, quorate-node, quorate-etcd, examples/reference-store and
#               examples/maelstrom-node; by default a release build of this checkout
#   STORE       directory for the results; by default store. Only unexpected runs keep all their files
#   TIMEOUT     seconds after which a run is stopped; by default 600
#   TABLE       another file with rows; they need not have all ways
#   LOOPBACK    IPv4 address for the running clusters of the quorum systems; by default 127.0.0.1
# Exit codes: 0 calibrated; 254 bad arguments; 1 a correct system is accused, more than 5 % of the runs of correct
# systems are vacuous, a broken system is found in less than 80 % of the runs of a cell, or a run has no verdict, is
# unknown, or is valid although its correct system should be vacuous. Also if an interrupted run accuses a correct
# system, loses a violation that it has seen, or does not end.
set -euo pipefail
unset PYTHONUNBUFFERED
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

root=$(realpath "$(dirname "$0")/..")
calibration=$root/scripts/calibration
# shellcheck source=scripts/calibration/cells.sh
source "$calibration/cells.sh"
# shellcheck source=scripts/calibration/command.sh
source "$calibration/command.sh"
# shellcheck source=scripts/calibration/clusters.sh
source "$calibration/clusters.sh"
# shellcheck source=scripts/calibration/runs.sh
source "$calibration/runs.sh"
# shellcheck source=scripts/calibration/report.sh
source "$calibration/report.sh"

# --- Arguments -----------------------------------------------------------------------------------

refuse() {
    echo "calibrate.sh: $1; see --help" >&2
    exit 254
}

: "${SEED:=$((RANDOM * 32768 + RANDOM))}" "${SEEDS:=20}" "${REAL_SEEDS:=2}" "${JOBS:=$(nproc)}" "${TIMEOUT:=600}"
: "${INTERRUPTS:=2}" "${WAYS:=run,schedule,search,cluster}" "${LOOPBACK:=127.0.0.1}"
for name in SEED SEEDS REAL_SEEDS INTERRUPTS JOBS TIMEOUT; do
    [[ ${!name} =~ ^(0|[1-9][0-9]{0,17})$ ]] || refuse "$name is '${!name}'; expected a number of up to 18 digits"
done
runs_per_cell=$((SEEDS + REAL_SEEDS))
[ "$JOBS" -gt 0 ] || refuse "JOBS is 0; expected a number from 1"
[ "$runs_per_cell" -gt 0 ] || refuse "SEEDS and REAL_SEEDS are both 0; expected at least one run"
[[ $WAYS, =~ ^((run|schedule|search|cluster),)+$ ]] ||
    refuse "WAYS is '$WAYS'; expected some of run, schedule, search and cluster, separated by commas"
[[ $LOOPBACK =~ ^127(\.[0-9]{1,3}){3}$ ]] || refuse "LOOPBACK is '$LOOPBACK'; expected an address such as 127.0.0.2"

table=${TABLE:-$calibration/table.tsv}
[ -f "$table" ] || refuse "TABLE is '$table'; expected a file"
pattern=$(IFS='|' && echo "$*")
read_table "$table" "${pattern:-.}"
[ ${#cells[@]} -gt 0 ] || refuse "no row of $table matches '$*' with WAYS=$WAYS SEEDS=$SEEDS REAL_SEEDS=$REAL_SEEDS"

if [ -z "${BIN-}" ]; then
    cargo build --quiet --release --manifest-path "$root/Cargo.toml" --workspace --bins --examples
    BIN=${CARGO_TARGET_DIR:-$root/target}/release
fi
for program in checker examples/reference-store examples/maelstrom-node; do
    [ -x "$BIN/$program" ] || refuse "$BIN/$program is missing; build it: cargo build --workspace --bins --examples"
done
programs=$(realpath "$BIN")
mkdir -p "${STORE:=store}"
results=$(mktemp -d "$STORE/calibration-$SEED-XXX")

# --- Runs ----------------------------------------------------------------------------------------

# A wrapper such as pyenv's would start several shells for each node and each client.
if python=$(python3 -c 'import sys; print(sys.executable)' 2>/dev/null) && [[ ! $python -ef $(type -P python3) ]]; then
    PATH=${python%/*}:$PATH
    echo "to repeat a run exactly, put ${python%/*} first in PATH" >&2
fi

echo "SEED=$SEED SEEDS=$SEEDS REAL_SEEDS=$REAL_SEEDS; results: $results"
run_all 0 "$SEEDS" "$JOBS" &
run_all "$SEEDS" "$runs_per_cell" $((3 * JOBS)) &
wait
report
