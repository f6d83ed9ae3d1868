#!/usr/bin/env bash
# Checks every model within its full bounds, which takes minutes; scripts/slow.sh checks the small bounds.
# Then takes random walks, and simulates SEEDS clusters, by default 10000, from a first seed that it draws and
# prints, or from SEED.
# Usage: models.sh [OPTION...]   (options of `models check`, such as --threads 1)
# Each search uses all cores. Its threads share one set of states, so more cores need no more memory.
# Needs cargo.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
cd "$(dirname "$0")/.."

cores=$(nproc)
threads=(--threads "$((cores < 256 ? cores : 256))")
[[ " $*" != *" --threads"* ]] || threads=()

cargo build --quiet --profile dist -p models
models=${CARGO_TARGET_DIR:-target}/dist/models
"$models" check all "${threads[@]}" "$@"

seed=${SEED:-$(od -A n -N 4 -t u4 /dev/urandom | tr -d ' ')}
"$models" check walks --seed "$seed" >&2
simulate=(simulate --seed "$seed" --seeds "${SEEDS:-10000}")
echo "models ${simulate[*]}" >&2
[[ " $* " != *" --json "* ]] || simulate+=(--json)
exec "$models" "${simulate[@]}"
