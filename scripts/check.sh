#!/usr/bin/env bash
# The gate, the same locally and in CI. Lists what it proved and what it skipped.
#   check.sh              format, linters, and the tests of `cargo test --workspace`
#   check.sh --quick      format, linters, and the tests of the crates that differ from HEAD
#   check.sh --optimised  the whole gate on the build of slow.sh, so that both together build each crate once
# All seeds are fixed; SEED=$RANDOM check.sh runs the random tests with a fresh one.
# Needs git and cargo. A linter that is not installed is listed as skipped.
# With ALLOWED_SKIPS=FILE, as in CI, a skip fails unless that file lists it.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
[[ $# -eq 0 || $* == --quick || $* == --optimised ]] || {
    echo "check.sh: unexpected '$*'; usage: check.sh [--quick | --optimised]" >&2
    exit 254
}
cd "$(dirname "$0")/.."

# shellcheck source=scripts/gate/steps.sh
source scripts/gate/steps.sh

# --- Linters -------------------------------------------------------------------------------------

# Files of release 0.1, which get no pass of linting.
older='^scripts/(bench|chaos|cluster|corpus|demo|models|mutants|nodes)\.sh$'
older+='|^checker/src/report/page/(buttons|leaders|operations|plots|view)\.js$'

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
    awk '/^```/ { inside = /yaml/; next } inside' docs/tasks/ci.md | actionlint -stdin-filename docs/tasks/ci.md -
}

linters() {
    if has_component fmt; then
        step "formatted" cargo fmt --all --check
        step "the crates in scripts/ are formatted" cargo_in_scripts fmt --check
    else
        skip "the format of Rust files (rustup component add rustfmt)"
    fi
    has_component clippy || skip "clippy (rustup component add clippy)"
    optional shellcheck 'apt-get install shellcheck' "no shellcheck warning in new shell files" \
        lint sh '(ba|da)?sh' "$older" shellcheck --external-sources
    optional ruff 'pip install ruff' "no ruff warning in new Python files" \
        lint py 'python3?' "$older" ruff check --no-cache
    optional mypy 'pip install mypy' "new Python sources have correct types" \
        lint py 'python3?' "$older|/tests/" mypy --strict --ignore-missing-imports \
        --scripts-are-modules --cache-dir "$CARGO_TARGET_DIR/mypy"
    optional oxlint 'npm install --global oxlint' "no oxlint warning in new JavaScript files" \
        lint js node "$older|/vendor/" oxlint --config .config/oxlint.jsonc --deny-warnings
    optional actionlint 'conda install -c conda-forge actionlint' \
        "the workflow in docs/tasks/ci.md passes actionlint" workflow
    finish_if_failed
}

# --- The quick gate ------------------------------------------------------------------------------

changed_crates() { # prints the name of each crate with a file that differs from HEAD
    local file
    {
        git diff -z --name-only --no-renames HEAD && git ls-files -z --others --exclude-standard
    } | while IFS= read -r -d '' file; do
        [[ $file != scripts/* ]] || continue
        # The tests of the checker check the links of the manual.
        [[ $file != docs/* && $file != README.md ]] || file=checker/Cargo.toml
        while file=$(dirname "$file") && [ "$file" != . ]; do
            [ ! -f "$file/Cargo.toml" ] || break
        done
        sed -n '/^\[package\]/,/^$/ s/^name = "\(.*\)"/\1/p' "$file/Cargo.toml"
    done | sort -u
}

if [[ $* == --quick ]]; then
    linters
    if has_component clippy; then
        step "no clippy warning, benches and tests included" \
            cargo clippy --quiet --locked --workspace --all-targets -- -D warnings
        finish_if_failed
    fi
    crates=$(changed_crates)
    for crate in $crates; do
        # Their tests run the programs of other crates, which `-p` does not build.
        [[ $crate != checker && $crate != quorate-etcd ]] ||
            step "all programs build" cargo build --quiet --workspace --bins
        step "the tests of $crate pass" cargo test --quiet -p "$crate" -- --show-output
    done
    skip "crates that equal HEAD (check.sh)"
    skip "the slow checks (scripts/slow.sh)"
    finish
    exit
fi

# --- The whole gate ------------------------------------------------------------------------------

run_tests() { # Many tests wait for real nodes, so there are more threads than cores.
    gate_cargo test --no-fail-fast -- --quiet --show-output --test-threads $((2 * $(nproc)))
}

[[ $* != --optimised ]] || gate_profile=slow
linters
built="all programs, tests and benches build"
if has_component clippy; then built+=", without a clippy warning"; fi
step "$built" gate_cargo build --bins --examples --tests --bench '*'
finish_if_failed
step "the tests of cargo test --workspace pass" run_tests
skip "the slow checks (scripts/slow.sh)"
finish
