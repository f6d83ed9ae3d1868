#!/usr/bin/env bash
# Builds the node and the checker, and runs the checker: it starts three nodes on this machine, and sends
# reads and writes while it kills, pauses and isolates nodes, as in schedules/demo.txt. Then it checks whether the
# results that the clients received are linearizable.
# Usage: demo.sh [ARGUMENT...]   (replace the default arguments of `checker run`; see its --help)
# Needs a stable Rust (cargo) and a C compiler (cc), or installed programs: BIN=DIR names their directory.
# Exits with the code of the checker: 0 is valid.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
[[ ${BIN:-/} == /* ]] || BIN=$PWD/$BIN
cd "$(dirname "$0")/.."

need() { # need PROGRAM HOW-TO-GET-IT
    command -v "$1" >/dev/null || {
        echo "demo.sh: $1 is missing; install it: $2" >&2
        exit 254
    }
}

checker=${BIN:-${CARGO_TARGET_DIR:-$PWD/target}/demo}/checker
if [ -n "${BIN-}" ]; then
    need "$checker" "see docs/start/install.md, or unset BIN to build it"
else
    need cargo "https://rustup.rs, or apt-get install rustup && rustup default stable"
    need cc "apt-get install gcc libc6-dev, or similar"
    echo "== building without optimisation; the first time, this takes a few minutes"
    cargo build --locked --profile demo --bins -p node -p checker
fi

has_arguments=$#
[ $# -gt 0 ] || export CHECKER_COLUMNS=${CHECKER_COLUMNS:-80}
[ $# -gt 0 ] || set -- --schedule scripts/schedules/demo.txt
printf '\n== checker run %s\n' "$*"
code=0
"$checker" run --store store "$@" || code=$?
# The run did not start. The checker has printed the reason.
[ $code -lt 254 ] || exit $code

if [ "$has_arguments" -gt 0 ]; then
    printf '\n== the faults, and the longest time without a write for each kind of fault\n'
    # It exits with the code of the run, which is printed below.
    "$checker" summary store/latest || true
else
    cat <<'END'

Clients read, wrote and swapped (cas) values while the faults hit the nodes.
  valid          one copy of the data could have given all answers, in the order
                 of real time (linearizability), and writes returned in time
  indeterminate  an operation without an answer; it may or may not have happened
  b2.1p35        a ballot: round 2, led by n1, with its priority
To choose the faults, run scripts/chaos.sh on a copy of the schedule.
END
fi

words=(valid invalid unknown vacuous crashed)
printf '\n%s; the report shows every operation and fault:\n  %s\n' \
    "${words[code]-exit code $code}" "$PWD/store/latest/report.html"
exit $code
