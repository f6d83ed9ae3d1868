# shellcheck shell=bash
# What check.sh and slow.sh share: steps that are listed as proved, skipped or failed, and the gate's build.

CARGO_TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-target}")
export CARGO_TERM_COLOR=never CARGO_TARGET_DIR

git rev-parse --verify --quiet HEAD >/dev/null || {
    echo "${0##*/}: git cannot list the files of $PWD; install git, and run this in a clone" >&2
    exit 254
}
# With these, tests would rewrite what they expect, or check only one page of the manual.
unset REWRITE PAGE PYTHONUNBUFFERED
[[ ${SEED-1} =~ ^[0-9]{1,18}$ ]] || {
    echo "${0##*/}: SEED is '$SEED'; expected a number of up to 18 digits" >&2
    exit 254
}
[[ -z ${ALLOWED_SKIPS-} || -f $ALLOWED_SKIPS && -r $ALLOWED_SKIPS ]] || {
    echo "${0##*/}: ALLOWED_SKIPS is '$ALLOWED_SKIPS'; expected a readable file, such as .ci/allowed-skips.txt" >&2
    exit 254
}
[ -z "${SEED-}" ] || echo "SEED=$SEED"
# Otherwise, a script that omits --seed would draw one.
export CHECKER_SEED=${SEED-1}
# Each gate has its own directory, so that another one cannot erase its failures.
mkdir -p "$CARGO_TARGET_DIR/gate"
logs=$(mktemp -d "$CARGO_TARGET_DIR/gate/XXXXXX")
touch "$logs/proved" "$logs/skipped" "$logs/costs"

# Incremental builds take longer from a cold start, and their programs are slower.
[ -n "$(ls -A "$CARGO_TARGET_DIR/debug/incremental" 2>/dev/null)" ] || export CARGO_INCREMENTAL=0

# --- Steps ---------------------------------------------------------------------------------------

report_progress() { # report_progress TEXT LOG: prints a line every 30 s, until its input ends
    local seconds=0
    until read -r -t 30 || [ $? -le 128 ]; do
        seconds=$((seconds + 30))
        printf '%5d s so far       %s  %s\n' "$seconds" "$1" "$(tail -n 1 "$2" | tr -cd '[:print:]' | tr -s ' ' | cut -c -60)"
    done
}

failures_first() { # failures_first LOG: prints the log, with failed tests first and without the output of passed ones
    awk '/^(successes|failures):$/ { section = $0 }
        /^test result: / { section = "" }
        section == "failures:" { print }
        section == "" { rest[++count] = $0 }
        END { for (line = 1; line <= count; line++) print rest[line] }' "$1"
}

step() { # step TEXT COMMAND...: runs the command, and prints its real and processor time, or its output if it fails
    local text=$1 log code progress real user system cpu_ms TIMEFORMAT='%0R %3U %3S'
    shift
    log=$(mktemp "$logs/step-XXXXXX")
    exec {progress}> >(report_progress "$text" "$log")
    # In a condition, bash would ignore the failures inside a function.
    set +e
    { time { (set -e && "$@") >"$log" 2>&1 {progress}>&-; }; } 2>"$log.time"
    code=$?
    set -e
    exec {progress}>&-

    if [ "$code" -eq 0 ]; then
        read -r real user system < <(tail -n 1 "$log.time")
        # The locale chooses the decimal separator.
        cpu_ms=$((10#${user/[.,]/} + 10#${system/[.,]/}))
        printf '%d\t%s\n' "$cpu_ms" "$text" >>"$logs/costs"
        printf '%5d s %5d CPU s  %s\n' "$real" $((cpu_ms / 1000)) "$text" | tee -a "$logs/proved"
        sed -nE 's/.*skipped: /skipped: /p; s/.*left out: needs /skipped: a test that needs /p' \
            "$log" >>"$logs/skipped"
    else
        echo "$text" >>"$logs/failed"
        printf '\n== FAILED: %s\n%s\n\n' "$text" "$(failures_first "$log")"
        printf '\n== The end of the output of: %s\n%s\n' "$text" "$(tail -n 20 "$log" | cut -c -400)" >>"$logs/endings"
    fi
}

skip() { # skip TEXT...: lists a check that did not run
    echo "skipped: $*" >>"$logs/skipped"
}

optional() { # optional PROGRAM INSTALLATION TEXT COMMAND...: a step that is skipped without PROGRAM
    if command -v "$1" >/dev/null; then step "${@:3}"; else skip "$3 ($2)"; fi
}

fail_unexpected_skips() { # lists each skip as failed, unless it is a line of the file ALLOWED_SKIPS
    local text
    sed 's/^skipped: //' "$logs/skipped" | sort -u | while IFS= read -r text; do
        grep -qxF -- "$text" "$ALLOWED_SKIPS" ||
            echo "$text; it was skipped, and $ALLOWED_SKIPS does not list it" >>"$logs/failed"
    done
}

finish() {
    [ -z "${ALLOWED_SKIPS-}" ] || fail_unexpected_skips
    [ ! -s "$logs/skipped" ] || printf '\n%s\n' "$(sort -u "$logs/skipped")"
    if [ -e "$logs/failed" ]; then
        # A long log may be cut to its end.
        [ ! -e "$logs/endings" ] || cat "$logs/endings"
        sed "s/^/${0##*/}: not proved: /" "$logs/failed" >&2
        exit 1
    fi
    printf '\nproved all %d in %d s\n' "$(wc -l <"$logs/proved")" "$SECONDS"
    awk '/^test result: ok\. / { passed += $4 } END { if (passed) print passed " tests passed" }' "$logs"/step-*
    rm -rf "$logs"
}

finish_if_failed() {
    [ ! -e "$logs/failed" ] || finish
}

# --- The gate's build ----------------------------------------------------------------------------

has_component() { # has_component fmt|clippy
    cargo "$1" --version >/dev/null 2>&1
}

gate_profile=dev

gate_cargo() { # gate_cargo COMMAND ARGUMENT...: runs cargo on the workspace, with clippy as its compiler if possible
    local variables=()
    if has_component clippy; then
        variables=(RUSTC_WORKSPACE_WRAPPER="$PWD/scripts/gate/compiler.sh" CLIPPY_ARGS=-Dwarnings)
    fi
    env "${variables[@]}" cargo "$1" --locked --workspace --profile "$gate_profile" "${@:2}"
}

cargo_in_scripts() { # cargo_in_scripts COMMAND ARGUMENT...: runs cargo on each crate in scripts/, outside the workspace
    local manifest
    git ls-files --cached --others --exclude-standard 'scripts/*/Cargo.toml' | while IFS= read -r manifest; do
        cargo "$1" --manifest-path "$manifest" "${@:2}" </dev/null || exit
    done
}
