#!/usr/bin/env bash
# Runs the checks on planted bugs. Each scripts/mutants/NAME.patch (a mutant) adds one known bug to the
# code, and at least one check must detect it. A mutant that survives reveals a gap in the checks.
#   mutants.sh [NAME...]      runs the checks of each mutant, in order, until one detects it
#   mutants.sh --all [...]    runs all its checks and all models, and reports which detect it
#   mutants.sh --checks LIST  runs only these of its checks, such as scenarios,simulate
#   mutants.sh --control      runs the checks on the unmodified code, where none may fail
#   mutants.sh --canary       runs the scenarios on three mutants and `models check` on one, for scripts/slow.sh --all
# Exit codes: 0 all mutants detected, 1 a mutant survived, 254 bad arguments, 255 a patch does not apply
# or build. Needs jq for the checks simulate, models and run.
#
# The text above the diff of a patch, which `git apply` ignores, states the bug, where it is known from
# and its effect. Then come these fields, one a line:
#   Visible:   outside, if clients can observe the bug: then `checker run` must detect it, if it is among
#              the checks; else inside
#   Checks:    in the order in which they run, some of
#     scenarios   models/scenarios                  disk    node/tests/wal_crash, with simulated disks
#     simulate    models simulate                   models  models check --small
#     quick       plain models check, whose counterexample must also open in the explorer
#     run         checker run, with real processes  nodes   checker/tests/cluster, the tests in `Nodes:`
#     calibrate   scripts/calibrate.sh              checker the tests of the checker in `Tests:`
#   Rows:      the pattern for scripts/calibrate.sh
#   Tests:     arguments of `cargo test -p checker`
#   Simulate:  the number of seeds; by default 2000
#   Models:    the models to check; with --all, all of them
#   Run:       arguments of `checker run`, first the system if it is quorate-etcd
#   Seeds:     the number of seeds to try with `checker run`, from 1 on; by default 4
#
# Unit tests do not count, except the properties of the verdict: they were written with the code and depend on it. The checks above only know
# what must hold. A check detects a mutant by reporting a violation. A timeout, a crash or a vacuous result
# does not count.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
bank=$root/scripts/mutants
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
place=$target/mutants
tree=$place/tree
source "$root/scripts/gate/dependencies.sh"

canary=(accept-unindexed retry-applied-twice leader-counts-itself-early late-promise-longer)

stop() { # stop CODE WORDS...
    local code=$1
    shift
    printf 'mutants.sh: %s\n' "$*" >&2
    exit "$code"
}

progress() { # prints a line that the next output replaces, only on a terminal
    [ ! -t 2 ] || printf '\r\033[K%s' "$*" >&2
}

# --- The copy of the code, and its programs ------------------------------------------------------

refresh() { # makes the copy equal to the checkout. Only files that differ get a new time, so that cargo
    # rebuilds nothing else
    mkdir -p "$tree"
    local file
    while IFS= read -r -d '' file; do
        cmp -s "$root/$file" "$tree/$file" && continue
        mkdir -p "$(dirname "$tree/$file")"
        cp "$root/$file" "$tree/$file"
    done < <(git -C "$root" ls-files -z -- Cargo.toml Cargo.lock node checker models docs scripts)
    # Removes deleted sources, and files that an earlier patch added.
    (cd "$tree" && find . -type f -printf '%P\0') | while IFS= read -r -d '' file; do
        [ -e "$root/$file" ] || rm "$tree/$file"
    done
}

patched() { # patched NAME [--check | --reverse]: applies a patch, only checks that it applies, or removes it
    # Inside a repository, git would look for the paths of the patch from the root of the checkout.
    GIT_CEILING_DIRECTORIES=$place git -C "$tree" apply "${@:2}" "$bank/$1.patch" 2>"$place/log" ||
        stop 255 "$1.patch does not apply: $(head -n 1 "$place/log")"
}

# Builds the crates of the workspace without debug information, which is faster, and without
# assertions of invariants, which would stop a node before a client can observe the bug. All else is as in
# slow.sh, so that its builds of dependencies can be reused.
profile=()
for crate in quorate-{core,client,etcd,terminal,consistency,lab,scheduler,harness,systems} node checker models; do
    for setting in debug=false debug-assertions=false; do
        profile+=(--config "profile.slow.package.$crate.$setting")
    done
done
for crate in quorate-{consistency,lab,harness,systems} checker; do
    profile+=(--config "profile.slow.package.$crate.opt-level=0")
done

build() { # build NAME ARGUMENTS...: builds programs and tests. Always selects the whole workspace: with
    # another selection, cargo would rebuild dependencies with other features. Cargo builds the programs
    # of a crate together with one of its tests
    local name=$1
    shift
    progress "$name: building"
    (cd "$tree" && CARGO_TARGET_DIR=$place/target CARGO_TERM_COLOR=never QUORATE_WITHOUT_INVARIANTS=1 \
        cargo test --no-run --workspace --profile slow "${profile[@]}" "$@") >"$place/log" 2>&1 || {
        progress ''
        grep -E -A 6 '^error' "$place/log" >&2 || tail -n 20 "$place/log" >&2
        unbuilt=1
        return 1
    }
}

test_program() { # test_program TEST: prints the path of a test in the last build
    sed -nE "s,^ *Executable tests/$1(/main)?\.rs \((.*)\)$,\2,p" "$place/log"
}

build_reference() { # builds the programs of the unmodified code: a mutant must not check itself
    local state
    state=$(cd "$tree" && find . -type f -print0 | sort -z | xargs -0 cat | cksum)
    [ "$(cat "$place/reference/state" 2>/dev/null)" != "$state" ] || return 0
    build 'unmodified code' --test runs || stop 255 'the unmodified code does not build'
    mkdir -p "$place/reference"
    cp "$place/target/slow/checker" "$place/reference/"
    echo "$state" >"$place/reference/state"
}

# --- Checks --------------------------------------------------------------------------------------
# Each check reads the fields of the patch in `header`. If it detects the bug, it sets `finding` to a line
# of text, and `seed` to the seed, if any. It sets `problem` if its result does not count.

field() { # field KEY: prints a field of the header
    sed -n "/^diff /q; s/^$1: *//p" "$header"
}

limited() { # limited SECONDS PROGRAM...: runs it with output to the log. Returns its exit code, or 124
    # after a timeout
    ended=0
    timeout --kill-after=5 "$@" >"$place/log" 2>&1 9>&- || ended=$?
    [ "$ended" != 124 ] || problem="not finished after $1 s"
    return "$ended"
}

logged_json() { # logged_json FILTER [ARGUMENTS...]: applies jq to each JSON object in the log
    jq -rR "${@:2}" "fromjson? | objects | $1" "$place/log"
}

test_fails() { # test_fails TEST SECONDS [NAMES...]: builds and runs a test, or only its parts with these
    # names. Succeeds if the test fails
    build "$name" --test "$1" || return 1
    local program code=0
    program=$(test_program "$1")
    [ -n "$program" ] || stop 255 "cargo reports no program of the test $1"
    progress "$name: $1"
    limited "$2" env -C "$tree/node" "$program" "${slow_tests[@]}" "${@:3}" || code=$?
    [ "$code" = 101 ]
}

failed_test() { # names the first test that failed
    finding=$(sed -n "s/^thread '\([a-z_:]*\)'.* panicked at .*/test \1 fails/p" "$place/log" | head -n 1)
}

check_scenarios() {
    test_fails scenarios 300 || return 0
    finding=$(grep -m 1 -oE '[^/]+\.txt:[0-9]+: .*' "$place/log" || true)
}

check_disk() {
    test_fails wal_crash 300 || return 0
    failed_test
}

check_nodes() {
    local names
    read -ra names <<<"$(field Nodes)"
    # The programs of the node, which the tests run.
    build "$name" --test programs || return 0
    test_fails cluster 300 "${names[@]}" || return 0
    failed_test
}

checker_cargo() { # checker_cargo COMMAND ARGUMENTS...: runs cargo on the mutated checker, without optimisation
    limited 900 env -C "$tree" CARGO_TARGET_DIR="$place/target" CARGO_TERM_COLOR=never \
        cargo "$1" -p checker "${@:2}"
}

check_calibrate() {
    progress "$name: calibrate.sh"
    checker_cargo build --bins --examples || { unbuilt=1 && return 0; }
    local code=0
    rm -rf "$place/run"
    limited 600 env BIN="$place/target/debug" STORE="$place/run" SEED=1 SEEDS=1 REAL_SEEDS=0 \
        "$root/scripts/calibrate.sh" "$(field Rows)" || code=$?
    [ "$code" = 1 ] || return 0
    # A run that has failed has no verdict.
    finding=$(sed -n '/, but failed: /d; /, but timed out: /d; s/^\(expected [^:]*\): .*/\1/p' "$place/log" | head -n 1)
}

check_checker() {
    progress "$name: tests of the checker"
    local arguments
    read -ra arguments <<<"$(field Tests)"
    checker_cargo test --no-run "${arguments[@]}" || { unbuilt=1 && return 0; }
    checker_cargo test "${arguments[@]}" -- --include-ignored || failed_test
}

check_simulate() {
    build "$name" --test models || return 0
    local seeds code=0
    seeds=$(field Simulate)
    progress "$name: simulate"
    limited 300 "$place/target/slow/models" simulate --json --seeds "${seeds:-2000}" || code=$?
    [ "$code" = 1 ] || return 0
    finding=$(logged_json '.violation.text' | head -n 1)
    seed=$(logged_json '.violation.seed')
}

check_quick() {
    build "$name" --test models || return 0
    local code=0 command explorer line=''
    progress "$name: models check"
    limited 1200 "$place/target/slow/models" check --seed "${SEED:-0}" || code=$?
    [ "$code" = 1 ] || return 0
    command=$(sed -n '/ explore .* --path /p' "$place/log")
    if [ -z "$command" ]; then
        finding=$(sed -nE 's/^(violation|VIOLATED): //p' "$place/log")
        return
    fi

    exec {explorer}< <(eval "exec $command 127.0.0.1:0" 9>&-)
    while [[ $line != violated* ]] && read -r -t 60 -u "$explorer" line; do :; done
    kill "$!" 2>/dev/null || true
    exec {explorer}<&-
    if [[ $line == violated* ]]; then finding=$line; else problem='the counterexample does not open'; fi
}

check_models() {
    build "$name" --test models || return 0
    local model models code
    models=$(field Models)
    # The model `course` does not use the code of the node.
    [ -z "$all" ] || models=$("$place/target/slow/models" list |
        awk '/^[a-z]/ && $1 != "course" { print $1 }')
    for model in $models; do
        progress "$name: models check $model"
        code=0
        limited 180 "$place/target/slow/models" check "$model" --small --time 60 --json || code=$?
        [ "$code" -le 2 ] || [ "$code" = 124 ] ||
            problem="models check $model ended with exit code $code"
        [ "$code" = 1 ] || continue
        logged_json '. as $search | .violations[]
            | [$name, "\($search.model): \($search.bounds)", $search.states, .length, .property]
            | @tsv' --arg name "$name" >"$place/found"
        if [ -s "$place/found" ]; then
            cat "$place/found" >>"$place/models.tsv"
            finding=${finding:-$(awk -F '\t' 'NR == 1 { print $2 ": " $5 ", after " $4 " steps" }' \
                "$place/found")}
        else
            problem=$(logged_json '.verdict | select(. != "holds")' | head -n 1)
        fi
    done
    [ -z "$finding" ] || problem=''
}

check_run() {
    build "$name" --test programs || return 0
    local checker=$place/reference/checker run=$place/run code tries arguments
    # The checker contains the client under test.
    if grep -q '^+++ b/node/client/src/client' "$header"; then
        build "$name" --test runs || return 0
        checker=$place/target/slow/checker
    fi
    rm -rf "$run" && mkdir -p "$run"
    cp "$place/target/slow/"{quorate-node,kv} "$run/"
    cp "$checker" "$run/checker"
    read -ra arguments <<<"$(field Run)"
    if [ "${arguments[0]-}" = quorate-etcd ]; then
        build "$name" --test etcd || return 0
        cp "$place/target/slow/quorate-etcd" "$run/"
    fi
    tries=$(field Seeds)
    for ((try = 1; try <= ${tries:-4}; try++)); do
        progress "$name: checker run --seed $try ${arguments[*]}"
        code=0
        limited 180 "$run/checker" run --store "$run/store" --seed "$try" "${arguments[@]}" || code=$?
        case $code in
            1)
                finding=$(jq -r '[.reasons[], (.history.not_valid[]
                    | "key \(.key): \(.violations[0].sentence?)"), .verdict][0]' \
                    "$run/store/latest/results.json" | head -n 1)
                seed=$try problem=''
                return
                ;;
            2) problem='a run is undecided' ;;
            3) problem='a run is vacuous' ;;
            4) problem='a node ended, or the cluster did not recover' ;;
            255) problem=$(grep -m 1 '^checker: ' "$place/log" || echo 'the checker failed') ;;
        esac
    done
}

# --- One mutant ----------------------------------------------------------------------------------

try_mutant() { # try_mutant NAME HEADER: adds one line to `rows`, and the name to `survivors` if it survives
    name=$1 header=$2
    local check checked='' detected='' started=$SECONDS first='' unbuilt='' line
    for check in $(field Checks); do
        [ -z "$checks" ] || [[ ",$checks," == *",$check,"* ]] || continue
        [ -z "$first_check_only" ] || [ -z "$checked" ] || break
        checked=1
        finding='' seed='' problem='' ended=0 unbuilt=''
        "check_$check"
        if [ -n "$unbuilt" ]; then
            broken+=("$name does not build")
            break
        fi
        [ -n "$finding$problem" ] || [ "$ended" = 0 ] || problem="exit code $ended"
        if [ -n "$problem" ]; then
            notes+=("$name, $check: $problem")
        fi
        [ -n "$finding" ] || continue
        detected+=${detected:+ }$check${seed:+:$seed}
        first=${first:-$finding}
        [ -n "$all" ] || break
    done
    [ -n "$checked" ] || return 0
    if [ -n "$unbuilt" ]; then
        detected='DOES NOT BUILD'
    elif [ -z "$detected" ]; then
        survivors+=("$name")
    elif [ -n "$all$checks" ] && [ "$(field Visible)" = outside ] && [[ $detected != *run:* ]] &&
        [[ ${checks:-run} == *run* && $(field Checks) == *run* ]]; then
        survivors+=("$name (visible from outside, but checker run does not detect it)")
    fi
    line=$(printf '%-32s %-40s %5d  %s' "$name" "${detected:-SURVIVES}" $((SECONDS - started)) "$first")
    rows+=("$line")
    progress ''
    printf '%.160s\n' "$line" >&2
}

all='' control='' first_check_only='' checks='' names=() slow_tests=(--include-ignored)
while [ $# -gt 0 ]; do
    case $1 in
        --all) all=1 ;;
        --control) control=1 all=1 ;;
        --canary)
            # These checks end sooner than the optimiser would.
            names=("${canary[@]}") checks=quick,scenarios first_check_only=1 slow_tests=()
            for crate in quorate-{core,client,terminal} node models; do
                profile+=(--config "profile.slow.package.$crate.opt-level=0")
            done
            ;;
        --checks)
            checks=${2-}
            shift $(($# > 1))
            [[ $checks =~ ^((quick|scenarios|disk|nodes|simulate|models|run|calibrate|checker)(,|$))+$ ]] ||
                stop 254 "--checks needs a list of quick, scenarios, disk, nodes, simulate, models, run, calibrate, checker"
            ;;
        -h | --help) sed -n '2,/^set /{/^set /d; s/^# \{0,1\}//; p}' "$0" && exit 0 ;;
        -*) stop 254 "unknown option $1; use --all, --checks, --control or --canary" ;;
        *) names+=("$1") ;;
    esac
    shift
done
for name in "${names[@]}"; do
    [ -r "$bank/$name.patch" ] ||
        stop 254 "unknown mutant $name; use one of:$(printf ' %s' "$bank"/*.patch |
            sed "s,$bank/,,g; s/\.patch//g")"
done
[[ ${checks:-run} =~ ^((quick|scenarios|disk|nodes|calibrate|checker)(,|$))+$ ]] || command -v jq >/dev/null ||
    stop 254 'jq is missing; install it: apt-get install jq'
if [ -z "$control" ] && [ "${#names[@]}" = 0 ]; then
    for patch in "$bank"/*.patch; do
        name=${patch##*/}
        names+=("${name%.patch}")
    done
fi

rows=() survivors=() notes=() broken=()
mkdir -p "$place"
exec 9>"$place/lock"
flock -n 9 || stop 255 "another mutants.sh uses $place"
refresh
for name in "${names[@]}"; do
    patched "$name" --check
done
: >"$place/models.tsv"
copy_built_dependencies "$target/slow" "$place/target/slow"
[[ ! ${checks:-checker} =~ calibrate|checker ]] || copy_built_dependencies "$target/debug" "$place/target/debug"
[[ ! ${checks:-run} =~ run ]] || build_reference
if [ -n "$control" ]; then
    printf 'Checks: quick scenarios simulate models disk run\nRun: --time-limit 20\nSeeds: 1\n' >"$place/none"
    try_mutant 'unmodified code' "$place/none"
    [ "${#broken[@]}" = 0 ] || stop 255 "${broken[@]}"
    [ "${#survivors[@]}" = 1 ] || stop 1 'a check reports a violation in the unmodified code'
    [ "${#notes[@]}" = 0 ] || stop 1 "a check proves nothing: ${notes[*]}"
    echo 'no check reports a violation in the unmodified code'
    exit 0
fi
for name in "${names[@]}"; do
    patched "$name"
    try_mutant "$name" "$bank/$name.patch"
    patched "$name" --reverse
done

printf '%-32s %-40s %5s  %s\n' mutant 'detected by, with seed' s 'first finding'
printf '%s\n' "${rows[@]}"
if [ -s "$place/models.tsv" ] && [ -n "$all" ]; then
    # Only the shortest path of each model.
    printf '\n%-32s %9s %5s  %s\n' 'detected by a model' states steps 'model: bounds: property'
    sort -t $'\t' -k 1,1 -k 4,4n "$place/models.tsv" | awk -F '\t' '
        { split($2, model, ":") }
        !seen[$1, model[1]]++ { printf "%-32s %9s %5s  %s: %s\n", $1, $3, $4, $2, $5 }'
fi
printf '\n'
[ "${#rows[@]}" -gt 0 ] || stop 254 "none of these mutants has any of these checks: $checks"
[ "${#notes[@]}" = 0 ] || printf 'not counted: %s\n' "${notes[@]}"
[ "${#survivors[@]}" = 0 ] || printf 'survived: %s\n' "${survivors[@]}"
[ "${#broken[@]}" = 0 ] || stop 255 "${broken[@]}"
[ "${#survivors[@]}" = 0 ] || exit 1
printf 'detected: all %d\n' "${#rows[@]}"
