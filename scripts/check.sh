#!/usr/bin/env bash
# The gate, the same locally and in CI. Lists what it proved, and stops at the first failure.
#   check.sh          everything: about ten minutes on two cores from a clean clone
#   check.sh --quick  format, clippy, the protocol core and all scenarios: under a minute with warm caches
# Needs git and cargo, with rustfmt and clippy (rustup component add rustfmt clippy).
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
[[ $# -eq 0 || $* == --quick ]] || {
    echo "check.sh: unexpected '$*'; usage: check.sh [--quick]" >&2
    exit 254
}
cd "$(dirname "$0")/.."

export CARGO_TERM_COLOR=never
export CARGO_TARGET_DIR="${CARGO_TARGET_DIR:-$PWD/target}"
proved=()

step() { # step TEXT COMMAND...: runs the command, and adds TEXT to the list of what was proved
    local text=$1 started=$SECONDS
    shift
    printf '\n== %s\n' "$text"
    "$@"
    proved+=("$(printf '%5d s  %s' $((SECONDS - started)) "$text")")
}

for tool in fmt clippy; do
    cargo "$tool" --version >/dev/null 2>&1 || {
        echo "check.sh: cargo $tool is missing; install it: rustup component add rustfmt clippy" >&2
        exit 254
    }
done

simulate() { # debug builds check every invariant after every step
    "$CARGO_TARGET_DIR/debug/models" simulate "$@"
}

same_hashes() { # same_hashes SEEDS: two processes take the same steps for the same seeds
    local first second
    first=$(simulate --seeds "$1" --hashes | grep -E '^[0-9]+ [0-9a-f]{16}$')
    second=$(simulate --seeds "$1" --hashes | grep -E '^[0-9]+ [0-9a-f]{16}$')
    [[ $first == "$second" && $(wc -l <<<"$first") -eq $1 ]]
}

real_run() { # runs three real nodes under faults, and checks the results of their clients
    local store code=0
    store=$(mktemp -d)
    "$CARGO_TARGET_DIR/debug/checker" run --time-limit 10 --nemesis-interval 3 --seed 1 \
        --store "$store" || code=$?
    if [ "$code" -eq 0 ]; then
        rm -rf "$store"
    else
        echo "check.sh: the history and logs of that run are in $store" >&2
    fi
    return "$code"
}

check_shell_files() { # runs shellcheck on all shell files, tracked or new, except the older scripts
    local older='^scripts/(bench|chaos|check|cluster|corpus|demo|models|mutants|nodes|systems)\.sh$'
    local shebang='^#!.*[/ ](ba|da)?sh( |$)' file first files=()
    while IFS= read -r -d '' file; do
        [[ -f $file && ! $file =~ $older ]] || continue
        IFS= read -r -n 80 first <"$file" || true
        [[ $file != *.sh && ! $first =~ $shebang ]] || files+=("$file")
    done < <(git ls-files -z --cached --others --exclude-standard)
    shellcheck --external-sources -- "${files[@]}"
}

step "formatted" cargo fmt --all --check
if command -v shellcheck >/dev/null; then
    step "no shellcheck warning in new shell files" check_shell_files
else
    proved+=("$(printf '%5s    %s' - 'skipped: shell files (apt-get install shellcheck)')")
fi
step "no clippy warning, benches and tests included" \
    cargo clippy --quiet --workspace --all-targets -- -D warnings
if [[ $* == --quick ]]; then
    step "the protocol core and all scenarios" cargo test --quiet -p quorate-core
    printf '\nproved:\n'
    printf '%s\n' "${proved[@]}"
    exit
fi
step "documentation builds without a warning" \
    env RUSTDOCFLAGS="-D warnings" cargo doc --quiet --workspace --no-deps --document-private-items
step "all crates can be packaged" \
    cargo package --quiet --offline --workspace --no-verify --allow-dirty
if cargo deny --version >/dev/null 2>&1; then
    step "licences, sources and versions of dependencies are as in deny.toml" \
        cargo deny --log-level error check licenses bans sources
else
    # Optional, because it takes minutes to build.
    proved+=("$(printf '%5s    %s' - 'skipped: licences (cargo install --locked cargo-deny)')")
fi
step "all tests pass, and every interleaving of the models is correct within their small bounds" \
    cargo test --quiet --workspace
if ! "$CARGO_TARGET_DIR/debug/checker" doctor >/dev/null; then
    # Some containers refuse namespaces.
    proved+=("$(printf '%5s    %s' - 'skipped: systems in a sandbox (checker doctor names the remedy)')")
fi
step "the scenarios detect three planted bugs" scripts/mutants.sh --canary
step "a real cluster is linearizable while nodes are killed" real_run
step "10000 simulated clusters keep every invariant, and recover from their faults" simulate --seeds 10000
step "1000 simulated clusters take the same steps again" same_hashes 1000
for scenario in quorum-loss constrained chained; do
    step "recovery from $scenario, 100 of 100" simulate --scenario "$scenario" --seeds 100
done

printf '\nproved:\n'
printf '%s\n' "${proved[@]}"
