//! Locks that expire if their holder loses contact. A process acquires a lock, holds it for a
//! while, and releases it. Meanwhile, its client renews the lease.
//!
//! Source: Kingsbury 2020, "Jepsen: etcd 3.4.3", section 3.2.
//!
//! After a failed `release`, the lock may expire at any time, so the history records the outcome as
//! unknown.

use std::ops::Range;
use std::time::Duration;

use serde_json::Value as Json;

use super::operation::integer;
use super::{Draws, Function, Hooks, Operation, Origin, PEAK_RATE, SeenValues, Workload};

/// An `acquire` takes the lock if it is free, and returns its fencing token, if it has tokens. A
/// `release` frees the lock that the same connection acquired last. With tokens, it must fail if the
/// lock has expired. It may return [`LOST`], which is a violation.
pub static LOCK: Workload = Workload {
    name: "lock",
    help: "Acquire locks that can expire, hold them and release them",
    functions: &[
        Function {
            may_be_refused: true,
            result: Some(|_, value| match optional_result(value)? {
                Json::Null => Some(Json::Null),
                token => Some(integer(token)?.into()),
            }),
            ..Function::write("acquire")
        },
        Function {
            origin: Origin::FollowUp,
            // A holder gives up its lock even if the release fails. The lock then expires.
            never_fails: true,
            result: Some(|_, value| {
                optional_result(value).filter(|word| word.is_null() || *word == LOST).cloned()
            }),
            ..Function::write("release")
        },
    ],
    is_basic: false,
    values: super::Values::Fixed,
    peak_rate: PEAK_RATE,
    next,
    final_read: None,
    final_write: |key, _| LOCK.call("acquire", key, ()),
    // The second acquire shows that the release has freed the lock.
    trial: |key| {
        let names = ["acquire", "release"].repeat(2);
        names.into_iter().map(|name| (LOCK.call(name, key, ()), None)).collect()
    },
    hooks: Hooks {
        follow_up: |it| {
            let release = || (Duration::from_millis(it.memo), LOCK.call("release", it.key, ()));
            (it.function.name == "acquire").then(release)
        },
        probed_keys: None,
        ..Hooks::PLAIN
    },
};

/// The time after which a lock expires unless it is renewed. etcd grants no shorter lease.
pub const LEASE: Duration = Duration::from_secs(2);

/// The result of a release which finds that the lock is gone, although its lease has not ended.
pub const LOST: &str = "lost";

/// Most locks are held just long enough for other clients to find them taken.
const SHORT_HOLD_MS: Range<u64> = 0..40;

/// Long enough that most faults leave time for the lease to expire, even if a new leader first
/// extends it.
const LONG_HOLD_MS: Range<u64> = 10_000..20_000;

/// The result in the `value` of a reply that need not have one. `None` if that is not a key with a result.
fn optional_result(value: &Json) -> Option<&Json> {
    if value.is_null() { Some(value) } else { value.get(1) }
}

/// The clients that stay at one node hold their locks for long, so that each fault finds a holder.
/// They never block the first lock, so that the others can always proceed.
fn next(draws: &mut Draws, _: &SeenValues) -> Operation {
    let key = draws.random.usize(..draws.keys);
    let hold_ms = if draws.is_pinned && key > 0 { LONG_HOLD_MS } else { SHORT_HOLD_MS };
    Operation { memo: draws.random.u64(hold_ms), ..LOCK.call("acquire", key, ()) }
}
