//! Chooses where a spinning thread is preempted. The interrupt hits any instruction of its loop, so the
//! thread is then stepped around that loop, to a place that does not depend on the interrupt.

use std::hash::{DefaultHasher, Hash, Hasher};

use crate::sys::Registers;

/// The most instructions of a loop. A longer one, or one that counts its rounds, stops at any place.
const STEPS_MAX: usize = 5_000;

pub(super) struct Preemption {
    /// Selects the place. It differs from one preemption to the next, because the thread may hold a lock at
    /// any single place.
    salt: u64,
    /// The hash of the registers before each step of the first round.
    round: Vec<u64>,
    /// After that round, the hash at which the thread stops.
    target: Option<u64>,
    steps: usize,
}

impl Preemption {
    pub(super) fn new(salt: u64) -> Preemption {
        Preemption { salt, round: Vec::new(), target: None, steps: 0 }
    }

    pub(super) fn has_stepped(&self) -> bool {
        self.steps > 0
    }

    /// Whether the thread, which has stopped with these registers, must execute one more instruction.
    pub(crate) fn needs_step(&mut self, registers: &Registers) -> bool {
        let Registers {
            rip,
            rsp,
            rbp,
            rax,
            rbx,
            rcx,
            rdx,
            rsi,
            rdi,
            r8,
            r9,
            r10,
            r11,
            r12,
            r13,
            r14,
            r15,
            ..
        } = *registers;
        self.needs_step_at(&[
            rip, rsp, rbp, rax, rbx, rcx, rdx, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15,
        ])
    }

    fn needs_step_at(&mut self, state: &[u64]) -> bool {
        let mut hasher = DefaultHasher::new();
        (self.salt, state).hash(&mut hasher);
        let place = hasher.finish();

        if self.target.is_none() {
            if self.round.first() == Some(&place) {
                self.target = self.round.iter().copied().min();
            } else {
                self.round.push(place);
            }
        }
        self.steps += 1;
        self.target != Some(place) && self.round.len() <= STEPS_MAX && self.steps <= 2 * STEPS_MAX
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The instruction at which a loop of this length stops, if it is interrupted at `start`.
    fn stop(salt: u64, length: u64, start: u64) -> u64 {
        let mut preemption = Preemption::new(salt);
        let mut places = (start..).map(|step| step % length);
        places.find(|place| !preemption.needs_step_at(&[*place])).expect("it stops")
    }

    #[test]
    fn place_depends_on_the_salt_and_not_on_the_interrupt() {
        for length in [1, 2, 90] {
            assert!((0..length).all(|start| stop(7, length, start) == stop(7, length, 0)));
        }
        assert!(BTreeSet::from_iter((0..10).map(|salt| stop(salt, 90, 0))).len() > 5);
        assert_eq!(stop(0, u64::MAX, 0), STEPS_MAX as u64);
    }
}
