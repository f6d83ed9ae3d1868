#!/usr/bin/env bash
# Usage: scripts/bench-histories.sh [OTHER_CHECKER]
# Generates valid histories, and prints the processor time and the peak memory of `checker verify` for each.
# A second table shows the cost of one repeated value.
# With the path of another program `checker`, such as that of an earlier release, runs the two in turns.
# Needs awk, GNU time, 1 GB of disk, and an otherwise idle machine.
#   ROUNDS  number of runs of each program, of which the median counts; by default 5
#   BIN     directory with the program checker; by default a release build of this checkout
# Exit codes: 0 all histories were valid, 1 one was not, 254 bad arguments.
set -euo pipefail
export LC_ALL=C
case ${1-} in -h | --help) sed -n '2,/^set /{/^set /d; s/^# \{0,1\}//; p}' "$0" && exit 0 ;; esac

refuse() {
    echo "bench-histories.sh: $1; see --help" >&2
    exit 254
}

rounds=${ROUNDS:-5} other=${1:+$(realpath -m "$1")} checker=${BIN:+$(realpath -m "$BIN")/checker}
[[ $rounds =~ ^[1-9][0-9]*$ ]] || refuse "ROUNDS is '$rounds'; expected a number from 1"
[ $# -le 1 ] || refuse "expected at most one argument"
for program in "$other" "$checker"; do
    [ -z "$program" ] || [[ -f $program && -x $program ]] || refuse "$program is not a program"
done
[ -x /usr/bin/time ] || refuse "GNU time is missing; install it: apt-get install time"
cd "$(dirname "$0")/.."
if [ -z "$checker" ]; then
    cargo build --quiet --release --bins -p checker
    checker=${CARGO_TARGET_DIR:-$PWD/target}/release/checker
fi
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

# 10^6 reads and writes of unique values, by 10 clients on 1,000 keys. The format has the placeholders
# index, time, process, type, function, key and value.
operations() { # operations FORMAT NIL
    awk -v format="$1\n" -v nil="$2" 'BEGIN {
        srand(1)
        while (started < 1e6 || open) {
            p = int(rand() * 10)
            if (p in f) {
                if (f[p] == "write") state[key[p]] = value[p]
                printf format, events++, time += 25000, p, "ok", f[p], key[p], key[p] in state ? state[key[p]] : nil
                delete f[p]; open--
            } else if (started < 1e6) {
                f[p] = rand() < 0.5 ? "write" : "read"; key[p] = int(rand() * 1000); started++; open++
                value[p] = f[p] == "write" ? started : nil
                printf format, events++, time += 25000, p, "invoke", f[p], key[p], value[p]
            }
        }
    }'
}

# Transactions of 1 to 4 steps on registers. Eight run at a time, and the 10 keys change every 320.
transactions() { # transactions COUNT [REPEATS]
    awk -v count="$1" -v repeats="${2-0}" 'BEGIN {
        srand(1)
        format = "{\"process\": %d, \"type\": \"%s\", \"f\": \"txn\", \"value\": [%s]}\n"
        for (batch = 0; batch < count / 8; batch++) {
            for (p = 0; p < 8; p++) {
                asked = done[p] = ""
                for (steps = 1 + int(rand() * 4); steps--;) {
                    key = int(batch / 40) * 10 + int(rand() * 10); is_write = rand() < 0.5
                    if (is_write) state[key] = ++last
                    step = (asked == "" ? "" : ", ") (is_write ? "[\"w\", " : "[\"r\", ") key ", "
                    asked = asked step (is_write ? last : "null") "]"
                    done[p] = done[p] step (key in state ? state[key] : "null") "]"
                }
                printf format, p, "invoke", asked
            }
            for (p = 0; p < 8; p++) printf format, p * 3 % 8, "ok", done[p * 3 % 8]
            if (repeats && batch >= count / 16 && key in state) {
                step = "[\"w\", " key ", " state[key] "]"; repeats--
                printf format format, 0, "invoke", step, 0, "ok", step
            }
        }
    }'
}

# Operations of 100 clients on one register or queue. Each takes effect at a random moment. From the middle
# on, REPEATS values are used again while their first operation is still open.
crowded() { # crowded WRITE READ COUNT REPEATS
    awk -v write="$1" -v read="$2" -v count="$3" -v repeats="$4" 'BEGIN {
        srand(1); state = "null"; head = tail = 0
        format = "{\"process\": %d, \"type\": \"%s\", \"f\": \"%s\", \"value\": %s}\n"
        while (started < count || open) {
            p = int(rand() * 100)
            if (p in done) {
                printf format, p, "ok", f[p], value[p]
                delete done[p]; delete f[p]; open--
            } else if (p in f) {
                done[p] = 1
                if (f[p] == write) { state = queue[tail++] = value[p]; writer = p }
                else if (read == "read") value[p] = seen = state
                else { value[p] = head < tail ? queue[head++] : "null"; seen = state }
            } else if (started < count) {
                f[p] = rand() < 0.5 ? write : read; started++; open++
                value[p] = f[p] == write ? started : "null"
                if (repeats && started > count / 2 && f[p] == write && seen == state && writer in done) {
                    value[p] = state; repeats--
                }
                printf format, p, "invoke", f[p], value[p]
            }
        }
    }'
}

measure() { # measure PROGRAM HISTORY FILE: appends the seconds and the kilobytes to FILE
    local TIMEFORMAT='%3U %3S'
    { time /usr/bin/time -o "$dir/memory" -f %M "$1" verify "$dir/$2" >/dev/null 2>&3; } 3>&2 2>"$dir/time" || exit 1
    echo "$(awk '{ print $1 + $2 }' "$dir/time") $(cat "$dir/memory")" >>"$dir/$3"
}

median() { cut -d ' ' -f "$2" "$dir/$1" | sort -g | sed -n "$(((rounds + 1) / 2))p"; } # median FILE COLUMN
cells() { echo "$(median "$1" 1) s, $(($(median "$1" 2) / 1000)) MB"; }
comparison() { # comparison NAME
    echo "| $1 | $(cells own) | $(cells other) | $(awk "BEGIN { printf \"%.2f\", $(median own 1) / $(median other 1) }") |"
}

row() { # row NAME [OTHER]: measures the history on standard input
    cat >"$dir/history"
    rm -f "$dir/own" "$dir/other"
    for ((round = 0; round < rounds; round++)); do
        measure "$checker" history own
        [ -z "${2-}" ] || measure "$2" history other
    done
    if [ -z "${2-}" ]; then echo "| $1 | $(cells own) | | |" && return; fi
    comparison "$1"
}

repetition() { # repetition NAME GENERATOR...: measures a history with and without a repeated value
    "${@:2}" 1 >"$dir/repeated"
    "${@:2}" 0 >"$dir/history"
    rm -f "$dir/own" "$dir/other"
    for ((round = 0; round < rounds; round++)); do
        measure "$checker" repeated own
        measure "$checker" history other
    done
    comparison "$1"
}

echo '| history | this program | the other | ratio of times |'
echo '|---|---|---|---|'
name='10^6 operations on 1,000 keys'
operations '{"index":%d,"time":%.0f,"process":%d,"type":"%s","f":"%s","value":["k%d",%s]}' null |
    row "$name, JSON without spaces" "$other"
operations '{"index": %d, "time": %.0f, "process": %d, "type": "%s", "f": "%s", "key": "k%d", "value": %s}' null |
    row "$name, JSON with spaces" "$other"
operations '{:index %d, :time %.0f, :process %d, :type :%s, :f :%s, :value [%d %s]}' nil | row "$name, EDN" "$other"
transactions 10000 | row '10^4 transactions on registers' "$other"
# Release 0.1 needs minutes and gigabytes for these.
transactions 100000 | row '10^5 transactions on registers'
transactions 1000000 | row '10^6 transactions on registers'

echo
echo '| history | one repeated value | unique values | ratio of times |'
echo '|---|---|---|---|'
for count in 2000 20000 200000; do
    repetition "$count operations of 100 clients on a register" crowded write read $count
    repetition "$count operations of 100 clients on a queue" crowded enqueue dequeue $count
done
for count in 10000 100000; do
    repetition "$count transactions on registers" transactions $count
done
