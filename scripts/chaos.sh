#!/usr/bin/env bash
# Runs the checker on clusters with faults, and prints a table of the results. See docs/tasks/chaos.md.
# Usage: chaos.sh FAULTS [SYSTEM] [OPTIONS OF checker run], where FAULTS is one of
#   FILE...         Schedules, such as those in scripts/schedules; or - for standard input. One run for each;
#                   all are checked before the first one starts.
#   KIND,KIND...    A value of --nemesis, such as kill:leader,loss. One run of 30 seconds.
#   kill            Kills nodes: the leader, others, a minority, voters, all at once. 3 minutes.
#   pause           Pauses nodes, some of them isolated meanwhile, like a virtual machine during a
#                   migration. Also runs their clocks too fast or too slow. 3 minutes.
#   partition       Cuts links between nodes: around the leader, in halves, in one direction, in a ring,
#                   and as in the three partial partitions of Omni-Paxos. 5 minutes.
#   network         Loses, delays, duplicates, reorders and damages datagrams. 4 minutes.
#   member          Replaces disks, removes and adds members, and moves leaders: alone, with kills and
#                   partitions, and with faults of disks. 5 minutes.
#   all             Faults of processes, links, clocks and members alone, then --nemesis all: every kind
#                   that this machine supports, with those of disks. With 3 and 5 nodes, 1 and 4 groups.
#                   25 minutes.
#   soak [MINUTES]  --nemesis all at full load, in runs of ten minutes; by default for an hour. Also
#                   prints the memory of the nodes over time.
#   search [MINUTES]
#                   `checker search` on quorate-node and quorate-etcd, on all cores; by default for 20 minutes.
#                   Each finding is shrunk, and repeats exactly.
#   deterministic [MINUTES]
#                   Long runs of quorate-node and quorate-etcd in virtual time, with --nemesis all, on all
#                   cores; by default for 20 minutes. Each finding repeats exactly.
# Your options replace those of the script, as in: chaos.sh kill --nodes 5
# What the files in scripts/schedules test. On Quorate, only stalled-disk.txt needs user namespaces.
#   leader-crashes.txt         a successor has every acknowledged write
#   one-against-two.txt        a leader without a majority acknowledges nothing
#   paused-leader-returns.txt  a replaced leader answers no read from its old state
#   two-against-two.txt        half of four nodes is not a majority
#   rolling-restart.txt        each node recovers from its disk and catches up
#   one-broken-link.txt        a follower that does not hear the leader causes no endless elections
#   stalled-disk.txt           only durable writes are acknowledged; one slow disk stops no write
#   flapping-node.txt          a node that comes and goes costs one election
#   slow-links.txt             round trips of 300 ms do not stop the cluster
#   demo.txt                   the faults of scripts/demo.sh
# Environment:
#   BIN           directory with installed programs. By default the script builds them: as demo.sh does, and
#                 with optimisation for all, soak, search and deterministic
#   SECONDS_EACH  duration of each run; the default depends on KIND
#   SEED          seed of the first run, which each further run increments; random by default
#   STORE         directory for the results, relative to the clone; by default store/chaos-KIND-TIME-PID
# Faults that this machine does not support are named first, and left out. Ctrl-C ends the current run and skips
# the others. The table shows the results so far. Exits with the worst exit code of all runs.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

refuse() {
    echo "chaos.sh: $*" >&2
    exit 254
}
usage='usage: chaos.sh FILE...|KIND,...|kill|pause|partition|network|member|all [OPTIONS], or soak|search|deterministic [MINUTES] [OPTIONS]'
schedules=() minutes=
case ${1-} in
    kill | pause | partition | network | member | all) mode=$1 && shift ;;
    soak | search | deterministic)
        mode=$1 && shift
        [[ ! ${1-} =~ ^[1-9][0-9]*$ ]] || { minutes=$1 && shift; }
        ;;
    '' | -?*) refuse "name the faults first; $usage" ;;
    *)
        mode=schedule
        while [[ ${1-} == - || (-e ${1-} && ! -d $1 && $1 != *.toml) ]]; do
            # A program of that name may lie here, as with etcd.
            [[ ${#schedules[@]} -eq 0 || $1 == *[./]* || ! -x $1 ]] || break
            schedules+=("$1") && shift
        done
        [[ ${1-} == -* || ${1-} != *[./]* || -e $1 ]] || refuse "${1@Q}: no such file; correct its path"
        if [ ${#schedules[@]} -eq 0 ]; then
            [[ $1 =~ ^[a-z0-9:,\ -]+$ ]] || refuse "${1@Q} is neither a schedule nor a list of faults; $usage"
            mode=list kinds=$1 && shift
        fi
        ;;
esac

# The script itself uses these three options. The checker gets the others.
options=() store= junit= system=
[[ ${1:--} == -* ]] || system=$1
[[ ! $system =~ ^[0-9.]+[a-z]?$ ]] || refuse "unexpected ${system@Q}; $usage"
while [ $# -gt 0 ]; do
    case $1 in
        --seed=* | --store=* | --junit=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;;
        --seed | --store | --junit)
            [ -n "${2-}" ] || refuse "$1 needs a value"
            if [ "$1" = --seed ]; then SEED=$2; elif [ "$1" = --junit ]; then junit=$2; else store=$2; fi
            shift 2
            ;;
        *) options+=("$1") && shift ;;
    esac
done

[[ ${BIN:-/} == /* ]] || BIN=$PWD/$BIN
caller=$PWD
cd "$(dirname "$0")/.."
[[ ${SEED:-1} =~ ^(0|[1-9][0-9]*)$ ]] || refuse "SEED is '$SEED'; expected a number such as 42"

profile=demo packages=(-p node -p checker)
[[ ! $mode =~ ^(all|soak|search|deterministic)$ ]] || profile=release
[[ ! $mode =~ ^(search|deterministic)$ ]] || packages+=(-p quorate-etcd)
bin=${BIN:-${CARGO_TARGET_DIR:-$PWD/target}/$profile}
if [ -z "${BIN-}" ]; then
    command -v cargo >/dev/null ||
        refuse "cargo is missing; install it from https://rustup.rs, or set BIN to the directory of installed programs"
    echo "== building with the profile $profile; the first time, this takes minutes. BIN=DIR uses installed programs" >&2
    cargo build --locked --profile $profile --bins "${packages[@]}"
fi
[[ $bin == /* ]] || bin=$PWD/$bin
checker=$bin/checker
[ -x "$checker" ] || refuse "$checker is missing; set BIN to the directory of the programs, or unset it to build them"

# Without a sandbox it fails, but most runs need none.
features=$("$checker" doctor 2>/dev/null || true)
works() { # works FEATURE: whether the line of `checker doctor` that begins so reports that it works
    [[ $features == *"works    $1"* ]]
}
works Quorate || refuse "quorate-node is missing; install it into $bin"
if [[ $mode =~ ^(pause|all|soak)$ ]] && ! works 'faults of its clocks'; then
    echo "clock faults skipped: install the package faketime"
fi
if [[ $mode =~ ^(member|all|soak)$ ]] && ! works 'power losses'; then
    echo "faults of disks skipped: checker doctor names the remedy"
fi
if [ "$mode" = deterministic ]; then
    works 'runs that repeat exactly' || refuse "deterministic runs do not work here; $checker doctor names the remedy"
fi
if [[ $mode =~ ^(search|deterministic)$ ]]; then
    [ -x "$bin/quorate-etcd" ] || command -v quorate-etcd >/dev/null || refuse "quorate-etcd is missing; install it into $bin"
fi

if [ -z "$store" ]; then
    store="${STORE:-store/chaos-$mode-$(date +%Y%m%dT%H%M%S)-$$}"
    [[ $store == /* || $caller == "$PWD" ]] || store=$PWD/$store
fi
# The paths in the arguments are relative to this directory.
cd "$caller"
seed="${SEED:-$((RANDOM * 32768 + RANDOM))}"

stopped= failed=
trap 'stopped=1' INT # also ends the current run, which still gets a verdict

merge_options() { # merge_options [OPTION VALUE]...: sets `merged` to the user's options, after those that they do not replace
    local given=" ${options[*]-} "
    given=${given/ --groups/ --partitions}
    # Only Quorate has groups.
    [ -z "$system" ] || given+='--partitions '
    merged=()
    while [ $# -gt 0 ]; do
        [[ $given == *" $1"[\ =]* ]] || merged+=("$1" "$2")
        shift 2
    done
    merged+=("${options[@]}")
}

# The first checker writes the JUnit file. A further one would replace it, so the file then comes from the store.
has_run=
call_checker() { # call_checker ARGUMENT...: returns its exit code
    local code=0 own=()
    [[ -z $junit || -n $has_run ]] || own=(--junit "$junit")
    "$checker" "$1" "${own[@]}" "${@:2}" || code=$?
    [[ -z $junit || -z $has_run ]] || "$checker" summary "$store" --junit "$junit" &>/dev/null || true
    has_run=1
    return "$code"
}

run() { # run SECONDS [OPTION VALUE]...
    run_checker --time-limit "${SECONDS_EACH:-$1}" --seed "$seed" "${@:2}"
}

run_checker() { # run_checker [OPTION VALUE]...: runs the checker once. A violation does not stop the script
    local code=0 words
    merge_options "$@"
    words=$(printf ' %q' "${merged[@]}")
    printf '== checker run%s\n' "${words//\\,/,}"
    call_checker run --store "$store" "${merged[@]}" || code=$?
    [ "$code" -lt 254 ] || failed=$code # the run did not start, so the table will not show it
    [[ $code -ne 254 || -e $store ]] || exit "$code"
    seed=$((seed + 1))
    [ -z "$stopped" ] || table
}

table() { # prints the table, and exits with the worst exit code of all runs
    printf '\n'
    local code=0
    "$checker" summary "$store" || code=$?
    [ -z "$failed" ] || echo "chaos.sh: a run did not start, and may be missing from the table; see its error above" >&2
    exit "${failed:-$code}"
}

campaigns() { # campaigns MINUTES SUBCOMMAND OPTIONS SYSTEM...: shares the time among the systems, and exits with the worst code
    [ -z "$system" ] || set -- "${@:1:3}" ''
    local seconds=$(($1 * 60 / ($# - 3))) worst=0 code test name settings
    for test in "${@:4}"; do
        code=0
        read -r name settings <<<"$test"
        # shellcheck disable=SC2086
        merge_options $settings $3 --for "${seconds}s"
        # shellcheck disable=SC2086
        call_checker $2 $name --store "$store" --seed "$seed" "${merged[@]}" || code=$?
        [[ $code -ne 254 || -e $store ]] || exit "$code"
        # A violation matters most.
        [[ $worst -eq 1 || $code -eq 0 ]] || worst=$code
        [ -z "$stopped" ] || break
    done
    [ ! -e "$store/summary.html" ] || printf '\n== the causes and the coverage of all systems: %s\n' "$store/summary.html"
    exit "$worst"
}

memory() { # prints, once a minute, the time since the start and the resident memory of each node
    local started=$SECONDS pid
    # `sleep` runs on after the end of this script, and must not keep a pipe open.
    while sleep 60 &>/dev/null; do
        printf '%6d s  node memory MB:' $((SECONDS - started))
        for pid in $(pgrep -f "^[^ ]*/quorate-node .*--data ($PWD/)?$store/" || true); do
            awk '/VmRSS/ { printf " %d", $2 / 1024 }' "/proc/$pid/status" 2>/dev/null || true
        done
        printf '\n'
    done
}

case $mode in
    schedule)
        files=()
        for schedule in "${schedules[@]}"; do
            files+=(--schedule "$schedule")
        done
        run_checker "${files[@]}" --seed "$seed"
        ;;
    list) run 30 --nemesis "$kinds" ;;
    kill)
        for nodes in 3 5; do
            run 30 --nodes $nodes --nemesis kill
            run 30 --nodes $nodes --nemesis restart-all
        done
        # With partitions, the nemesis also kills followers as they promise to follow a new leader. This needs
        # many clients: with few, each request has already reached both leaders.
        run 30 --nemesis kill,partition --concurrency 10n
        run 30 --nemesis kill,restart-all --nemesis-interval 1 --rate 0
        ;;
    pause)
        for nodes in 3 5; do
            run 30 --nodes $nodes --nemesis pause
            run 30 --nodes $nodes --nemesis pause --nemesis-interval 1.5 --rate 0
        done
        if works 'faults of its clocks'; then
            run 30 --nemesis clock
            run 30 --nemesis clock,pause
        fi
        ;;
    partition)
        for nodes in 3 4 5; do
            run 60 --nodes $nodes --nemesis partition
        done
        run 60 --nodes 5 --partitions 4 --nemesis partition
        run 60 --nodes 5 --nemesis partition,kill
        ;;
    network)
        for kind in loss delay duplicate reorder corrupt; do
            run 20 --nodes 3 --nemesis $kind
            run 20 --nodes 5 --partitions 4 --nemesis $kind
        done
        run 30 --nemesis loss,delay,duplicate,reorder,corrupt --nemesis-interval 1
        ;;
    member)
        for nodes in 3 5; do
            run 30 --nodes $nodes --nemesis member
            run 60 --nodes $nodes --nemesis member,kill,partition
        done
        run 60 --partitions 4 --nemesis member,pause,loss
        if works 'power losses'; then
            run 60 --nemesis member,power-loss,disk-full,disk-slow
        fi
        ;;
    all)
        for shape in '3 1' '3 4' '5 1' '5 4'; do
            read -r nodes partitions <<<"$shape"
            for kind in kill pause partition loss delay duplicate reorder corrupt clock member restart-all all; do
                [ "$kind" != clock ] || works 'faults of its clocks' || continue
                # With all kinds together, each one needs time to occur often enough.
                seconds=$([ "$kind" = all ] && echo 75 || echo 25)
                run "$seconds" --nodes "$nodes" --partitions "$partitions" --nemesis "$kind" --nemesis-interval 3
            done
        done
        ;;
    search)
        campaigns "${minutes:-20}" search '' '' quorate-etcd 'quorate-etcd --workload lock' 'quorate-etcd --workload watch'
        ;;
    deterministic)
        campaigns "${minutes:-20}" 'run --deterministic' '--rate 30 --nemesis all' '' 'quorate-etcd --workload '{append,lock,watch}
        ;;
    soak)
        if command -v pgrep >/dev/null; then
            memory &
            trap 'kill $!' EXIT
        else
            echo "memory of the nodes skipped: install the package procps"
        fi
        for ((left = ${minutes:-60}; left > 0; left -= 10)); do
            run $(((left < 10 ? left : 10) * 60)) --nemesis all --rate 0
        done
        ;;
esac
table
