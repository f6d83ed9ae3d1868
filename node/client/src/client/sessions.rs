//! The sessions of a client in one group, and the numbers of their commands in flight.
//!
//! ```text
//!   number       .. 4   5   6   7   8   9  10      next: 10
//!   in flight               x       x              base: 6, so the next command acknowledges 5
//! ```
//!
//! A command acknowledges all numbers below the lowest one in flight, because the client still
//! needs the results of the others. A number that was given up counts as done. So once the store
//! has executed a later command of the session, it refuses a late copy of the one that was given
//! up.

use crate::wire::SessionId;

/// The largest distance between the lowest number in flight and the latest: the number of results
/// that the store remembers for a session. So it has room for every result, in whatever order
/// commands arrive.
pub(super) const WINDOW: u64 = u128::BITS as u64;

/// The sessions of a client in one group.
#[derive(Clone)]
pub(super) struct Sessions {
    open: Vec<Session>,
    /// At most [`WINDOW`].
    window: u64,
}

/// The session and number under which one command is sent, and the number up to which it
/// acknowledges all results.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Ticket {
    pub session: SessionId,
    pub number: u64,
    pub acknowledged: u64,
}

/// An open session and its numbers in flight.
/// Invariant: `base <= next <= base + WINDOW`; bit `i` of `in_flight` stands for number `base + i`,
/// below `next`; bit 0 is set, or no bit is set and `base == next`.
#[derive(Clone)]
struct Session {
    id: SessionId,
    next: u64,
    base: u64,
    in_flight: u128,
}

impl Sessions {
    /// Starts without a session. `window`: the number of results that the store remembers for each.
    pub(super) fn new(window: u64) -> Sessions {
        Sessions { open: Vec::new(), window: window.min(WINDOW) }
    }

    /// Returns the number of open sessions.
    pub(super) fn count(&self) -> usize {
        self.open.len()
    }

    /// Adds a session.
    pub(super) fn opened(&mut self, id: SessionId) {
        self.open.push(Session { id, next: 1, base: 1, in_flight: 0 });
    }

    /// Reserves a number for one command, in a session that has room. None if no session has.
    pub(super) fn take(&mut self) -> Option<Ticket> {
        let session =
            self.open.iter_mut().find(|session| session.next - session.base < self.window)?;
        let number = session.next;
        session.next += 1;
        session.in_flight |= 1 << (number - session.base);
        Some(Ticket { session: session.id, number, acknowledged: session.base - 1 })
    }

    /// Marks a command as done, whatever its outcome.
    pub(super) fn done(&mut self, Ticket { session, number, .. }: Ticket) {
        let Some(session) = self.open.iter_mut().find(|open| open.id == session) else { return };
        session.in_flight &= !(1 << (number - session.base));
        if session.in_flight == 0 {
            session.base = session.next;
        } else {
            let done = session.in_flight.trailing_zeros();
            session.in_flight >>= done;
            session.base += u64::from(done);
        }
    }

    /// Removes a session that the store has evicted.
    pub(super) fn evicted(&mut self, id: SessionId) {
        self.retain(|open| open != id);
    }

    /// Removes the sessions that the store does not have.
    pub(super) fn retain(&mut self, is_open: impl Fn(SessionId) -> bool) {
        self.open.retain(|session| is_open(session.id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;
    use std::collections::BTreeSet;

    fn one() -> Sessions {
        let mut sessions = Sessions::new(WINDOW);
        sessions.opened(SessionId(7));
        sessions
    }

    fn take(sessions: &mut Sessions) -> (u64, u64) {
        let ticket = sessions.take().expect("there is room");
        (ticket.number, ticket.acknowledged)
    }

    fn done(sessions: &mut Sessions, number: u64) {
        sessions.done(Ticket { session: SessionId(7), number, acknowledged: 0 });
    }

    #[test]
    fn numbers_below_the_lowest_in_flight_are_acknowledged() {
        let mut sessions = one();
        assert_eq!(take(&mut sessions), (1, 0));
        assert_eq!(take(&mut sessions), (2, 0));
        assert_eq!(take(&mut sessions), (3, 0));
        done(&mut sessions, 2);
        assert_eq!(take(&mut sessions), (4, 0));
        done(&mut sessions, 1);
        assert_eq!(take(&mut sessions), (5, 2));
        (3..=5).for_each(|number| done(&mut sessions, number));
        assert_eq!(take(&mut sessions), (6, 5));
    }

    #[test]
    fn window_equals_the_results_that_the_store_remembers() {
        assert_eq!(WINDOW, u64::from(crate::session::Limits::default().results_max));
        let mut sessions = one();
        (1..=WINDOW).for_each(|number| assert_eq!(take(&mut sessions), (number, 0)));
        assert_eq!(sessions.take(), None);
        done(&mut sessions, WINDOW);
        assert_eq!(sessions.take(), None, "the first is still in flight");
        done(&mut sessions, 1);
        assert_eq!(take(&mut sessions), (WINDOW + 1, 1));
        assert_eq!(sessions.take(), None);
        sessions.opened(SessionId(9));
        assert_eq!(sessions.take().map(|ticket| ticket.session), Some(SessionId(9)));
        sessions.evicted(SessionId(9));
        assert_eq!((sessions.take(), sessions.count()), (None, 1));
    }

    #[test]
    fn sessions_agree_with_a_set_of_all_numbers_in_flight() {
        let (mut random, mut sessions) = (Random::seeded(), one());
        let (mut in_flight, mut next) = (BTreeSet::new(), 1);
        for _ in 0..100_000 {
            let lowest = in_flight.first().copied().unwrap_or(next);
            if random.below(2) == 0 {
                match sessions.take() {
                    None => assert_eq!(next - lowest, WINDOW),
                    Some(ticket) => {
                        assert_eq!((ticket.number, ticket.acknowledged), (next, lowest - 1));
                        assert!(next - lowest < WINDOW);
                        in_flight.insert(next);
                        next += 1;
                    }
                }
            } else if let Some(number) = in_flight.range(lowest + random.below(WINDOW)..).next() {
                let number = *number;
                in_flight.remove(&number);
                done(&mut sessions, number);
            }
        }
    }
}
