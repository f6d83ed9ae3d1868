# shellcheck shell=bash disable=SC2154 # The parts of calibrate.sh share their variables.
# Performs the runs of the cells, and leaves the outcome of each in its directory.

has_cause() { # whether the selected run has the rule and the words of its cell
    if [ "$rule" != - ] && ! grep -qsE "\"rule\": *\"($rule)\"" "$dir/store/latest/results.json"; then
        # A search prints the rules that its seeds have missed in sum.
        [ "$way" = search ] && grep -qzE "not covered.*[[(]($rule)[])]" "$dir/output" || return 1
    fi
    [ "$words" = - ] || grep -qE -- "$words" "$dir/output"
}

run() { # run CELL NUMBER: writes the files output, seconds and verdict
    local verdicts=(valid invalid unknown vacuous crashed) verdict code=0 niceness=0 started=$SECONDS TIMEFORMAT='%U %S'
    read_cell "$1"
    local dir=$results/$name/$((SEED + $2))
    mkdir -p "$dir"
    build_command "$2"
    local started_us=${EPOCHREALTIME/[.,]/}

    # Runs in real time must not wait for the processor. The others do not notice.
    if [ "$2" -lt "$SEEDS" ] && [ "$REAL_SEEDS" -gt 0 ]; then niceness=15; fi
    { time with_cluster "$dir/cluster" nice -n "$niceness" timeout --foreground --kill-after 10 "$TIMEOUT" \
        "${command[@]}" --store "$dir/store" >"$dir/output" 2>&1 </dev/null; } 2>"$dir/seconds" || code=$?

    verdict=${verdicts[code]-failed}
    # 137: the run has ignored the first signal.
    if ((code == 124 || (code == 137 && SECONDS - started >= TIMEOUT))); then
        verdict='timed out'
        echo "row $row reached the time limit of $TIMEOUT s; on a busy machine, set a higher TIMEOUT"
    fi
    if [ "$verdict" = "$expected" ] && ! has_cause; then verdict+=" for another cause"; fi
    echo "$verdict" >"$dir/verdict"
    if [ "$verdict" = "$expected" ]; then
        rm -rf "$dir/store" "$dir/cluster"
    else
        printf 'expected %s, but %s: %s\n %s\n' "$expected" "$verdict" "$dir/output" "$(printf ' %q' "${command[@]}")"
        [ "$way" != cluster ] || echo "  on a running cluster, whose files are in $dir/cluster"
    fi

    if ((($2 < SEEDS ? $2 : $2 - SEEDS) < INTERRUPTS)); then
        RANDOM=$((SEED + 1000 * $1 + $2))
        run_interrupted "$niceness" $((100 + (${EPOCHREALTIME/[.,]/} - started_us) * RANDOM / 32768000))
    fi
}

run_interrupted() { # run_interrupted NICENESS MILLISECONDS: repeats the selected run, and writes the file interrupted
    local code=0 result=right store=$dir/interrupted-store
    with_cluster "$store/cluster" \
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

run_all() { # run_all FIRST END JOBS: the runs of all cells with the numbers from FIRST to before END
    local number cell
    # Commands in the background would ignore Ctrl-C.
    trap 'exit 130' INT
    for ((number = $1; number < $2; number++)); do
        for cell in "${!cells[@]}"; do
            read_cell "$cell"
            has_run "$number" || continue
            while [ "$(jobs -pr | wc -l)" -ge "$3" ]; do wait -n || true; done
            run "$cell" "$number" &
        done
        echo "seed $((SEED + number)): all cells started, after $SECONDS s" >&2
    done
    wait
}
