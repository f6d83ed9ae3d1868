#!/usr/bin/env bash
# The gate, the same locally and in CI. Lists what it proved and what it skipped.
#   check.sh          everything
#   check.sh --quick  format, linters, and the tests of the crates that differ from HEAD
# Needs git and cargo, with rustfmt and clippy (rustup component add rustfmt clippy).
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
[[ $# -eq 0 || $* == --quick ]] || {
    echo "check.sh: unexpected '$*'; usage: check.sh [--quick]" >&2
    exit 254
}
cd "$(dirname "$0")/.."

CARGO_TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-target}")
export CARGO_TERM_COLOR=never CARGO_TARGET_DIR
programs=$CARGO_TARGET_DIR/debug

for tool in fmt clippy; do
    cargo "$tool" --version >/dev/null 2>&1 || {
        echo "check.sh: cargo $tool is missing; install it: rustup component add rustfmt clippy" >&2
        exit 254
    }
done
git rev-parse --verify --quiet HEAD >/dev/null || {
    echo "check.sh: git cannot list the files of $PWD; install git, and run this in a clone" >&2
    exit 254
}
# With these, tests would rewrite what they expect, or check only one page of the manual.
unset REWRITE PAGE
# Each gate has its own directory, so that another one cannot erase its failures.
mkdir -p "$CARGO_TARGET_DIR/gate"
logs=$(mktemp -d "$CARGO_TARGET_DIR/gate/XXXXXX")
touch "$logs/proved" "$logs/skipped"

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
        sed 's/^/check.sh: not proved: /' "$logs/failed" >&2
        exit 1
    fi
    printf '\nproved all %d in %d s\n' "$(wc -l <"$logs/proved")" "$SECONDS"
    rm -rf "$logs"
}

# --- Linters -------------------------------------------------------------------------------------

# Files of the release e7f1d74, which get no pass of linting.
older='^scripts/(bench|chaos|cluster|corpus|demo|models|mutants|nodes)\.sh$'

# Outside the workspace, with dependencies that the gate does not download.
generator=scripts/bench/etcd-load/Cargo.toml

lint() { # lint SUFFIX INTERPRETER EXCLUDED COMMAND...: runs the command on all new files of a language
    local suffix=$1 shebang="^#!.*[/ ]$2( |\$)" excluded=$3 file first files=()
    while IFS= read -r -d '' file; do
        [[ -f $file && ! $file =~ $excluded ]] || continue
        IFS= read -r -n 80 first <"$file" || true
        [[ $file != *."$suffix" && ! $first =~ $shebang ]] || files+=("$file")
    done < <(git ls-files -z --cached --others --exclude-standard)
    "${@:4}" -- "${files[@]}"
}

workflow() { # checks the workflow that the manual shows
    awk '/^```/ { inside = /yaml/; next } inside' docs/ci.md | actionlint -stdin-filename docs/ci.md -
}

linters() {
    step "formatted" cargo fmt --all --check
    step "the load generator for etcd is formatted" cargo fmt --check --manifest-path "$generator"
    echo "skipped: clippy and tests of the load generator for etcd" \
        "(cargo clippy and cargo test with --manifest-path $generator)" >>"$logs/skipped"
    optional shellcheck 'apt-get install shellcheck' "no shellcheck warning in new shell files" \
        lint sh '(ba|da)?sh' "$older" shellcheck --external-sources
    optional ruff 'pip install ruff' "no ruff warning in new Python files" \
        lint py 'python3?' "$older" ruff check --no-cache
    optional mypy 'pip install mypy' "new Python sources have correct types" \
        lint py 'python3?' "$older|/tests/" mypy --strict --ignore-missing-imports \
        --scripts-are-modules --cache-dir "$CARGO_TARGET_DIR/mypy"
    optional actionlint 'conda install -c conda-forge actionlint' \
        "the workflow in docs/ci.md passes actionlint" workflow
}

clippy() {
    step "no clippy warning, benches and tests included" \
        cargo clippy --quiet --locked --workspace --all-targets -- -D warnings
    # In the workspace, other crates turn its features on.
    step "no clippy warning in quorate-consistency without features" \
        cargo clippy --quiet --locked -p quorate-consistency --lib -- -D warnings
}

# --- The quick gate ------------------------------------------------------------------------------

changed_crates() { # prints the name of each crate with a file that differs from HEAD
    local file
    {
        git diff -z --name-only --no-renames HEAD && git ls-files -z --others --exclude-standard
    } | while IFS= read -r -d '' file; do
        [[ $file != "${generator%/*}"/* ]] || continue
        # The tests of the checker run the manual.
        [[ $file != docs/* && $file != README.md ]] || file=checker/Cargo.toml
        while file=$(dirname "$file") && [ "$file" != . ]; do
            [ ! -f "$file/Cargo.toml" ] || break
        done
        sed -n '/^\[package\]/,/^$/ s/^name = "\(.*\)"/\1/p' "$file/Cargo.toml"
    done | sort -u
}

if [[ $* == --quick ]]; then
    linters
    clippy
    crates=$(changed_crates)
    for crate in $crates; do
        # Their tests run the programs of other crates, which `-p` does not build.
        [[ $crate != checker && $crate != quorate-etcd ]] ||
            step "all programs build" cargo build --quiet --workspace --bins
        step "the tests of $crate pass" cargo test --quiet -p "$crate" -- --show-output
    done
    echo "skipped: crates that equal HEAD, the simulator and planted bugs (check.sh)" >>"$logs/skipped"
    finish
    exit
fi

# --- The whole gate ------------------------------------------------------------------------------

# The test programs that start real nodes, and mostly wait for them.
waiting='^(runs|cluster|manual|kv|server|etcd)-'

build() { # builds all programs and tests, and lists the directory and the path of each test program
    cargo test --quiet --locked --workspace --no-run --message-format json-render-diagnostics >"$logs/built"
    grep '"test":true},"features"' "$logs/built" |
        sed -nE 's|.*"manifest_path":"([^"]*)/Cargo.toml".*"executable":"([^"]*)".*|\1\t\2|p' |
        sort >"$logs/tests"
    [ -s "$logs/tests" ]
}

tests() { # tests KIND THREADS: runs the test programs that are waiting, or computing
    local dir program name kind
    while IFS=$'\t' read -r -u 3 dir program; do
        name=${program##*/} kind=computing
        [[ ! $name =~ $waiting ]] || kind=waiting
        [ "$kind" != "$1" ] || step "the tests ${name%-*} of ${dir#"$PWD"/} pass" \
            env -C "$dir" "$program" --quiet --show-output --test-threads "$2"
    done 3<"$logs/tests"
}

simulate() { # debug builds check every invariant after every step
    "$programs/models" simulate "$@"
}

simulate_all() {
    simulate --seeds 10000 --hashes >"$logs/simulated" || { cat "$logs/simulated" && false; }
}

same_hashes() { # same_hashes SEEDS: another process takes the same steps for the first seeds
    simulate --seeds "$1" --hashes | grep -E '^[0-9]+ [0-9a-f]{16}$' >"$logs/again"
    [ "$(grep -cxFf "$logs/again" "$logs/simulated")" -eq "$1" ]
}

real_run() { # runs three real nodes under faults, and checks the results of their clients
    echo "the history and logs of this run are in $logs/store"
    "$programs/checker" run --time-limit 10 --nemesis-interval 3 --seed 1 --store "$logs/store"
}

waiting_lane() {
    tests waiting $((2 * $(nproc)))
    step "a real cluster is linearizable while nodes are killed" real_run
}

lower_priority() { # real nodes must not wait for this lane. Without renice, they only take longer
    renice -n 19 -p "$BASHPID" >/dev/null || true
}

computing_lane() {
    lower_priority
    clippy
    step "documentation builds without a warning" \
        env RUSTDOCFLAGS="-D warnings" cargo doc --quiet --workspace --no-deps --document-private-items
    step "the examples in the documentation pass" cargo test --quiet --workspace --doc
    step "all crates can be packaged" cargo package --quiet --offline --workspace --no-verify --allow-dirty
    optional cargo-deny 'cargo install --locked cargo-deny' \
        "licences, sources and versions of dependencies are as in deny.toml" \
        cargo deny --log-level error check licenses bans sources
    step "the scenarios detect three planted bugs" scripts/mutants.sh --canary
    tests computing "$(nproc)"
}

simulator_lane() {
    lower_priority
    step "10000 simulated clusters keep every invariant, and recover from their faults" simulate_all
    step "1000 simulated clusters take the same steps again" same_hashes 1000
    for scenario in quorum-loss constrained chained; do
        step "recovery from $scenario, 100 of 100" simulate --scenario "$scenario" --seeds 100
    done
}

# Random tests draw all their cases.
export THOROUGH=1
# Incremental builds take longer from a cold start, and their programs are slower.
[ -d "$programs" ] || export CARGO_INCREMENTAL=0
linters
step "all programs and tests build" build
[ ! -e "$logs/failed" ] || finish
# Some containers refuse namespaces.
"$programs/checker" doctor >/dev/null 2>&1 ||
    echo "skipped: systems in a sandbox (checker doctor names the remedy)" >>"$logs/skipped"
# Commands in the background would ignore SIGINT, which some tests send to their programs.
trap 'exit 130' INT
lanes=()
for lane in computing_lane simulator_lane; do
    (trap - INT && "$lane") &
    lanes+=("$!")
done
waiting_lane
for lane in "${lanes[@]}"; do
    wait "$lane" || echo "a lane of check.sh ended early" >>"$logs/failed"
done
finish
