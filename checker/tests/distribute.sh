#!/usr/bin/env bash
# Usage: distribute.sh DIRECTORY-WITH-CHECKER [SEEDS]
# Tests scripts/distribute.sh on three workers, each an sshd with its own /var/tmp. One worker is killed, and
# the driver is interrupted once. Runs in namespaces with only loopback, which sshd allows only to root.
set -euo pipefail
[ $$ = 1 ] || exec unshare --net --mount --pid --fork --mount-proc --kill-child bash "$0" "$@"
distribute=$(realpath "$(dirname "$0")/../../scripts/distribute.sh")
BIN=$(realpath "$1")
seeds=${2:-12}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

fail() {
    echo "distribute.sh: $1" >&2
    tail -n 30 ./*.txt >&2
    exit 1
}

await() { # await COMMAND...: fails if that does not succeed within five minutes
    local deadline=$((SECONDS + 300))
    until "$@"; do
        [ $SECONDS -lt $deadline ] || fail "timeout of: $*"
        sleep 0.2
    done
}

ip link set lo up
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/tmp
mkdir /run/sshd home
ssh-keygen -qt ed25519 -N '' -f key
ssh-keygen -qt ed25519 -N '' -f host
workers=()
for number in 2 3 4; do
    address=127.0.0.$number
    printf '%s\n' "ListenAddress $address" "HostKey $work/host" "AuthorizedKeysFile $work/key.pub" "StrictModes no" \
        "PidFile none" "SetEnv HOME=$work/home" >"$number.conf"
    echo "$address $(<host.pub)" >>known
    mkdir "disk$number"
    unshare --mount --uts --pid --fork --mount-proc --kill-child sh -c \
        "hostname worker$number && mount --bind disk$number /var/tmp && $(command -v sshd) -D -f $work/$number.conf" &
    workers[number]=$!
    disown
done
export BIN HOME=$work/home
export PARALLEL_SSH="ssh -F none -i $work/key -o IdentitiesOnly=yes -o UserKnownHostsFile=$work/known"
read -ra ssh <<<"$PARALLEL_SSH"
for number in 2 3 4; do await "${ssh[@]}" -q "127.0.0.$number" true; done
# No sshd listens at the last address.
printf '\xef\xbb\xbf# workers\r\n127.0.0.2\r\n\r\n127.0.0.3\r\n127.0.0.4\r\n127.0.0.9\r\n' >hosts

# The setting must reach the command as it is. The store syncs no directory, so a power loss loses its files.
mkdir -p "my test/commands"
printf '%s\n' 'commands = "commands"' 'set.text = ""' >"my test/db.toml"
cat >"my test/commands/serial_driver_write" <<'END'
#!/bin/sh
case $SETTINGS in *"it's {} \$(false)"*) ;; *) exit 126 ;; esac
if [ -e ../written ] && [ ! -e data ]; then
    echo '{"antithesis_assert":{"message":"data survives","condition":false}}' >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"
fi
touch data ../written
END
chmod +x "my test/commands/serial_driver_write"
search=("$distribute" hosts "my test/db.toml" --seeds "$seeds" --seed 1 --jobs 1 --time-limit 8 --set "text=it's {} \$(false)")
export SHARDS=6

has_seed() { # has_seed PATTERN: whether a journal in these directories has a seed
    compgen -G "$1/campaign-*.jsonl" | xargs -r grep -qs '^{"seed"'
}

# In a process group of its own, as in a terminal. A gate that runs in the background ignores SIGINT.
set -m
env --default-signal=INT "${search[@]}" >first.txt 2>&1 &
driver=$!
set +m
await has_seed 'disk2/*/shards/*'
kill -INT -- "-$driver"
code=0
wait "$driver" || code=$?
[ $code = 130 ] || fail "the interrupted driver ended with $code"

journals() { find disk4 -name 'campaign-*' | wc -l; }
before=$(journals)
has_new_journal() { [ "$(journals)" -gt "$before" ]; }
"${search[@]}" >second.txt 2>&1 &
driver=$!
await has_new_journal
kill -KILL "${workers[4]}"
code=0
wait "$driver" || code=$?

[ $code = 1 ] || fail "the driver ended with $code"
grep -q 'leaving out 127.0.0.9, which is unreachable' second.txt || fail "the unreachable host is not named"
! grep -q '^missing' second.txt || fail "seeds are missing"
grep -q "^covered: $seeds seeds" second.txt || fail "not each seed counts once"
[ "$(find store -mindepth 1 -maxdepth 1 | wc -l)" = 1 ] || fail "the second driver began another search"
! grep -q '^left out' second.txt || fail "a seed that had ended before the interrupt ran again"
[ -z "$(ls disk2)" ] || fail "a worker keeps its files"

read -ra replay < <(sed -n 's/^  replay: checker //p' second.txt | head -n 1)
"$BIN/checker" "${replay[@]}" >replay.txt 2>&1 && fail "the finding is valid at home"
grep -q 'repeated exactly' replay.txt || fail "the finding does not repeat at home"
cat second.txt

refused() { # refused TEXT COMMAND...
    local code=0
    "${@:2}" >refused.txt 2>&1 || code=$?
    if [ $code != 254 ] || ! grep -qF "$1" refused.txt; then fail "no refusal with '$1': $(<refused.txt)"; fi
}
refused 'has a finished search' env STORE="$(echo store/distributed-*)" "${search[@]}"
refused 'one host on each line' "$distribute" '127.0.0.2 127.0.0.3' "my test/db.toml"
