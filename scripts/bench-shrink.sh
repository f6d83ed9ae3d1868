#!/usr/bin/env bash
# Shrinks stored findings with one program `checker`, and prints what remains of each.
# Usage: bench-shrink.sh CHECKER SECONDS RUN...
#   SECONDS   the time after which the shrinking is interrupted. A deterministic run keeps one core busy.
#   RUN       the directory of a deterministic run that is invalid or has crashed
#   KEEP      a variable with a directory that keeps the results
# Needs jq. The columns: faults and operations before and after, processor seconds, the cause, and whether a
# replay of the result repeats exactly.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
if [ $# -lt 3 ]; then
    echo "usage: bench-shrink.sh CHECKER SECONDS RUN..." >&2
    exit 2
fi
checker=$1
seconds=$2
shift 2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
TIMEFORMAT='%U %S'

for run in "$@"; do
    store=${KEEP:-$work}/$(echo "$run" | tr / -)
    # The exit codes are those of the verdicts.
    { time timeout --foreground --signal INT "$seconds" "$checker" run --replay "$run" --shrink --store "$store" \
        >"$work/output" 2>&1 || true; } 2>"$work/time"
    if [ ! -e "$store/latest" ]; then
        printf '%s\tnot shrunk: %s\n' "$run" "$(tail -n 1 "$work/output")"
        continue
    fi
    cp "$work/output" "$store/shrinking.txt"
    sizes=$(jq -rs '[(.[].faults | length), .[].operations] | @tsv' "$run/results.json" "$store/latest/results.json")
    cause=$(jq -r '.cause // .findings[0].rule' "$store/latest/results.json")
    "$checker" run --replay "$store/latest" --store "$store" >"$work/output" 2>&1 || true
    repeats=$(grep -oE -m 1 'repeated exactly|not repeated' "$work/output" || echo failed)
    printf '%s\t%s\t%s\t%s\t%s\n' "$run" "$sizes" "$(awk '{ print int($1 + $2) }' "$work/time")" "$cause" "$repeats"
done
