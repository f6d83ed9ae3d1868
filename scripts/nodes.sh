#!/usr/bin/env bash
# Runs the tests of real nodes at full size, one at a time, because they also measure times.
# Usage: nodes.sh [TEST...]   (names of tests in checker/tests/cluster, or parts of them; by default all)
# SEED=N repeats random tests. Needs cargo and strace.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
cd "$(dirname "$0")/.."

command -v strace >/dev/null || {
    echo "nodes.sh: strace is missing; install it: apt-get install strace" >&2
    exit 254
}
log=$(mktemp -t nodes-XXXXXX.log)
FULL=1 cargo test --quiet --release -p checker --test cluster -- --include-ignored --nocapture --test-threads=1 "$@" \
    2>&1 | tee "$log" || {
    echo "nodes.sh: a test failed; its output is in $log" >&2
    exit 1
}
if grep -q '^test result: ok. 0 passed' "$log"; then
    echo "nodes.sh: no test matches $*; see cargo test -p checker --test cluster -- --list" >&2
    exit 254
fi
rm "$log"
