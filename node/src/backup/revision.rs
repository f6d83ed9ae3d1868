//! The revision at which a restored cluster continues.
//!
//! Clients may have seen later revisions than the backup has: of its own cluster, or of one that was restored
//! from it before. No file knows these, but the clock bounds them: a cluster takes less than one revision each
//! microsecond, so one that starts at the microseconds since 1970 never overtakes them. They stay below 2^53,
//! which JavaScript needs, until the year 2255.

use crate::kv::mvcc::Revision;
use std::time::Duration;

/// The distance to a backup that the clock does not bound.
const SKIPPED: Revision = 1_000_000_000;
/// An earlier time shows that the clock was never set. It is the start of 2025.
const CLOCK_MIN: Duration = Duration::from_secs(1_735_689_600);

/// Returns the revision after a restore of the revision `backup`, and whether the clock has determined it.
/// `clock`: the time since 1970.
pub fn continued_revision(backup: Revision, clock: Duration) -> (Revision, bool) {
    match Revision::try_from(clock.as_micros()) {
        Ok(now) if clock >= CLOCK_MIN && now > backup => (now, true),
        _ => (backup.saturating_add(SKIPPED), false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_restore_overtakes_the_one_before_whatever_its_backup() {
        let at =
            |backup, seconds| continued_revision(backup, CLOCK_MIN + Duration::from_secs(seconds));
        let (first, _) = at(7, 0);
        assert_eq!(
            [at(first + 50, 1), at(7, 2), at(first + 50, 3)],
            [1, 2, 3].map(|it| (first + it * 1_000_000, true))
        );
    }

    #[test]
    fn clock_that_is_unset_or_behind_the_backup_is_not_used() {
        assert_eq!(continued_revision(7, Duration::from_secs(90)), (1_000_000_007, false));
        assert_eq!(continued_revision(1 << 60, CLOCK_MIN), ((1 << 60) + SKIPPED, false));
    }
}
