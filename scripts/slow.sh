#!/usr/bin/env bash
# The checks that are too slow for the gate, check.sh: the tests with #[ignore = "slow"], and long runs of scripts.
# CI runs them after the gate. Lists what it proved, its twenty costliest tests, its costs by part, and what it skipped.
#   slow.sh                     those of CI
#   slow.sh --all               also those that build the project again: four planted bugs, and the installed packages;
#                               and more seeds of the simulator
#   slow.sh --changed [COMMIT]  of all, those that the differences from COMMIT may affect; by default from HEAD
#   slow.sh PATTERN             only the slow tests that match this extended regular expression, such as `runs search::`
# Needs git and cargo; uses clippy, etcd, Redis, PostgreSQL and the other programs of .ci/run if they are installed.
# With ALLOWED_SKIPS=FILE, as in CI, a skip fails unless that file lists it.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
base='' builds_again=''
if [[ ${1-} == --changed && $# -le 2 ]]; then
    base=${2:-HEAD} builds_again=1
    set --
elif [[ $* == --all ]]; then
    builds_again=1
    set --
fi
[[ $# -le 1 && ${1-} != -* ]] || {
    echo "slow.sh: unexpected '$*'; usage: slow.sh [--all | --changed [COMMIT] | PATTERN]" >&2
    exit 254
}
grep -qE -- "${1-}" /dev/null 2>/dev/null || [ $? -eq 1 ] || {
    echo "slow.sh: '$1' is not an extended regular expression; use a part of a test's name, such as search::" >&2
    exit 254
}
cd "$(dirname "$0")/.."
# shellcheck source=scripts/gate/steps.sh
source scripts/gate/steps.sh
# shellcheck source=scripts/gate/changes.sh
source scripts/gate/changes.sh
# shellcheck source=scripts/gate/slow-tests.sh
source scripts/gate/slow-tests.sh

gate_profile=slow
programs=$CARGO_TARGET_DIR/slow
# The random tests of quorate-consistency then run all their cases.
export THOROUGH=1

simulate() { # this build checks every invariant after every step
    "$programs/models" simulate ${SEED:+--seed "$SEED"} "$@"
}

simulate_twice() { # simulate_twice SEEDS AGAIN: another process takes the same steps for the first seeds
    simulate --seeds "$1" --hashes >"$logs/simulated" || { cat "$logs/simulated" && false; }
    simulate --seeds "$2" --hashes | grep -E '^[0-9]+ [0-9a-f]{16}$' >"$logs/again"
    [ "$(grep -cxFf "$logs/again" "$logs/simulated")" -eq "$2" ]
}

require_aligned_features() { # otherwise, `cargo install` would build a library again for another program
    local package twice
    for package in node quorate-etcd checker models; do
        cargo tree --quiet --locked -p "$package" --edges normal --prefix none --format '{p}|{f}|'
    done >"$logs/features"
    twice=$(cut -d '|' -f 1,2 "$logs/features" | sort -u | cut -d '|' -f 1 | uniq -d)
    [ -z "$twice" ] || {
        printf 'align the features of these crates in node/features/Cargo.toml:\n%s\n' "$twice"
        false
    }
}

has_namespaces() {
    unshare --map-root-user --net ip tuntap add mode tun 2>/dev/null && command -v openssl >/dev/null
}

check_store() {
    enqueue optional etcd 'apt-get install etcd-server' "random requests get the same replies as from etcd" \
        env BIN="$programs" SEED="${SEED:-1 2 3 4}" scripts/etcd.sh random rights
    enqueue optional etcdctl 'apt-get install etcd-client etcd-server' "snapshots move keys from etcd and back" \
        env BIN="$programs" scripts/etcd.sh switch
    if ! has_namespaces; then
        skip "the steps of a deployment, and the upgrade (they need iproute2, openssl and user namespaces)"
        return
    fi
    enqueue optional etcd 'apt-get install etcd-server' "quorate-etcd serves no worse than etcd in seeded trouble" \
        scripts/beside-etcd.py "$programs" --jobs 1 --seed 2 25 28
    enqueue step "nodes with little memory and disk survive whatever their quota admits" \
        scripts/large-stores.py "$programs" --jobs 1 --seed 1 4 195 3046904
    enqueue optional etcd 'apt-get install etcd-server' "the comparison with etcd detects a tripled election timeout" \
        scripts/sabotage.sh beside-etcd "$programs"
    enqueue step "the check of large stores detects a quota of 3 MB" scripts/sabotage.sh large-stores "$programs"
    enqueue step "clusters serve through the steps of a deployment" \
        env BIN="$programs" JOBS=2 scripts/deployment.sh 1 2 3 5
    if git cat-file -e '8fe2077^{commit}' 2>/dev/null; then
        enqueue step "clusters of 8fe2077 are upgraded node by node, and return" env BIN="$programs" scripts/releases.sh
    else
        skip "the upgrade from 8fe2077 (git fetch --unshallow)"
    fi
}

check_runs() {
    enqueue step "a real cluster is linearizable while nodes are killed" \
        "$programs/checker" run --time-limit 10 --nemesis-interval 3 --store "$logs/store"
    if has_namespaces; then
        local risks=(checker/tests/risks.sh "$programs")
        enqueue step "a run spares the quota of quorate-etcd" "${risks[@]}" quorate-etcd
        enqueue optional etcd 'apt-get install etcd-server' "a run spares the quota of etcd" "${risks[@]}" etcd
        enqueue optional redis-server 'apt-get install redis-server' "a run spares the memory of Redis" \
            "${risks[@]}" redis
        enqueue optional initdb 'conda install -c conda-forge postgresql' \
            "a run spares the replication of PostgreSQL" "${risks[@]}" postgres
    else
        skip "the risks in running clusters (they need iproute2, openssl and user namespaces)"
    fi
    if command -v parallel rsync sshd ip | wc -l | grep -qx 4 && [ "$(id -u)" = 0 ] && unshare --net --mount true; then
        enqueue step "a search on three hosts survives a lost host and an interrupt" \
            checker/tests/distribute.sh "$programs" 6
    else
        skip "a search on three hosts (needs root; apt-get install parallel rsync openssh-server iproute2)"
    fi
}

check_pages() {
    if command -v chromium >/dev/null && python3 -c 'import playwright' 2>/dev/null; then
        enqueue step "the explorer and the pages work in a browser" python3 checker/tests/pages.py "$programs"
    else
        skip "the pages in a browser (apt-get install chromium; pip install playwright)"
    fi
}

check_crates() {
    if has_component clippy; then
        # In the workspace, other crates turn its features on.
        step "no clippy warning in quorate-consistency without features" \
            cargo clippy --quiet --locked --profile slow -p quorate-consistency --lib -- -D warnings
    else
        skip "clippy (rustup component add clippy)"
    fi
    step "documentation builds without a warning" \
        env RUSTDOCFLAGS="-D warnings" cargo doc --quiet --profile slow --workspace --no-deps --document-private-items
    optional cargo-deny 'cargo install --locked cargo-deny' \
        "licences, sources and versions of dependencies are as in deny.toml" \
        cargo deny --log-level error check licenses bans sources
    step "all programs use the same features of their libraries" require_aligned_features
    step "all crates can be packaged" \
        cargo package --quiet --locked --workspace --no-verify --allow-dirty --target-dir "$logs/packaged"
}

check_scripts() { # The gate does not download the dependencies of these crates.
    local options=(--quiet --locked --target-dir "$CARGO_TARGET_DIR/scripts" --config profile.dev.debug=false)
    if has_component clippy; then
        optional protoc 'apt-get install protobuf-compiler libprotobuf-dev' "no clippy warning in scripts/" \
            cargo_in_scripts clippy "${options[@]}" --all-targets -- -D warnings
    else
        skip "clippy (rustup component add clippy)"
    fi
    step "the tests of the load generator for etcd pass" \
        cargo test "${options[@]}" --manifest-path scripts/bench/etcd-load/Cargo.toml
}

check_histories() {
    step "the quick tests of histories also pass with all their cases" \
        gate_cargo test --quiet --test consistency
}

check_simulations() {
    [ -z "$builds_again" ] || step "the scenarios and the models detect four planted bugs" scripts/mutants.sh --canary
    local seeds=300
    [ -z "$builds_again" ] || seeds=1000
    step "$seeds simulated clusters keep every invariant, and a tenth take the same steps again" \
        simulate_twice "$seeds" $((seeds / 10))
    for scenario in quorum-loss constrained chained; do
        step "recovery from $scenario, 100 of 100" simulate --scenario "$scenario" --seeds 100
    done
}

check_packages() {
    step "the programs from the packages work" \
        env FROM=packages scripts/install.sh --profile slow
}

check_mutants() {
    local patch
    for patch in scripts/mutants/*.patch; do
        git apply --check "$patch" || { echo "$patch does not apply; adapt it to the code" && false; }
    done
}

check_computations() { # One job, because cargo locks its directory.
    # Real nodes must not wait for this job. Without renice, they only take longer.
    renice -n 10 -p "$BASHPID" >/dev/null || true
    step "every planted bug applies to the code" check_mutants
    if_affected checker,models "the documentation, features and licences of the crates" check_crates
    if_affected scripts "the crates in scripts/" check_scripts
    if_affected node "all cases of the tests of histories" check_histories
    if_affected models "the planted bugs and the simulator" check_simulations
}

if [ -n "$base" ]; then
    git rev-parse --verify --quiet "$base^{commit}" >/dev/null || {
        echo "slow.sh: '$base' is not a commit; name one, such as main or HEAD~3" >&2
        exit 254
    }
    select_changes "$base"
    [ "${#changed_areas[@]}" -gt 0 ] || {
        skip "all checks (to include committed changes: slow.sh --changed COMMIT)"
        finish
        exit
    }
fi

step "all programs and tests build" list_slow_tests "${1-}"
finish_if_failed
[ -s "$logs/tests" ] || {
    echo "slow.sh: no slow test matches '${1-}'; list them: cargo test --workspace -- --list --ignored" >&2
    exit 254
}
if [ $# -eq 1 ]; then
    enqueue_slow_tests
    await_queue
    print_costliest_tests
    finish
    exit
fi

# The longest jobs come first, so that no core waits for the last one.
enqueue check_computations
if_affected node "the comparison with etcd, the deployments and the upgrade" check_store
if_affected checker,models "the pages in a browser" check_pages
if_affected checker "runs against real clusters, and on three hosts" check_runs
enqueue_slow_tests
await_queue
# After the queue, because its nodes are not optimised and run in real time.
[ -z "$builds_again" ] || if_affected checker,models "the installation from packages" check_packages
print_costliest_tests
print_costliest_steps
finish
