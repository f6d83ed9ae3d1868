#!/usr/bin/env bash
# Usage: scripts/calibrate.sh [PATTERN...]
# Tests the checker on systems whose correctness is known, and prints the expected and the actual verdicts.
# The runs are the rows of scripts/calibration/table.tsv. With patterns, only the rows whose first five columns,
# joined by spaces, match one of these extended regular expressions run: `^gate`, `broken`, `mapped no-sync`.
#   SEED        the first seed; by default a fresh one
#   SEEDS       number of deterministic runs of each row; by default 20
#   REAL_SEEDS  number of runs of each row in real time; by default 2
#   INTERRUPTS  number of the runs of each row and of each kind that run again, with Ctrl-C at a random moment;
#               by default 2
#   JOBS        number of deterministic runs side by side; by default one for each core.
#               Beside them, three times as many run in real time, because those mostly wait
#   BIN         directory with checker, quorate-node, examples/reference-store and examples/maelstrom-node;
#               by default a release build of this checkout
#   STORE       directory for the results; by default store. Only unexpected runs keep all their files
#   TIMEOUT     seconds after which a run is stopped; by default 600
#   TABLE       another file with rows
# Exit codes: 0 calibrated; 254 bad arguments; 1 a correct system is accused, more than 5 % of the runs of correct
# systems are vacuous, a broken system is found in less than 80 % of its runs, or a run has no verdict, is
# unknown, or is valid although its correct system should be vacuous. Also if an interrupted run accuses a correct
# system, loses a violation that it has seen, or does not end.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

vacuous_percent_max=5
found_percent_min=80

# --- Arguments -----------------------------------------------------------------------------------

refuse() {
    echo "calibrate.sh: $1; see --help" >&2
    exit 254
}

read_row() { IFS=$'\t' read -r part form system switches options expected rule words <<<"$1"; }

: "${SEED:=$((RANDOM * 32768 + RANDOM))}" "${SEEDS:=20}" "${REAL_SEEDS:=2}" "${JOBS:=$(nproc)}" "${TIMEOUT:=600}"
: "${INTERRUPTS:=2}"
for name in SEED SEEDS REAL_SEEDS INTERRUPTS JOBS TIMEOUT; do
    [[ ${!name} =~ ^(0|[1-9][0-9]{0,17})$ ]] || refuse "$name is '${!name}'; expected a number of up to 18 digits"
done
runs_per_row=$((SEEDS + REAL_SEEDS))
[ "$JOBS" -gt 0 ] || refuse "JOBS is 0; expected a number from 1"
[ "$runs_per_row" -gt 0 ] || refuse "SEEDS and REAL_SEEDS are both 0; expected at least one run"

root=$(realpath "$(dirname "$0")/..")
table=${TABLE:-$root/scripts/calibration/table.tsv}
[ -f "$table" ] || refuse "TABLE is '$table'; expected a file"
rows=()
pattern=$(IFS='|' && echo "$*")
while IFS= read -r row; do
    read_row "$row"
    [[ $part =~ ^(gate|slow)$ && $form =~ ^(correct|broken)$ && -n $words ]] ||
        refuse "$table has the row '$row'; expected gate or slow, correct or broken, and six more columns"
    if [[ "$part $form $system $switches $options" =~ ${pattern:-.} ]]; then rows+=("$row"); fi
done < <(grep -vE '^(#|$)' "$table")
[ ${#rows[@]} -gt 0 ] || refuse "no row of $table matches '$*'"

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

select_run() { # select_run ROW NUMBER: reads the row, and sets dir and command. The deterministic runs come first
    local seed=$((SEED + $2)) node=$programs/examples/maelstrom-node arguments
    read_row "${rows[$1]}"
    dir=$results/$(($1 + 1))-$system/$seed

    command=("$programs/checker")
    read -ra arguments <<<"${switches//,/ }"
    case $system in
    quorate) command+=(run) ;;
    maelstrom) command+=(run maelstrom --set "program=$node" --set "arguments=${arguments[*]}") ;;
    maelstrom-test) command+=(maelstrom test --bin "$node" "${arguments[@]}") ;;
    *) command+=(run "$root/scripts/calibration/$system.toml" --set "switches=$switches") ;;
    esac

    read -ra arguments <<<"$options"
    command+=("${arguments[@]}" --seed "$seed")
    [ "$2" -ge "$SEEDS" ] || command+=(--deterministic)
}

has_cause() { # whether the selected run has the rule and the words of its row
    [ "$rule" = - ] || grep -qE "\"rule\": *\"($rule)\"" "$dir/store/latest/results.json" || return 1
    [ "$words" = - ] || grep -qE -- "$words" "$dir/output"
}

run() { # run ROW NUMBER: writes the files output, seconds and verdict
    local verdicts=(valid invalid unknown vacuous crashed) verdict code=0 niceness=0 started=$SECONDS TIMEFORMAT='%U %S'
    select_run "$1" "$2"
    mkdir -p "$dir"
    local started_us=${EPOCHREALTIME/[.,]/}

    # Runs in real time must not wait for the processor. The others do not notice.
    if [ "$2" -lt "$SEEDS" ] && [ "$REAL_SEEDS" -gt 0 ]; then niceness=15; fi
    { time nice -n "$niceness" timeout --foreground --kill-after 10 "$TIMEOUT" \
        "${command[@]}" --store "$dir/store" >"$dir/output" 2>&1 </dev/null; } 2>"$dir/seconds" || code=$?

    verdict=${verdicts[code]-failed}
    # 137: the run has ignored the first signal.
    if ((code == 124 || (code == 137 && SECONDS - started >= TIMEOUT))); then
        verdict='timed out'
        echo "row $(($1 + 1)) reached the time limit of $TIMEOUT s; on a busy machine, set a higher TIMEOUT"
    fi
    if [ "$verdict" = "$expected" ] && ! has_cause; then verdict+=" for another cause"; fi
    echo "$verdict" >"$dir/verdict"
    if [ "$verdict" = "$expected" ]; then
        rm -rf "$dir/store"
    else
        printf 'expected %s, but %s: %s\n %s\n' "$expected" "$verdict" "$dir/output" "$(printf ' %q' "${command[@]}")"
    fi

    if ((($2 < SEEDS ? $2 : $2 - SEEDS) < INTERRUPTS)); then
        RANDOM=$((SEED + 1000 * $1 + $2))
        run_interrupted "$niceness" $((100 + (${EPOCHREALTIME/[.,]/} - started_us) * RANDOM / 32768000))
    fi
}

run_interrupted() { # run_interrupted NICENESS MILLISECONDS: repeats the selected run, and writes the file interrupted
    local code=0 result=right store=$dir/interrupted-store
    nice -n "$1" timeout --foreground --preserve-status --signal INT --kill-after "$TIMEOUT" "$2e-3" \
        "${command[@]}" --store "$store" >"$dir/interrupted-output" 2>&1 </dev/null || code=$?

    if [[ $form == correct && $code == [14] ]]; then
        result='accused'
    elif [ "$code" = 137 ]; then
        result='timed out'
    elif [ "$code" != 1 ] && grep -qsE '"violation-seen"|"verdict": "invalid"' "$store"/latest/{record,results}.json; then
        result='lost its violation'
    elif [[ $code != [14] ]] && grep -qs '^checker: invalid' "$dir/interrupted-output"; then
        result='lost its violation'
    fi
    echo "$result" >"$dir/interrupted"
    if [ "$result" = right ]; then rm -rf "$store"; else echo "after Ctrl-C at $2 ms, $result: $dir/interrupted-output"; fi
}

run_all() { # run_all FIRST END JOBS: the runs of all rows with the numbers from FIRST to before END
    local number row
    # Commands in the background would ignore Ctrl-C.
    trap 'exit 130' INT
    for ((number = $1; number < $2; number++)); do
        for row in "${!rows[@]}"; do
            while [ "$(jobs -pr | wc -l)" -ge "$3" ]; do wait -n || true; done
            run "$row" "$number" &
        done
        echo "seed $((SEED + number)): all rows started, after $SECONDS s" >&2
    done
    wait
}

# --- The table -----------------------------------------------------------------------------------

tally() { # tally VERDICT...: prints, for example, "1 vacuous, 19 valid"
    [ $# -gt 0 ] || return 0
    printf '%s\n' "$@" | sort | uniq -c | sed 's/^ *//' | paste -sd, | sed 's/,/, /g'
}

correct_runs=0 accused=0 vacuous=0 broken_rows=0 found=0 errors=0

report_row() { # report_row ROW: prints its line, and adds it to the totals
    local number verdict verdicts=() agreed=0 seconds
    for ((number = 0; number < runs_per_row; number++)); do
        select_run "$1" "$number"
        verdict=$(cat "$dir/verdict")
        verdicts+=("$verdict")
        case $form:$verdict in
        *:"$expected") agreed=$((agreed + 1)) ;;
        *:failed | *:'timed out' | *:unknown | correct:valid*) errors=$((errors + 1)) ;;
        correct:invalid | correct:crashed) accused=$((accused + 1)) ;;
        correct:vacuous*) vacuous=$((vacuous + 1)) ;;
        esac
    done

    if [ "$form" = correct ]; then
        correct_runs=$((correct_runs + runs_per_row))
    else
        broken_rows=$((broken_rows + 1))
        if ((100 * agreed >= found_percent_min * runs_per_row)); then found=$((found + 1)); fi
    fi

    seconds=$(cat "$dir"/../*/seconds | awk '{ sum += $1 + $2 } END { printf "%.1f", sum / NR }')
    print_line $(($1 + 1)) "$form" "$system" "$switches" "$expected" \
        "$(tally "${verdicts[@]:0:SEEDS}")" "$(tally "${verdicts[@]:SEEDS}")" "$seconds"
}

print_line() { printf '%3s  %-7s  %-14s  %-28s  %-8s  %-22s  %-12s  %5s\n' "$@"; }

echo "SEED=$SEED SEEDS=$SEEDS REAL_SEEDS=$REAL_SEEDS; results: $results"
run_all 0 "$SEEDS" "$JOBS" &
run_all "$SEEDS" "$runs_per_row" $((3 * JOBS)) &
wait

echo
print_line row form system switches expected deterministic 'real time' 'CPU s'
for row in "${!rows[@]}"; do report_row "$row"; done
echo
echo "runs of correct systems: $correct_runs; accused: $accused; vacuous: $vacuous"
echo "broken systems: $broken_rows; found: $found"
echo "runs without a verdict, or valid without the expected evidence: $errors"
read -r interrupted wrong < <(find "$results" -maxdepth 3 -name interrupted -exec cat {} + |
    awk '$0 != "right" { wrong++ } END { print NR, wrong + 0 }')
echo "interrupted runs: $interrupted; wrong: $wrong"
errors=$((errors + wrong))

if ((accused > 0 || 100 * vacuous > vacuous_percent_max * correct_runs || found < broken_rows || errors > 0)); then
    echo "not calibrated, after $SECONDS s"
    exit 1
fi
echo "calibrated, in $SECONDS s"
