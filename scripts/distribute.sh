#!/usr/bin/env bash
# Usage: scripts/distribute.sh HOSTS SYSTEM [OPTIONS OF checker search]
# Runs one search on several machines, with GNU parallel over SSH, and merges the results.
#   HOSTS   a file with one login on each line: [USER@]HOST[:PORT], a whole command such as `ssh -p 2222 HOST`, or `:`
#           for this machine. Or logins that are separated by commas. Logins must not ask for a password
#   SYSTEM  a built-in system, or a description. The whole directory of a description is copied to each host,
#           except for `store` and its hidden entries
# Environment:
#   BIN           directory with checker; by default that of the checker on PATH
#   STORE         directory for the results; by default store/distributed-TIME
#   SHARDS        number of parts of the search; by default one for each host, and four with --seeds
#   FILES         a directory to copy for a built-in system, in which the search then runs
#   PARALLEL_SSH  the command that logs in; by default ssh
# The test is at the same path below /var/tmp on every machine, so that a finding repeats on yours.
# Another host takes over the shard of a lost one. After an interrupt, the same command continues the search.
# Needs parallel, rsync and ssh; each host needs rsync and perl. See docs/tasks/many-machines.md.
# Exit codes: those of `checker summary --complete`; 254 bad arguments, or no usable host; 130 interrupted.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac

files_kib_max=$((4 << 20))
# The last line in the journal of a shard that has run its seeds.
end_line='{"end":{"obstacle":null}}'

say() {
    printf 'distribute.sh: %s\n' "$*" | tr -d '\000-\011\013-\037' >&2
}

refuse() {
    say "$*"
    exit 254
}

# --- Arguments -----------------------------------------------------------------------------------

[[ $# -ge 2 && $2 != -* ]] || refuse "expected HOSTS and SYSTEM, as in: distribute.sh hosts.txt mydb.toml --for 30m"
for program in parallel rsync ssh; do
    command -v "$program" >/dev/null || refuse "$program is missing; apt install parallel rsync openssh-client"
done
bin=${BIN:-$(dirname "$(command -v checker || echo /nowhere/checker)")}
[ -x "$bin/checker" ] || refuse "the program checker is missing; put it on PATH, or set BIN to its directory"
bin=$(realpath "$bin")

if [ -f "$1" ]; then
    listed=$(tr -d '\0\r' <"$1" | LC_ALL=C sed '1s/^\xef\xbb\xbf//; 1s/^\xff\xfe//')
elif [[ $1 == */* || $1 == *.txt ]]; then
    refuse "$1: no such file; give a file with one host on each line"
else
    listed=${1//,/$'\n'}
fi
# A host runs one shard at a time, on all its cores, so a count such as `8/` does not apply.
mapfile -t hosts < <(sed -E 's/#.*//; s/^\s+|\s+$//g; s,^[0-9]+/,,; /^$/d' <<<"$listed" | awk '!seen[$0]++')
[ ${#hosts[@]} -gt 0 ] || refuse "$1 names no host; write one on each line"
for index in "${!hosts[@]}"; do
    host=${hosts[index]}
    [[ ${host##* } =~ ^[[:alnum:]_:][[:alnum:]_.:@%-]*$ ]] || refuse "'$host' is not a login; expected [USER@]HOST[:PORT]"
    [[ $host != *' '* ]] || command -v -- "${host%% *}" >/dev/null ||
        refuse "'$host' is neither one login nor a command such as ssh; write one host on each line"
    if [[ $host =~ ^([^:\ ]+):([0-9]+)$ ]]; then
        hosts[index]="${PARALLEL_SSH:-ssh} -p ${BASH_REMATCH[2]} ${BASH_REMATCH[1]}"
    fi
done

system=$2 files=${FILES-}
if [ -f "$system" ]; then
    files=$(dirname "$(realpath "$system")")
    system=./$(basename "$(realpath "$system")")
elif [[ $system == *.toml ]]; then
    refuse "$system: no such file"
fi
[ -z "$files" ] || [ -d "$files" ] || refuse "FILES is '$files'; expected a directory"

options=("${@:3}") seeds='' has_seed='' has_time=''
for index in "${!options[@]}"; do
    option=${options[index]}
    case ${option%%=*} in
        --shard | --store | --junit | --resume) refuse "leave out ${option%%=*}; this script sets it. See --help" ;;
        --seed) has_seed=1 ;;
        --for) has_time=1 ;;
        --seeds) if [[ $option == *=* ]]; then seeds=${option#*=}; else seeds=${options[index + 1]-}; fi ;;
    esac
done
[[ ${seeds:-1} =~ ^[1-9][0-9]{0,9}$ ]] || refuse "--seeds is '$seeds'; expected a number from 1"
[[ ${SHARDS:-1} =~ ^[1-9][0-9]{0,4}$ ]] || refuse "SHARDS is '$SHARDS'; expected a number from 1 to 99999"

export PARALLEL_SSH="${PARALLEL_SSH:-ssh} -o BatchMode=yes -o ConnectTimeout=15 -o ServerAliveInterval=10"

# --- The plan, which stays the same when the search continues --------------------------------------

quoted() { # prints its arguments as words of a shell
    local word
    for word; do printf " '%s'" "${word//\'/\'\\\'\'}"; done
}

find_store() { # prints the unfinished store of the same command, or else a new one
    local dir
    for dir in store/distributed-*; do
        if [ ! -e "$dir/plan/finished" ] && [ "$(cat "$dir/plan/command" 2>/dev/null)" = "$command" ]; then
            echo "$dir"
            return
        fi
    done
    echo "store/distributed-$(date +%Y%m%dT%H%M%S)"
}

write_plan() {
    mkdir -p "$plan" || refuse "cannot create $plan; set STORE to another directory"
    echo "$((RANDOM * 32768 + RANDOM))" >"$plan/seed"
    mktemp -u /var/tmp/checker-XXXXXXXXXX >"$plan/place"
    printf '%s\n' "$command" >"$plan/command"
}

count_shards() { # count_shards HOSTS: prints the number of shards for this number of usable hosts
    local count=$1
    [ -z "$seeds" ] || [ -n "$has_time" ] || count=$((4 * count))
    count=${SHARDS:-$count}
    echo "$((count < ${seeds:-$count} ? count : ${seeds:-$count}))"
}

# The files have the same path on every machine, this one included, so that a finding repeats exactly.
copy_files() {
    rm -rf "$place"
    mkdir -m 700 "$place"
    mkdir "$place/bin" "$place/test"
    cp -L "$bin/checker" "$place/bin/"
    local program size_kib
    for program in quorate-node quorate-etcd kv; do
        [[ ${system,,} != quorate* ]] || [ ! -x "$bin/$program" ] || cp -L "$bin/$program" "$place/bin/"
    done
    if [ -n "$files" ]; then
        size_kib=$(LC_ALL=C rsync -an --stats "${skipped[@]}" "$files/" "$place/test/" |
            awk '/^Total file size/ { gsub(",", ""); printf "%d", $4 / 1024 }')
        [ "$size_kib" -le "$files_kib_max" ] ||
            refuse "$files has over $((files_kib_max >> 20)) GiB; move the test into a directory of its own"
        rsync -a "${skipped[@]}" "$files/" "$place/test/"
    fi

    [ -n "$has_seed" ] || options+=(--seed "$(<"$plan/seed")")
    cat >"$place/shard.sh" <<END
store=$place/shards/\$1
mkdir -p "\$store" && cd $place/test || exit
$place/bin/checker search$(quoted "$system" "${options[@]}") --shard "\$1/\$2" --resume --store "\$store" >"\$store/output.txt" 2>&1
printf '%s: shard %s: %s\n' "\$(uname -n)" "\$1/\$2" "\$(grep -m 1 -E '^(error: |not covered: (the system|not even))' "\$store/output.txt" || tail -n 1 "\$store/output.txt")"
grep -qsF '$end_line' "\$store"/campaign-*.jsonl
END
    touch "$place/home"
}

# If the copy is out of date, all shards start again with a new one. Each then finds out which of its seeds still count.
refresh_copy() {
    local changed='the copy of the test' journal
    if [ -O "$place/home" ]; then
        changed=''
        [ -z "$files" ] ||
            changed=$(rsync -rlcn --delete --out-format %n "${skipped[@]}" "$files/" "$place/test/" | awk 'NR == 1')
        local program
        for program in "$place"/bin/*; do
            cmp -s "$program" "$bin/${program##*/}" || changed=${program##*/}
        done
        [ -n "$changed" ] || return 0
        fetch_local_shards
    fi
    copy_files
    [ -s "$plan/shards" ] || return 0
    say "${changed#deleting } has changed, so all shards check their seeds; for a new build, set STORE to a new directory"
    for journal in "$store"/shards/*/campaign-*.jsonl; do
        [ ! -f "$journal" ] || sed -i '/^{"end":/d' "$journal"
    done
}

# --- Hosts ---------------------------------------------------------------------------------------

ssh_of() { # ssh_of LOGIN: prints the command that logs in, without the host
    if [[ $1 == *' '* ]]; then echo "${1% *} -o BatchMode=yes -o ServerAliveInterval=10"; else echo "$PARALLEL_SSH"; fi
}

on_host() { # on_host LOGIN SCRIPT
    local ssh
    read -ra ssh <<<"$(ssh_of "$1")"
    if [ "$1" = : ]; then sh -c "$2"; else "${ssh[@]}" "${1##* }" "$2"; fi </dev/null
}

# prepare_host LOGIN: copies the test there, and fetches what an interrupted search has left. Prints the login
# for parallel if the host can search.
prepare_host() {
    local host=${1##* } output
    if [ "$1" != : ] && ! output=$(on_host "$1" "mkdir -p -m 700 $place $place/shards && test -O $place" 2>&1 &&
        rsync -acz --delete --exclude /home --exclude /shards -e "$(ssh_of "$1")" "$place/" "$host:$place/" 2>&1 &&
        rsync -rlptuz -e "$(ssh_of "$1")" "$host:$place/shards" "$store/" 2>&1); then
        say "leaving out $host, which is unreachable or cannot take the files: $(head -n 1 <<<"$output")"
        return
    fi
    output=$(on_host "$1" "$place/bin/checker doctor" 2>&1 || true)
    if [[ $output != *'works    runs that repeat exactly'* ]]; then
        output=$(grep -m 1 -E '^ *1\. ' <<<"$output" || head -n 1 <<<"$output")
        say "leaving out $host, which allows no deterministic runs: $(tr -s ' \n' ' ' <<<"$output")"
    elif [ "$1" = : ]; then
        echo 1/:
    else
        echo "1/$(ssh_of "$1") $host"
    fi
}

find_hosts() { # lists the usable hosts in the plan, and sets `usable` to their number
    parallel --jobs 32 prepare_host ::: "${hosts[@]}" >"$plan/hosts"
    usable=$(wc -l <"$plan/hosts")
    fetch_local_shards
}

fetch_local_shards() { # parallel copies nothing to and from the host `:`
    [ ! -d "$place/shards" ] || rsync -rlptu "$place/shards" "$store/"
}

clean_hosts() { # a lost host keeps its copy
    parallel --jobs 32 on_host {} "'test -e $place/home || rm -rf $place'" ::: "${hosts[@]}" &>/dev/null || true
    rm -rf "$place/shards"
}

unfinished_shards() {
    local shard
    for ((shard = 1; shard <= shards; shard++)); do
        grep -qsF "$end_line" "$store/shards/$shard"/campaign-*.jsonl || echo "$shard"
    done
}

run_shards() { # run_shards SHARD...: takes their stores to the usable hosts, runs them, and brings the stores back
    say "shards to run: $# of $shards; hosts: $usable"
    local shard
    for shard; do mkdir -p "$store/shards/$shard"; done
    [[ $(<"$plan/hosts") != *1/:* ]] || rsync -rlptu "$store/shards" "$place/"
    env -C "$store" parallel --sshloginfile ./plan/hosts --retries "$usable" --workdir "$place" \
        --rsync-opts '-rlptuzR --delay-updates' --transferfile 'shards/{}' --return 'shards/{}' \
        "sh shard.sh {} $shards" ::: "$@" >&2 &
    # The exit code counts the failed shards, which the next round runs again.
    wait $! || true
    fetch_local_shards
}

interrupt() {
    local job
    for job in $(jobs -p); do kill "$job" 2>/dev/null || true; done
    wait
    say "interrupted; the same command continues the search in $store"
    exit 130
}

give_up() { # give_up REASON: ends a search that has run no seed, so that the next one copies the files again
    clean_hosts
    rm -rf "$place" "$plan" "$store"/shards/*/campaign-*.jsonl
    rmdir "$store/shards" "$store" 2>/dev/null || true
    refuse "$1"
}

# --- The search ----------------------------------------------------------------------------------

# The options may contain a password.
command=$(quoted "$files" "$system" "${options[@]}" | sha256sum)
store=${STORE:-$(find_store)}
# rsync would take a colon for the end of a host name.
[[ $store == /* || ($store != -* && $store != *:*) ]] || store=./$store
plan=$store/plan
[ -f "$plan/command" ] || write_plan
[ "$(<"$plan/command")" = "$command" ] || refuse "$store belongs to another search; set STORE to a new directory"
place=$(<"$plan/place")
[[ $place =~ ^/var/tmp/checker-[[:alnum:]]+$ ]] || refuse "$plan is damaged; set STORE to a new directory"
skipped=(--exclude '/.*' --exclude /store --exclude "/$(realpath --relative-to="${files:-.}" "$store")")
[ ! -e "$plan/finished" ] ||
    refuse "$store has a finished search, perhaps of another build; set STORE to a new directory, or use checker summary"
refresh_copy

export place store PARALLEL_SHELL=$BASH PARALLEL='--will-cite --plain'
export -f say ssh_of on_host prepare_host
trap interrupt INT TERM

find_hosts
if [ ! -s "$plan/shards" ]; then
    [ "$usable" -gt 0 ] || give_up "no host is usable; correct the causes above"
    count_shards "$usable" >"$plan/shards"
fi
shards=$(<"$plan/shards")
[[ $shards =~ ^[0-9]+$ ]] || refuse "$plan is damaged; set STORE to a new directory"

mapfile -t unfinished < <(unfinished_shards)
while [ ${#unfinished[@]} -gt 0 ] && [ "$usable" -gt 0 ]; do
    count=${#unfinished[@]}
    run_shards "${unfinished[@]}"
    mapfile -t unfinished < <(unfinished_shards)
    [[ ${#unfinished[@]} -gt 0 && ${#unfinished[@]} -lt $count ]] || break
    find_hosts
done

if [ ${#unfinished[@]} -eq 0 ]; then
    touch "$plan/finished"
    clean_hosts
elif [ "$usable" -gt 0 ] && ! grep -qs '^{"seed"' "$store"/shards/*/campaign-*.jsonl; then
    give_up "no seed has run; correct the cause above"
else
    say "unfinished shards: ${#unfinished[@]}; the same command continues the search"
fi
say "a replay uses the copy of the test in $place; remove that when you are done"
exec "$bin/checker" summary --complete "$store"
