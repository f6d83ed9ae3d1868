#!/usr/bin/env bash
# Shows that a seeded check can fail: runs one of its seeds on a quorate-etcd with a wrong setting.
#
#   scripts/sabotage.sh large-stores DIR   the quota is 3 MB
#   scripts/sabotage.sh beside-etcd DIR    the election timeout is three times that of etcd
#
# DIR has the programs. Exit codes: 0 the check has reported that fault, 1 it has not, 254 bad arguments.
set -euo pipefail

case ${1-} in
large-stores) flag=--quota-backend-bytes=3000000 seed=1 report='too little capacity' ;;
beside-etcd) flag=--election-timeout=3000 seed=61 report='^FAILS.*; outage_s' ;;
*) seed= ;;
esac
if [ -z "$seed" ] || [ ! -x "${2-}/quorate-etcd" ]; then
    echo "sabotage.sh: name large-stores or beside-etcd, and the directory with the programs" >&2
    exit 254
fi
programs=$(realpath "$2")

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ln -s "$programs"/{checker,kv,quorate-node} "$work"
printf '#!/bin/sh\nexec %q "$@" %s\n' "$programs/quorate-etcd" "$flag" >"$work/quorate-etcd"
chmod +x "$work/quorate-etcd"

code=0
TMPDIR=$work "$(dirname "$0")/$1.py" "$work" --seed "$seed" >"$work/output" || code=$?
cat "$work/output"
[ "$code" -eq 1 ] && grep -qE "$report" "$work/output"
