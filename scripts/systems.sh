#!/usr/bin/env bash
# Usage: scripts/systems.sh [PATTERN...]
# Tests other systems with `checker run`, and prints the tables of docs/reference/findings.md. The runs are the rows of
# scripts/systems.tsv. With patterns, only the rows whose verdict and arguments match one of these extended
# regular expressions run: `nats`, `^valid`, `^invalid galera`.
# A known finding must show in two of three seeds, each within two minutes. A sound setting must be valid
# with two seeds. All rows take about two hours.
#   SEED   the first seed; by default 1
#   SEEDS  number of seeds of every row, of which two thirds must find a finding; by default as above
#   JOBS   number of rows that run side by side; by default 1
#   BIN    directory with the programs checker, quorate-etcd and quorate-node; by default a release build of this checkout
#   STORE  directory for the results; by default store/systems-TIME. Runs that it has already are not repeated
# If etcd or Redis is missing, it is unpacked from packages of Debian into target/systems, without root and
# without starting a service. For any other system, the checker prints the command that installs it.
# Exit codes: 0 all verdicts are as known, 1 another verdict, 254 bad arguments.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^set /{/^set /d; s/^# \{0,1\}//; p}' "$0" && exit 0 ;; esac

refuse() {
    echo "systems.sh: $1; see --help" >&2
    exit 254
}

# A finding counts only if its run ends within this time.
limit_s=120
first_seed=${SEED:-1} jobs=${JOBS:-1}
[[ $first_seed =~ ^(0|[1-9][0-9]*)$ ]] || refuse "SEED is '$first_seed'; expected a number"
[[ $jobs =~ ^[1-9][0-9]*$ ]] || refuse "JOBS is '$jobs'; expected a number from 1"
[[ ${SEEDS:-1} =~ ^[1-9][0-9]*$ ]] || refuse "SEEDS is '$SEEDS'; expected a number from 1"
[ -z "${BIN-}" ] || [ -x "$BIN/checker" ] || refuse "BIN is '$BIN'; expected a directory with the program checker"
checker=${BIN:+$(realpath "$BIN")/checker}
cd "$(dirname "$0")/.."

rows=()
pattern=$(IFS='|' && echo "$*")
while IFS= read -r row; do
    IFS=$'\t' read -r expected arguments _ <<<"$row"
    if [[ "$expected $arguments" =~ ${pattern:-.} ]]; then rows+=("$row"); fi
done < <(grep -v '^#' scripts/systems.tsv)
[ ${#rows[@]} -gt 0 ] || refuse "no row of scripts/systems.tsv matches '$*'"

export CARGO_TARGET_DIR="${CARGO_TARGET_DIR:-$PWD/target}"
if [ -z "$checker" ]; then
    cargo build --quiet --release --bins --workspace
    checker=$CARGO_TARGET_DIR/release/checker
fi
store="${STORE:-store/systems-$(date +%Y%m%dT%H%M%S)}"
unpacked=$CARGO_TARGET_DIR/systems
PATH="$PATH:$unpacked/usr/bin"
export LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$unpacked/usr/lib/$HOSTTYPE-linux-gnu"

need() { # need SYSTEM PROGRAM PACKAGES...: unpacks the packages if a row needs the program and it is missing
    [[ ${rows[*]} == *$'\t'"$1 "* ]] && ! command -v "$2" >/dev/null || return 0
    mkdir -p "$unpacked"
    (cd "$unpacked" && apt-get -qq download "${@:3}" && for package in *.deb; do
        dpkg -x "$package" . && rm "$package"
    done)
}
need etcd etcd etcd-server
need redis redis-server redis-server redis-tools redis-sentinel liblzf1 libjemalloc2

# Reads a row into variables, with the number of its seeds and of the runs that must succeed.
select_row() {
    IFS=$'\t' read -r expected arguments symptom finding address <<<"$1"
    if [ "$expected" = valid ]; then
        seeds=${SEEDS:-2} needed=${SEEDS:-2}
    else
        seeds=${SEEDS:-3} needed=$(((2 * seeds + 2) / 3))
    fi
    dir=$store/${arguments//[^a-z0-9]/-}
}

run_seed() { # run_seed SEED: runs the selected row. Its verdict and seconds go to the file SEED/result
    local words started=$SECONDS code=0 verdicts=(valid invalid unknown vacuous crashed) verdict
    read -ra words <<<"$arguments"
    mkdir -p "$dir/$1"
    "$checker" run "${words[@]}" --seed "$1" --store "$dir/$1" >"$dir/$1/output" 2>&1 || code=$?
    verdict=${verdicts[code]-failed}
    echo "$verdict, $((SECONDS - started)) s: checker run $arguments --seed $1" >&2
    if [ "$verdict" = failed ]; then
        # Without a result, the run is repeated next time: a program may have been missing.
        tail -n 1 "$dir/$1/output" >&2
    else
        echo "$verdict $((SECONDS - started))" >"$dir/$1/result"
    fi
}

judge_seed() { # judge_seed SEED: sets verdict and seconds; succeeds if they are as known
    verdict=failed seconds=
    [ -e "$dir/$1/result" ] || return 1
    read -r verdict seconds <"$dir/$1/result"
    [ "$verdict" = "$expected" ] || return 1
    [ "$expected" != valid ] || return 0
    grep -v '^  \(documented\|replay\|again\)' "$dir/$1/output" | grep -E "^  .*($symptom)" >/dev/null ||
        { verdict+=" (another cause)" && return 1; }
    [ "$seconds" -le "$limit_s" ] || { verdict+=" (late)" && return 1; }
}

# Judges the seeds of the selected row until enough runs are as known, and fails if too few are. With the
# argument `run`, it runs those that have no result.
each_seed() {
    local seed successes=0
    results=() times=()
    for ((seed = first_seed; seed < first_seed + seeds && successes < needed; seed++)); do
        if [ "${1-}" = run ] && [ ! -e "$dir/$seed/result" ]; then run_seed "$seed"; fi
        if judge_seed "$seed"; then successes=$((successes + 1)); fi
        results+=("$verdict") times+=("${seconds:--}")
    done
    [ "$successes" -ge "$needed" ]
}

joined() { printf '%s, ' "$@" | sed 's/, $//'; }

version() { # The first number with a dot in the version that a run of the selected row has stored.
    cat "$dir"/*/latest/test.json 2>/dev/null | grep -o '"system_version": *"[^"]*' |
        grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1 || true
}

for row in "${rows[@]}"; do
    while [ "$(jobs -pr | wc -l)" -ge "$jobs" ]; do wait -n || true; done
    select_row "$row"
    each_seed run &
done
wait

differs=0
echo '| system | version | setting | public report | our verdict | time, s |'
echo '|---|---|---|---|---|---|'
for row in "${rows[@]}"; do
    select_row "$row"
    each_seed || differs=1
    report=${finding:+[$finding]($address)}
    echo "| ${arguments%% *} | $(version) | \`${arguments#* }\` | ${report:-none} |" \
        "$(joined "${results[@]}") | $(joined "${times[@]}") |"
done
echo "results: $store" >&2
exit "$differs"
