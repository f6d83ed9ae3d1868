//! Locks as in the manual of Redis, "Distributed Locks", for a single master: a key with a time to
//! live, whose value names the holder.

use std::io;

use super::{Redis, Reply, failure};
use crate::clients::keep_alive::KeepAlive;
use crate::workloads::Completion;
use crate::workloads::lock::LEASE;

/// A script that takes a lock. Returns the next number of a counter, or nil if the lock is taken.
const ACQUIRE: &str = "if not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) \
                       then return false end return redis.call('INCR', KEYS[2])";

/// A script that sets the time to live if the lock still has this holder; 0 frees it. Returns
/// whether it had.
const EXPIRE: &str = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end \
                      return redis.call('PEXPIRE', KEYS[1], ARGV[2])";

/// The state of a connection that uses locks.
pub(super) struct Locks {
    /// Whether the counter of a lock is its token.
    has_fencing: bool,
    /// The value of the lock that is held.
    held: Option<(String, KeepAlive)>,
}

impl Locks {
    pub(super) fn new(has_fencing: bool) -> Locks {
        Locks { has_fencing, held: None }
    }

    pub(super) fn acquire(&mut self, redis: &mut Redis, name: &str) -> io::Result<Completion> {
        let (holder, lease_ms) = (fastrand::u128(..).to_string(), LEASE.as_millis().to_string());
        let counter = format!("{name}/token");
        let token = match redis.call(&["EVAL", ACQUIRE, "2", name, &counter, &holder, &lease_ms])? {
            Reply::Integer(token) => token,
            Reply::Nil => return Ok(Completion::NotExecuted(String::from("the lock is taken"))),
            other => return Ok(failure(other)),
        };
        let (master, name, value) =
            (redis.0.get_ref().peer_addr()?, name.to_string(), holder.clone());
        let keep_alive = KeepAlive::start(move || {
            let renew = ["EVAL", EXPIRE, "1", &name, &value, &lease_ms];
            drop(Redis::open(master, LEASE / 2).and_then(|mut redis| redis.call(&renew)));
        })?;
        self.held = Some((holder, keep_alive));
        Ok(Completion::ok(self.has_fencing.then_some(token)))
    }

    pub(super) fn release(&mut self, redis: &mut Redis, name: &str) -> io::Result<Completion> {
        let expired = || Completion::NotExecuted(String::from("the lease has expired"));
        let Some((holder, _)) = self.held.take() else { return Ok(expired()) };
        Ok(match redis.call(&["EVAL", EXPIRE, "1", name, &holder, "0"])? {
            Reply::Integer(0) => expired(),
            Reply::Integer(_) => Completion::DONE,
            other => failure(other),
        })
    }
}
