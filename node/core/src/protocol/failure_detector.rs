//! An eventually perfect failure detector. It suspects a peer that is silent for longer than the
//! peer's delay, until a reply arrives. A false suspicion lengthens the delay, and steady replies
//! shorten it again. So false suspicions end after some time, and a crashed peer stays suspected.
//! No safety property depends on either.
//! Source: Chandra and Toueg, 1996; shortening the delay is our addition.

/// The failure detector of one peer. Ticks are heartbeat rounds of this replica.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Detector {
    suspected: bool,
    /// The round in which the latest reply arrived. Before the first reply, the round in which the
    /// detector was created.
    replied: u64,
    /// A peer that is silent for longer than this is suspected.
    delay_ticks: u64,
    /// The longest recent pause between replies.
    pause_ticks: u64,
    /// Replies since the delay last changed.
    steady: u32,
}

/// The shortest delay. With a shorter one, a lost datagram would look like a crash.
const DELAY_TICKS_MIN: u64 = 3;
/// The longest delay, after which a crashed peer is suspected at the latest.
const DELAY_TICKS_MAX: u64 = 50;
/// The number of replies without a false suspicion after which the delay is shortened by a tick.
const STEADY_REPLIES: u32 = 20;

impl Detector {
    /// Creates the detector of a peer that is not suspected yet. `now`: the current round.
    pub fn new(now: u64) -> Detector {
        let (delay_ticks, pause_ticks) = (DELAY_TICKS_MIN, 1);
        Detector { suspected: false, replied: now, delay_ticks, pause_ticks, steady: 0 }
    }

    pub fn is_suspected(&self) -> bool {
        self.suspected
    }

    /// Records in round `now` a reply to the heartbeat of round `sent`. True if it ends a suspicion.
    /// `election_ticks`: the election timeout, which a slow network may need for a round trip.
    pub fn reply(&mut self, sent: u64, now: u64, election_ticks: u32) -> bool {
        if now.saturating_sub(sent) > DELAY_TICKS_MAX.max(election_ticks.into()) {
            // The network has delayed this reply, and the peer may have crashed long ago.
            return false;
        }
        let pause = now.saturating_sub(self.replied);
        self.replied = now;
        self.pause_ticks = pause.max(self.pause_ticks - self.pause_ticks.div_ceil(8)).max(1);
        self.steady = self.steady.saturating_add(1);
        let needed = (self.pause_ticks + 2).max(DELAY_TICKS_MIN);
        if self.steady >= STEADY_REPLIES && self.delay_ticks > needed {
            self.delay_ticks -= 1;
            self.steady = 0;
        }
        if !self.suspected {
            return false;
        }
        self.suspected = false;
        self.steady = 0;
        self.delay_ticks = (self.delay_ticks + self.delay_ticks / 2 + 1).min(DELAY_TICKS_MAX);
        true
    }

    /// Starts round `now`. True if the peer becomes suspected.
    pub fn tick(&mut self, now: u64) -> bool {
        let suspicious = now.saturating_sub(self.replied) > self.delay_ticks;
        let is_new = suspicious && !self.suspected;
        self.suspected |= suspicious;
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs `rounds`, with a reply in each for which `replies` is true. Returns the number of new
    /// suspicions.
    fn run(d: &mut Detector, rounds: std::ops::Range<u64>, replies: fn(u64) -> bool) -> usize {
        let mut suspicions = 0;
        for now in rounds {
            suspicions += usize::from(d.tick(now));
            if replies(now) {
                d.reply(now, now, 4);
            }
        }
        suspicions
    }

    #[test]
    fn crashed_peer_stays_suspected() {
        let mut detector = Detector::new(0);
        assert_eq!(run(&mut detector, 1..50, |_| true), 0);
        assert_eq!(run(&mut detector, 50..500, |_| false), 1);
        assert!(detector.is_suspected());
    }

    #[test]
    fn reply_within_a_long_election_timeout_ends_a_suspicion() {
        let mut detector = Detector::new(0);
        assert_eq!(run(&mut detector, 1..61, |_| false), 1);
        assert!(!detector.reply(0, 60, 4));
        assert!(detector.reply(0, 60, 100));
    }

    #[test]
    fn false_suspicions_of_a_slow_peer_end() {
        let mut detector = Detector::new(0);
        assert!(run(&mut detector, 1..400, |now| now % 9 == 0) > 0);
        assert_eq!(run(&mut detector, 400..4000, |now| now % 9 == 0), 0);
    }

    #[test]
    fn delay_shrinks_after_a_slow_peer_recovers() {
        let mut detector = Detector::new(0);
        run(&mut detector, 1..400, |now| now % 9 == 0);
        let slow = detector.delay_ticks;
        run(&mut detector, 400..2000, |_| true);
        assert!(slow > 9 && detector.delay_ticks == DELAY_TICKS_MIN, "{detector:?}");
    }
}
