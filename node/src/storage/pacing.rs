//! Shares the disk between a large file and the log, whose syncs wait behind each piece of that file.

use super::PIECE_BYTES;
use std::time::Duration;

const PIECE_BYTES_MIN: usize = PIECE_BYTES / 8;
/// Pieces shrink if they keep the disk busy for longer than this, and grow if they take less than half.
const BUSY_MAX: Duration = Duration::from_millis(100);
/// A piece that took longer may only have met a frozen process.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// How to go on writing a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Pacing {
    /// The time before the next piece, in which the log has the disk.
    pub pause: Duration,
    pub piece_bytes: usize,
}

impl Pacing {
    pub(crate) const FULL_SPEED: Pacing =
        Pacing { pause: Duration::ZERO, piece_bytes: PIECE_BYTES };
    /// For a disk whose speed is not known yet.
    pub(super) const FIRST: Pacing = Pacing { pause: Duration::ZERO, piece_bytes: PIECE_BYTES_MIN };

    /// Returns the pacing after a piece that has kept the disk `busy`.
    pub(super) fn next(self, busy: Duration, is_urgent: bool) -> Pacing {
        if is_urgent {
            return Pacing::FULL_SPEED;
        }
        let piece_bytes = if busy > BUSY_MAX {
            self.piece_bytes / 2
        } else if busy < BUSY_MAX / 2 {
            self.piece_bytes * 2
        } else {
            self.piece_bytes
        };
        Pacing {
            pause: busy.min(PAUSE_MAX),
            piece_bytes: piece_bytes.clamp(PIECE_BYTES_MIN, PIECE_BYTES),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_between_pieces_is_limited_and_omitted_if_writes_wait() {
        let busy = Duration::from_millis(8);
        assert_eq!(Pacing::FIRST.next(busy, false).pause, busy);
        assert_eq!(Pacing::FIRST.next(Duration::from_secs(900), false).pause, PAUSE_MAX);
        assert_eq!(Pacing::FIRST.next(busy, true), Pacing::FULL_SPEED);
    }

    #[test]
    fn size_of_pieces_follows_the_speed_of_the_disk() {
        let mut pacing = Pacing::FIRST;
        for (bytes_per_s, piece_bytes) in [(500e6, 4 << 20), (15e6, 1 << 20), (1e6, 512 << 10)] {
            for _ in 0..5 {
                pacing = pacing
                    .next(Duration::from_secs_f64(pacing.piece_bytes as f64 / bytes_per_s), false);
            }
            assert_eq!(pacing.piece_bytes, piece_bytes);
        }
    }
}
