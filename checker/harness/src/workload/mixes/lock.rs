//! Locks that expire if their holder loses contact. A process acquires a lock, holds it for a
//! while, and releases it. Meanwhile, its client renews the lease.
//!
//! Source: Kingsbury 2020, "Jepsen: etcd 3.4.3", section 3.2.

use std::ops::Range;
use std::time::Duration;

use serde_json::{Value as Json, json};

use super::{Completion, Draws, Function, Kind, Mix, Origin, Request, SeenValues, Trial};
use super::{erase_key, integer, key_name, number};

pub struct Lock;

/// The time after which a lock expires unless it is renewed. etcd grants no shorter lease.
pub const LEASE: Duration = Duration::from_secs(2);

/// The result of a release which finds that the lock is gone, although its lease has not ended.
pub const LOST: &str = "lost";

/// Most locks are held just long enough for other clients to find them taken.
const SHORT_HOLD_MS: Range<u64> = 0..40;

/// Long enough that most faults leave time for the lease to expire, even if a new leader first
/// extends it.
const LONG_HOLD_MS: Range<u64> = 10_000..20_000;

/// An operation on the lock with this number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Call {
    /// Takes the lock if it is free; the process then holds it for this time. Completes with the
    /// fencing token as [`Completion::Ok`], if the lock has tokens.
    Acquire(usize, Duration),
    /// Frees the lock that the same connection acquired last. With tokens, it must fail if the lock
    /// has expired. It may complete with [`LOST`], which is a violation.
    Release(usize),
}

const ACQUIRE: Function = Function { name: "acquire", kind: Kind::Write, origin: Origin::Drawn };
const RELEASE: Function = Function { name: "release", kind: Kind::Read, origin: Origin::FollowUp };

impl Mix for Lock {
    fn name(&self) -> &'static str {
        "lock"
    }

    fn help(&self) -> &'static str {
        "Acquire locks that can expire, hold them and release them"
    }

    fn functions(&self) -> &'static [Function] {
        &[ACQUIRE, RELEASE]
    }

    /// The clients that stay at one node hold their locks for long, so that each fault finds a holder.
    /// They never block the first lock, so that the others can always proceed.
    fn next(&self, draws: &mut Draws, _: &SeenValues) -> Box<dyn Request> {
        let key = draws.random.usize(..draws.keys);
        let hold_ms = if draws.only_reads && key > 0 { LONG_HOLD_MS } else { SHORT_HOLD_MS };
        Box::new(Call::Acquire(key, Duration::from_millis(draws.random.u64(hold_ms))))
    }

    fn final_read(&self, _: usize) -> Option<Box<dyn Request>> {
        None
    }

    fn final_write(&self, key: usize, _: String) -> Box<dyn Request> {
        Box::new(Call::Acquire(key, Duration::ZERO))
    }

    /// The second acquire shows that the release has freed the lock.
    fn trial(&self, key: usize) -> Trial {
        let calls = [Call::Acquire(key, Duration::ZERO), Call::Release(key)].repeat(2);
        calls.into_iter().map(|call| (Box::new(call) as Box<dyn Request>, None)).collect()
    }

    fn erase_unseeded(&self, value: &mut Json) {
        erase_key(value);
    }
}

impl Request for Call {
    fn function(&self) -> Function {
        match self {
            Call::Acquire(..) => ACQUIRE,
            Call::Release(_) => RELEASE,
        }
    }

    fn key(&self) -> usize {
        let (Call::Acquire(key, _) | Call::Release(key)) = *self;
        key
    }

    fn written_keys(&self) -> Vec<usize> {
        vec![self.key()]
    }

    fn invoked(&self) -> Json {
        json!([key_name(self.key()), null])
    }

    fn completed(&self, completion: &Completion) -> Json {
        match (*self, completion) {
            (Call::Acquire(key, _), Completion::Ok(Some(token))) => {
                json!([key_name(key), number(token)])
            }
            (Call::Release(key), Completion::Ok(Some(result))) if result == LOST => {
                json!([key_name(key), LOST])
            }
            _ => self.invoked(),
        }
    }

    fn parse(&self, value: &Json) -> Option<Completion> {
        Some(Completion::Ok(match self {
            Call::Acquire(..) if !value[1].is_null() => Some(integer(&value[1])?.to_string()),
            Call::Release(_) if value[1] == LOST => Some(String::from(LOST)),
            _ => None,
        }))
    }

    fn may_be_refused(&self) -> bool {
        matches!(self, Call::Acquire(..))
    }

    /// A holder gives up its lock even if the release fails. The lock then expires at an unknown
    /// time, as if the release were indeterminate.
    fn settle(&self, completion: Completion) -> Completion {
        match (self, completion) {
            (Call::Release(_), Completion::NotExecuted(why)) => Completion::Indeterminate(why),
            (_, completion) => completion,
        }
    }

    fn follow_up(&self) -> Option<(Duration, Box<dyn Request>)> {
        let Call::Acquire(key, hold) = *self else { return None };
        Some((hold, Box::new(Call::Release(key))))
    }
}
