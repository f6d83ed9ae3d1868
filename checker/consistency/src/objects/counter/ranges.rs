//! The least and the most that the adds allow a read to return, alone or after another read.

use super::Event;

/// Number of following reads with which each read is compared.
const NEIGHBOURS: usize = 64;

/// Sums of adds over time. Each pair has the size of the positive adds, and that of the negative ones.
pub(super) struct Ranges {
    started: Vec<(u64, [i128; 2])>,
    ended: Vec<(u64, [i128; 2])>,
}

/// Two reads, one after the other, whose difference the adds between them cannot make.
pub(super) struct Jump {
    pub reads: [Event; 2],
    /// The least or the most that these adds make.
    pub limit: i128,
}

impl Ranges {
    pub(super) fn of(adds: &[Event]) -> Ranges {
        let sums = |moment: fn(&Event) -> u64| {
            let mut sums: Vec<_> = adds.iter().map(|add| (moment(add), sizes(add))).collect();
            sums.sort_unstable();
            for at in 1..sums.len() {
                sums[at].1 = [0, 1].map(|side| sums[at].1[side] + sums[at - 1].1[side]);
            }
            sums
        };
        Ranges { started: sums(|add| add.start), ended: sums(|add| add.end) }
    }

    /// The adds that were invoked before `moment`.
    pub(super) fn started(&self, moment: u64) -> [i128; 2] {
        before(&self.started, moment)
    }

    /// The adds that completed before `moment`.
    pub(super) fn ended(&self, moment: u64) -> [i128; 2] {
        before(&self.ended, moment)
    }

    /// By how much `read` is above the least, and below the most that the adds allow.
    pub(super) fn slack(&self, read: &Event) -> [i128; 2] {
        let (started, ended) = (self.started(read.end), self.ended(read.start));
        [read.number - (ended[0] - started[1]), started[0] - ended[1] - read.number]
    }

    /// Compares each read with the next ones, and with the later ones that have the least slack. Returns
    /// the jump that shows first. `adds`, `reads`: ordered by invocation.
    pub(super) fn jump(&self, adds: &[Event], reads: &[Event]) -> Option<Jump> {
        let slacks: Vec<[i128; 2]> = reads.iter().map(|read| self.slack(read)).collect();
        let mut tightest: Vec<[usize; 2]> = (0..reads.len()).map(|at| [at; 2]).collect();
        for at in (1..reads.len()).rev() {
            for side in 0..2 {
                if slacks[tightest[at][side]][side] < slacks[at - 1][side] {
                    tightest[at - 1][side] = tightest[at][side];
                }
            }
        }
        let mut by_end: Vec<usize> = (0..reads.len()).collect();
        by_end.sort_by_key(|&at| reads[at].end);
        let (mut adds, mut open, mut unknown) = (adds.iter().peekable(), Vec::new(), [0; 2]);
        let mut found: Option<Jump> = None;
        for at in by_end {
            let first = reads[at];
            while let Some(add) = adds.next_if(|add| add.start < first.end) {
                match add.end {
                    u64::MAX => unknown = plus(unknown, add),
                    _ => open.push(add),
                }
            }
            open.retain(|add| add.end > first.end);
            let next = reads.partition_point(|read| read.start < first.end);
            let far = tightest.get(next).into_iter().flatten().copied();
            for later in (next..reads.len()).take(NEIGHBOURS).chain(far) {
                let second = reads[later];
                let spanning = open.iter().filter(|add| add.end > second.start);
                let spanning = spanning.fold(unknown, |sum, add| plus(sum, add));
                // The first read needs some of the adds that the second has no slack for.
                let excess =
                    |side: usize| spanning[side] - slacks[at][1 - side] - slacks[later][side];
                let Some(side) = (0..2).find(|&side| excess(side) > 0) else { continue };
                let limit = second.number - first.number + [1, -1][side] * excess(side);
                if found.as_ref().is_none_or(|found| second.end < found.reads[1].end) {
                    found = Some(Jump { reads: [first, second], limit });
                }
            }
        }
        found
    }
}

fn sizes(add: &Event) -> [i128; 2] {
    [add.number.max(0), (-add.number).max(0)]
}

fn plus(sum: [i128; 2], add: &Event) -> [i128; 2] {
    [0, 1].map(|side| sum[side] + sizes(add)[side])
}

fn before(sums: &[(u64, [i128; 2])], moment: u64) -> [i128; 2] {
    let count = sums.partition_point(|(at, _)| *at < moment);
    count.checked_sub(1).map_or([0; 2], |last| sums[last].1)
}
