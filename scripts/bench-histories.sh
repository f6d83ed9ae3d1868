#!/usr/bin/env bash
# Usage: scripts/bench-histories.sh [OTHER_CHECKER]
# Generates valid histories, and prints the time and the peak memory of `checker verify` for each, reading included.
# With the path of another program `checker`, such as that of an earlier release, runs the two in turns.
# Needs awk, GNU time, 1 GB of disk, and an otherwise idle machine.
#   ROUNDS  number of runs of each program, of which the median counts; by default 5
#   BIN     directory with the program checker; by default a release build of this checkout
# Exit codes: 0 all histories were valid, 1 one was not, 254 bad arguments.
set -euo pipefail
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
transactions() { # transactions COUNT
    awk -v count="$1" 'BEGIN {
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
        }
    }'
}

median() { cut -d ' ' -f "$2" "$dir/$1" | sort -g | sed -n "$(((rounds + 1) / 2))p"; } # median FILE COLUMN
cells() { echo "$(median "$1" 1) s, $(($(median "$1" 2) / 1000)) MB"; }

row() { # row NAME [OTHER]: measures the history on standard input
    cat >"$dir/history"
    rm -f "$dir/own" "$dir/other"
    for ((round = 0; round < rounds; round++)); do
        /usr/bin/time -a -o "$dir/own" -f '%e %M' "$checker" verify "$dir/history" >/dev/null || exit 1
        [ -z "${2-}" ] || /usr/bin/time -a -o "$dir/other" -f '%e %M' "$2" verify "$dir/history" >/dev/null || exit 1
    done
    if [ -z "${2-}" ]; then echo "| $1 | $(cells own) | | |" && return; fi
    echo "| $1 | $(cells own) | $(cells other) | $(awk "BEGIN { printf \"%.2f\", $(median own 1) / $(median other 1) }") |"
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
