#!/usr/bin/env bash
# The compiler of the gate for the crates of the workspace. Cargo calls it with the path of rustc and its arguments.
# Clippy is a whole compiler. A run of `cargo clippy` would parse and check every crate again.

# Unit tests contain a second copy of their crate, and optimising it would take longer than they run.
# Cargo sets CARGO_TARGET_TMPDIR only for integration tests and benches.
if [[ " $* " == *' --test '* && -z ${CARGO_TARGET_TMPDIR-} ]]; then
    set -- "$@" -C opt-level=0 -C debug-assertions=on
fi
exec clippy-driver "$@"
