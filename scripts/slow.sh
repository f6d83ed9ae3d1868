#!/usr/bin/env bash
# The checks that are too slow for the gate, check.sh. CI runs them after it. Lists what it proved and what
# it skipped. Needs git and cargo with clippy; uses etcd, etcdctl, chromium and cargo-deny if they are installed.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
[ $# -eq 0 ] || {
    echo "slow.sh: unexpected '$*'; it has no arguments" >&2
    exit 254
}
cd "$(dirname "$0")/.."
profile=slow
# shellcheck source=scripts/gate/steps.sh
source scripts/gate/steps.sh

waiting_lane() {
    tests waiting $((2 * $(nproc))) slow
    optional etcd 'apt-get install etcd-server' "random requests get the same replies as from etcd" \
        env BIN="$programs" SEED="${SEED:-1 2 3 4}" scripts/etcd.sh random rights
    optional etcdctl 'apt-get install etcd-client etcd-server' "snapshots move keys from etcd and back" \
        env BIN="$programs" scripts/etcd.sh switch
    if ! unshare --map-root-user --net ip tuntap add mode tun 2>/dev/null || ! command -v openssl >/dev/null; then
        echo "skipped: the steps of a deployment (they need iproute2, openssl and user namespaces)" >>"$logs/skipped"
    else
        step "clusters serve through the steps of a deployment" env BIN="$programs" JOBS=3 scripts/deployment.sh 1 2 3
        if git cat-file -e '6e8fbaa^{commit}' 2>/dev/null; then
            step "a cluster of 6e8fbaa is upgraded member by member" env BIN="$programs" scripts/releases.sh etcd
        else
            echo "skipped: the upgrade from 6e8fbaa (git fetch --unshallow)" >>"$logs/skipped"
        fi
    fi
    if command -v parallel rsync sshd ip | wc -l | grep -qx 4 && [ "$(id -u)" = 0 ] && unshare --net --mount true; then
        step "a search on three hosts survives a lost host and an interrupt" checker/tests/distribute.sh "$programs" 6
    else
        echo "skipped: a search on three hosts (needs root; apt-get install parallel rsync openssh-server iproute2)" >>"$logs/skipped"
    fi
    if command -v chromium >/dev/null && python3 -c 'import playwright' 2>/dev/null; then
        step "the explorer and the pages work in a browser" python3 checker/tests/pages.py "$programs"
    else
        echo "skipped: the pages in a browser (apt-get install chromium; pip install playwright)" >>"$logs/skipped"
    fi
}

computing_lane() {
    # In the workspace, other crates turn its features on.
    step "no clippy warning in quorate-consistency without features" \
        cargo clippy --quiet --locked -p quorate-consistency --lib -- -D warnings
    step "documentation builds without a warning" \
        env RUSTDOCFLAGS="-D warnings" cargo doc --quiet --workspace --no-deps --document-private-items
    step "the examples in the documentation pass" cargo test --quiet --workspace --profile slow --doc
    optional cargo-deny 'cargo install --locked cargo-deny' \
        "licences, sources and versions of dependencies are as in deny.toml" \
        cargo deny --log-level error check licenses bans sources
    step "the scenarios detect three planted bugs" scripts/mutants.sh --canary
    tests computing "$(nproc)" slow
    step "random histories of every size agree with the oracles" \
        env THOROUGH=1 cargo test --quiet --workspace --profile slow --test consistency
    step "10000 simulated clusters keep every invariant, and 1000 take the same steps again" \
        simulate_twice 10000 1000
    for scenario in quorum-loss constrained chained; do
        step "recovery from $scenario, 100 of 100" simulate --scenario "$scenario" --seeds 100
    done
}

step "all programs and tests build" build
side_by_side waiting_lane computing_lane
# After the lanes, because its nodes are not optimised and run in real time.
step "all crates can be packaged, and the programs from these packages work" env FROM=packages scripts/install.sh --debug
finish
