#!/usr/bin/env bash
# Prints all keys below config/, at the start and after each change. It reads all keys again each
# time, so it never shows half a transaction. Needs etcdctl and jq.
# Usage: bash config.sh

while true; do
    all=$(etcdctl get --prefix config/ --write-out json) || { sleep 1; continue; }
    jq -c '[.kvs[]? | {(.key | @base64d): (.value // "" | @base64d)}] | add // {}' <<<"$all"

    # A watch from the revision after that of the read misses no change.
    exec 3< <(exec etcdctl watch --prefix config/ --rev $(($(jq .header.revision <<<"$all") + 1)))
    read -r -u 3 # Returns at the first event, or when the watch ends.
    kill $! 2>/dev/null
done
