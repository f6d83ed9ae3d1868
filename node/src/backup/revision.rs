//! The revision at which a restored cluster continues.
//!
//! Clients may have seen later revisions than the backup has: of its own cluster, or of one that was restored
//! from it before. No file knows these, but the clock bounds them. A cluster that starts at the number of ticks
//! since 2025, and takes less than one revision each tick on average, never overtakes that number. With a tick
//! of 10 microseconds, it stays below 10^14 until 2056. Lua prints larger numbers rounded.
//!
//! Releases 0.2 and 0.3 counted microseconds since 1970. A backup with such a revision continues on that clock,
//! which stays below 2^53, the limit of JavaScript, until 2255.
//!
//! So the revision never goes back, even if the same backup is restored twice, and it has at most
//! 14 digits, unless the backup's revision has more. If the clock is not set or is behind, `kv`
//! warns, and adds a billion to the backup's revision instead. A second restore of that backup
//! would then use the same revisions again.

use crate::kv::mvcc::Revision;
use std::time::Duration;

/// The start of 2025, since 1970. An earlier time shows that the clock was never set.
const EPOCH: Duration = Duration::from_secs(1_735_689_600);
const TICK_US: u128 = 10;

/// The lowest revision with 15 digits. Only the clock of an earlier release gives such a one.
const LONG: Revision = 100_000_000_000_000;

/// The number of revisions that a restore skips if it cannot use the clock.
const SKIPPED: Revision = 1_000_000_000;

/// Returns the revision after a restore of the revision `backup`, and whether the clock has determined it.
/// `clock`: the time since 1970.
pub fn continued_revision(backup: Revision, clock: Duration) -> (Revision, bool) {
    let ticks = clock.checked_sub(EPOCH).map(|since_epoch| {
        if backup < LONG { since_epoch.as_micros() / TICK_US } else { clock.as_micros() }
    });
    match ticks.map(Revision::try_from) {
        Some(Ok(now)) if now > backup => (now, true),
        _ => (backup.saturating_add(SKIPPED), false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const YEAR_S: u64 = 31_557_600;

    fn at(backup: Revision, seconds: u64) -> (Revision, bool) {
        continued_revision(backup, EPOCH + Duration::from_secs(seconds))
    }

    #[test]
    fn each_restore_overtakes_the_one_before_whatever_its_backup() {
        let (first, _) = at(7, YEAR_S);
        assert_eq!(
            [at(first + 50, YEAR_S + 1), at(7, YEAR_S + 2), at(first + 50, YEAR_S + 3)],
            [1, 2, 3].map(|seconds| (first + seconds * 100_000, true))
        );
    }

    #[test]
    fn revision_has_at_most_14_digits_for_30_years() {
        assert_eq!(at(7, 30 * YEAR_S).0.to_string().len(), 14);
    }

    #[test]
    fn backup_of_a_cluster_that_0_3_restored_stays_on_its_clock() {
        let of_0_3 = (EPOCH.as_secs() + YEAR_S) as Revision * 1_000_000;
        assert_eq!(at(of_0_3 + 50, YEAR_S + 1), (of_0_3 + 1_000_000, true));
    }

    #[test]
    fn clock_that_is_unset_or_behind_the_backup_is_not_used() {
        assert_eq!(continued_revision(7, Duration::from_secs(90)), (1_000_000_007, false));
        assert_eq!(continued_revision(1 << 60, EPOCH), ((1 << 60) + SKIPPED, false));
    }
}
