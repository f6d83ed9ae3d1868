#!/usr/bin/env bash
# Fuzzes the parsers of outside bytes with libFuzzer, guided by coverage. Usage: fuzz.sh [TARGET...]   (by default all)
# The targets are datagrams, peer-port, snapshots and certificates. Each is a property test, which gets its
# input from libFuzzer here. target/fuzz keeps the corpus of each, its log, and the input of a failure.
#   DURATION   the seconds for each target (300)
#   LIBFUZZER  the path of libFuzzer.a; by default that of Debian: apt-get install libfuzzer-14-dev g++
# Exit codes: 0 no failure, 1 a failure, 254 could not run.
set -euo pipefail
case ${1-} in -h | --help) sed -n '2,/^[^#]/ s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
cd "$(dirname "$0")/.."

refuse() {
    echo "fuzz.sh: $*" >&2
    exit 254
}

# The test program and the test of each target.
declare -A tests=(
    [datagrams]='client damaged_datagrams'
    [peer-port]='quorate_etcd damaged_request'
    [snapshots]='quorate_etcd damaged_snapshot'
    [certificates]='quorate_etcd damaged_certificate'
)
[ $# -gt 0 ] || set -- datagrams peer-port snapshots certificates
for name; do
    [ -n "${tests[${name:-none}]-}" ] || refuse "unexpected '$name'; the targets are: ${!tests[*]}"
done
[[ ${DURATION:=300} =~ ^[1-9][0-9]*$ ]] || refuse "DURATION must be a positive integer"
libraries=(/usr/lib/llvm-*/lib/libFuzzer.a)
library=${LIBFUZZER:-${libraries[-1]}}
[ -f "$library" ] || refuse "libFuzzer.a is missing; install it: apt-get install libfuzzer-14-dev g++"

work=$(realpath -m "${CARGO_TARGET_DIR:-target}/fuzz")
mkdir -p "$work"
# Only the crates of the workspace count for the coverage.
cat >"$work/rustc.new" <<END
#!/bin/sh
exec "\$@" --cfg fuzzing -C passes=sancov-module -C llvm-args=-sanitizer-coverage-level=3 \\
    -C llvm-args=-sanitizer-coverage-inline-8bit-counters -C llvm-args=-sanitizer-coverage-pc-table \\
    -C llvm-args=-sanitizer-coverage-trace-compares -C link-arg='$library' -C link-arg=-lstdc++ -C link-arg=-lm \\
    -C link-arg=-lc
END
chmod +x "$work/rustc.new"
mv "$work/rustc.new" "$work/rustc"
RUSTC_WORKSPACE_WRAPPER=$work/rustc cargo test --no-run --locked -p quorate-etcd -p quorate-client --bin quorate-etcd \
    --test client --target-dir "$work/build" >"$work/build.log" 2>&1 || refuse "the build has failed; see $work/build.log"

code=0
for name; do
    read -r program test <<<"${tests[$name]}"
    path=$(sed -nE "s,^ *Executable .* \((.*/$program-[0-9a-f]+)\)$,\1,p" "$work/build.log")
    mkdir -p "$work/$name"
    options=("-max_total_time=$DURATION" -timeout=20 "-artifact_prefix=$work/$name-")
    if FUZZ_CORPUS=$work/$name FUZZ_OPTIONS=$(printf '%s\n' "${options[@]}") "$path" --include-ignored --nocapture "$test" \
        >"$work/$name.log" 2>&1 && summary=$(grep -a $'\tDONE' "$work/$name.log"); then
        echo "$name: no failure: $summary"
    else
        echo "$name: FAILED; see $work/$name.log"
        code=1
    fi
done
exit "$code"
