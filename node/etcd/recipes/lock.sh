#!/usr/bin/env bash
# Runs a command under a lock, and stores its output, one word, in the key `result`.
# The command gets the fencing token as $TOKEN. Needs etcdctl.
# Usage: bash lock.sh COMMAND...

# The transaction writes only if the lock is still held.
# shellcheck disable=SC2016 # The inner shell expands it.
exec etcdctl lock --ttl 5 locks/job -- bash -euo pipefail -c '
    result=$(TOKEN=$ETCD_LOCK_REV "$@")
    printf "create(\"%s\") > \"0\"\n\nput result \"%s\"\n\n\n" "$ETCD_LOCK_KEY" "$result" |
        etcdctl txn | grep SUCCESS >/dev/null || { echo "lost the lock" >&2; exit 1; }
' job "$@"
