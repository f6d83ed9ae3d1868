# shellcheck shell=bash disable=SC2154 # The parts of calibrate.sh share their variables.
# Prints the outcomes of the runs, and decides whether the checker is calibrated.

vacuous_percent_max=5
found_percent_min=80

correct_runs=0 accused=0 vacuous=0 passed=0 errors=0
# Sets of row numbers. A broken row is missed if any of its cells is.
broken_rows=() missed_rows=()

report() { # exits with 1 unless the checker is calibrated
    local cell interrupted wrong
    echo
    print_line row way form system switches expected deterministic 'real time' 'CPU s'
    for cell in "${!cells[@]}"; do report_cell "$cell"; done
    [ ${#exempt_reasons[@]} = 0 ] || printf '%s\n' "${exempt_reasons[@]}" | sort | uniq -c

    echo
    echo "runs of correct systems: $correct_runs; accused: $accused; vacuous: $vacuous"
    echo "broken systems: ${#broken_rows[@]}; found: $((${#broken_rows[@]} - ${#missed_rows[@]}))"
    echo "runs in which a broken system passed: $passed"
    echo "runs without a verdict, or valid without the expected evidence: $errors"
    read -r interrupted wrong < <(find "$results" -maxdepth 3 -name interrupted -exec cat {} + |
        awk '$0 != "right" { wrong++ } END { print NR, wrong + 0 }')
    echo "interrupted runs: $interrupted; wrong: $wrong"
    errors=$((errors + wrong))

    if ((accused > 0 || 100 * vacuous > vacuous_percent_max * correct_runs || ${#missed_rows[@]} > 0 || errors > 0)); then
        echo "not calibrated, after $SECONDS s"
        exit 1
    fi
    echo "calibrated, in $SECONDS s"
}

report_cell() { # report_cell CELL: prints its line, and adds it to the totals
    local number verdict deterministic=() real_time=() agreed=0 seconds
    read_cell "$1"
    for ((number = 0; number < runs_per_cell; number++)); do
        has_run "$number" || continue
        verdict=$(<"$results/$name/$((SEED + number))/verdict")
        if ((number < SEEDS)); then deterministic+=("$verdict"); else real_time+=("$verdict"); fi
        case $form:$verdict in
        *:"$expected") agreed=$((agreed + 1)) ;;
        *:failed | *:'timed out' | *:unknown | correct:valid*) errors=$((errors + 1)) ;;
        correct:invalid | correct:crashed) accused=$((accused + 1)) ;;
        correct:vacuous*) vacuous=$((vacuous + 1)) ;;
        broken:valid) passed=$((passed + 1)) ;;
        esac
    done

    local runs=$((${#deterministic[@]} + ${#real_time[@]}))
    if [ "$form" = correct ]; then
        correct_runs=$((correct_runs + runs))
    else
        broken_rows[row]=1
        if ((100 * agreed < found_percent_min * runs)); then missed_rows[row]=1; fi
    fi

    seconds=$(awk '{ sum += $1 + $2 } END { printf "%.1f", sum / NR }' "$results/$name"/*/seconds)
    print_line "$row" "$way" "$form" "$system" "$switches" "$expected" \
        "$(tally "${deterministic[@]}")" "$(tally "${real_time[@]}")" "$seconds"
}

tally() { # tally VERDICT...: prints, for example, "1 vacuous, 19 valid"
    [ $# -gt 0 ] || return 0
    printf '%s\n' "$@" | sort | uniq -c | sed 's/^ *//' | paste -sd, | sed 's/,/, /g'
}

print_line() { printf '%3s  %-8s  %-7s  %-14s  %-28s  %-8s  %-22s  %-12s  %5s\n' "$@"; }
