# shellcheck shell=bash
# The queue of slow.sh, and the tests with #[ignore = "slow"] in it. Each test is a step in a process of its own, so that it has
# a time limit and a processor time, and so that no core waits for the last test of a program.

: "${logs:?source steps.sh first}"
test_limit_s=1800

# Most jobs wait for real nodes, so twice as many run at a time as there are cores.
jobs_max=$((2 * $(nproc)))

# The tests that take longest, as an extended regular expression.
longest_tests='^manual |calibration::|every_kind_of_fault_repeats|each_shipped_schedule|schedule_of_all_kinds'

enqueue() { # enqueue COMMAND...: starts the command in the background as soon as a job is free
    while [ "$(jobs -pr | wc -l)" -ge "$jobs_max" ]; do wait -n || true; done
    # Commands in the background would ignore SIGINT, which some tests send to their programs.
    trap 'exit 130' INT
    echo >>"$logs/started"
    (
        trap - INT
        "$@"
        echo >>"$logs/ended"
    ) &
}

await_queue() {
    wait
    # A step that was killed is neither proved nor failed.
    cmp -s "$logs/started" "$logs/ended" || echo "each job of the queue ran to its end" >>"$logs/failed"
}

build_test_programs() { # prints the directory and the path of each test program
    gate_cargo build --bins --examples --tests --message-format json-render-diagnostics >"$logs/built"
    grep -F '"test":true},"features"' "$logs/built" |
        sed -nE 's|.*"manifest_path":"([^"]*)/Cargo.toml".*"executable":"([^"]*)".*|\1\t\2|p' | sort
}

areas_of_tests() { # areas_of_tests DIRECTORY PROGRAM: prints the areas that this test program tests
    local crate
    crate=$(realpath --relative-to . "$1")
    if [[ ${2##*/} == manual-* ]]; then echo checker,models,docs; else echo "${crate%%/*}"; fi
}

list_slow_tests() { # list_slow_tests PATTERN: writes the label, directory, program and name of each matching test
    local dir program file areas name label
    build_test_programs >"$logs/programs"
    while IFS=$'\t' read -r dir program; do
        areas=$(areas_of_tests "$dir" "$program")
        if ! is_affected "$areas"; then
            skip "slow tests in $areas/ (not affected)"
            continue
        fi
        file=${program##*/}
        "$program" --list --ignored | sed -n 's/: test$//p' | while read -r name; do
            label="${file%-*} $name"
            if [[ $label =~ $1 ]]; then printf '%s\t%s\t%s\t%s\n' "$label" "$dir" "$program" "$name"; fi
        done
    done <"$logs/programs" >"$logs/tests"
}

run_slow_test() { # run_slow_test DIRECTORY PROGRAM NAME
    local code=0
    env -C "$1" timeout --foreground "$test_limit_s" "$2" --ignored --exact "$3" --nocapture </dev/null || code=$?
    [ "$code" -ne 124 ] || echo "the test reached its time limit of $test_limit_s s; it hangs, or the machine is overloaded"
    return "$code"
}

enqueue_slow_tests() {
    local label dir program name
    while IFS=$'\t' read -r -u 3 label dir program name; do
        enqueue step "test $label" run_slow_test "$dir" "$program" "$name" 3<&-
    done 3< <(grep -E "$longest_tests" "$logs/tests" || true; grep -vE "$longest_tests" "$logs/tests" || true)
}

print_costliest_tests() { # prints the twenty passed tests with the most processor time, and the sum of all
    sort -rn "$logs/costs" | awk -F '\t' 'sub(/^test /, "", $2) {
            if (++count == 1) print "\nthe costliest tests:"
            if (count <= 20) printf "%8.1f CPU s  %s\n", $1 / 1000, $2
            sum_ms += $1
        }
        END { if (count) printf "%8.1f CPU s  the sum of all passed slow tests (%d)\n", sum_ms / 1000, count }'
}

print_costliest_steps() { # prints the processor time of each passed step that is not a test, and the sum with the tests
    sort -rn "$logs/costs" | awk -F '\t' 'BEGIN { print "\nthe other steps:" }
        $2 !~ /^test / { printf "%8.1f CPU s  %s\n", $1 / 1000, $2 }
        { sum_ms += $1 }
        END { printf "%8.1f CPU s  the sum of all passed steps and tests\n", sum_ms / 1000 }'
}
