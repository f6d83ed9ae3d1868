# shellcheck shell=bash
# What check.sh and slow.sh share: steps that are listed as proved, skipped or failed, and the one build.

CARGO_TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-target}")
export CARGO_TERM_COLOR=never CARGO_TARGET_DIR
# The script that sources this file sets profile.
# shellcheck disable=SC2154
programs=$CARGO_TARGET_DIR/${profile/dev/debug}

git rev-parse --verify --quiet HEAD >/dev/null || {
    echo "${0##*/}: git cannot list the files of $PWD; install git, and run this in a clone" >&2
    exit 254
}
# With these, tests would rewrite what they expect, or check only one page of the manual.
unset REWRITE PAGE
[[ ${SEED-1} =~ ^[0-9]{1,18}$ ]] || {
    echo "${0##*/}: SEED is '$SEED'; expected a number of up to 18 digits" >&2
    exit 254
}
[ -z "${SEED-}" ] || echo "SEED=$SEED"
# Otherwise, a test or a page of the manual that omits --seed would draw one.
export CHECKER_SEED=${SEED-1}
# Each gate has its own directory, so that another one cannot erase its failures.
mkdir -p "$CARGO_TARGET_DIR/gate"
logs=$(mktemp -d "$CARGO_TARGET_DIR/gate/XXXXXX")
touch "$logs/proved" "$logs/skipped"

# Incremental builds take longer from a cold start, and their programs are slower.
[ -n "$(ls -A "$programs/incremental" 2>/dev/null)" ] || export CARGO_INCREMENTAL=0

# --- Steps ---------------------------------------------------------------------------------------

step() { # step TEXT COMMAND...: runs the command, and prints its output if it fails. After a failure,
    # no lane starts another step
    local text=$1 started=$SECONDS log code
    shift
    [ ! -e "$logs/failed" ] || return 0
    log=$(mktemp "$logs/step-XXXXXX")
    # In a condition, bash would ignore the failures inside a function.
    set +e
    (set -e && "$@") >"$log" 2>&1
    code=$?
    set -e
    if [ "$code" -eq 0 ]; then
        printf '%5d s  %s\n' $((SECONDS - started)) "$text" | tee -a "$logs/proved"
        sed -nE 's/.*skipped: /skipped: /p; s/.*left out: needs /skipped: a test that needs /p' \
            "$log" >>"$logs/skipped"
    else
        echo "$text" >>"$logs/failed"
        printf '\n== FAILED: %s\n%s\n\n' "$text" "$(cat "$log")"
    fi
}

optional() { # optional PROGRAM INSTALLATION TEXT COMMAND...: a step that is skipped without PROGRAM
    if command -v "$1" >/dev/null; then step "${@:3}"; else echo "skipped: $3 ($2)" >>"$logs/skipped"; fi
}

finish() {
    [ ! -s "$logs/skipped" ] || printf '\n%s\n' "$(sort -u "$logs/skipped")"
    if [ -e "$logs/failed" ]; then
        sed "s/^/${0##*/}: not proved: /" "$logs/failed" >&2
        exit 1
    fi
    printf '\nproved all %d in %d s\n' "$(wc -l <"$logs/proved")" "$SECONDS"
    rm -rf "$logs"
}

# --- Tests ---------------------------------------------------------------------------------------

# The test programs that start real nodes, and mostly wait for them.
waiting='^(runs|cluster|manual|kv|server|etcd)-'

build() { # build [VARIABLE=VALUE...]: builds everything, and lists the directory and the path of each test program
    env "$@" cargo test --quiet --locked --workspace --profile "$profile" --no-run --all-targets \
        --message-format json-render-diagnostics >"$logs/built"
    grep '"test":true},"features"' "$logs/built" | grep -vE '"kind":\["bench"' |
        sed -nE 's|.*"manifest_path":"([^"]*)/Cargo.toml".*"executable":"([^"]*)".*|\1\t\2|p' |
        sort >"$logs/tests"
    # The command above builds examples only as tests.
    env "$@" cargo build --quiet --locked --workspace --profile "$profile" \
        --example maelstrom-node --example reference-store --example raft-store
    [ -s "$logs/tests" ]
}

tests() { # tests KIND THREADS SPEED: runs the test programs that are waiting, or computing. SPEED: fast or
    # slow. The slow tests are those in slow-tests.txt
    local dir program name kind listed filters
    while IFS=$'\t' read -r -u 3 dir program; do
        name=${program##*/} kind=computing filters=()
        [[ ! $name =~ $waiting ]] || kind=waiting
        [ "$kind" = "$1" ] || continue
        while read -r listed; do
            if [ "$3" = fast ]; then filters+=(--skip "$listed"); else filters+=("$listed"); fi
        done < <(sed -n "s/^${name%-*} //p" scripts/gate/slow-tests.txt)
        [[ $3 = fast || ${#filters[@]} -gt 0 ]] || continue
        step "the $3 tests ${name%-*} of ${dir#"$PWD"/} pass" \
            env -C "$dir" "$program" --quiet --show-output --test-threads "$2" "${filters[@]}"
    done 3<"$logs/tests"
}

simulate() { # debug builds check every invariant after every step
    "$programs/models" simulate ${SEED:+--seed "$SEED"} "$@"
}

simulate_twice() { # simulate_twice SEEDS AGAIN: another process takes the same steps for the first seeds
    simulate --seeds "$1" --hashes >"$logs/simulated" || { cat "$logs/simulated" && false; }
    simulate --seeds "$2" --hashes | grep -E '^[0-9]+ [0-9a-f]{16}$' >"$logs/again"
    [ "$(grep -cxFf "$logs/again" "$logs/simulated")" -eq "$2" ]
}

side_by_side() { # side_by_side WAITING COMPUTING: after the build, runs the two functions at once
    [ ! -e "$logs/failed" ] || finish
    # Commands in the background would ignore SIGINT, which some tests send to their programs.
    trap 'exit 130' INT
    (
        trap - INT
        # Real nodes must not wait for this lane. Without renice, they only take longer.
        renice -n 10 -p "$BASHPID" >/dev/null || true
        "$2"
    ) &
    local other=$!
    "$1"
    wait "$other" || echo "a lane ended early" >>"$logs/failed"
}
