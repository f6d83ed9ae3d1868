//! Executes the instructions that trap because their results would differ from run to run: `rdtsc`,
//! `rdtscp` and `cpuid`.
//!
//! `rdrand` does not trap. On a CPU that can trap `cpuid`, programs are told that `rdrand` is
//! missing.

use std::collections::HashMap;

use libc::{SIGBUS, SIGFPE, SIGILL, SIGSEGV};

use super::World;
use super::signals::bit;
use crate::procfs::Status;
use crate::sys::{self, Registers, Tid};
use crate::vdso::READING_NS;

/// The replies to `cpuid`, by leaf and subleaf.
pub(super) type Leaves = HashMap<(u32, u32), [u32; 4]>;

/// The kernel's `struct sigaction`: handler, flags, restorer and mask.
pub(super) type SignalAction = [u64; 4];

impl World {
    /// Executes the instruction at which a thread has got SIGSEGV. Returns `false` if it is a real fault.
    pub(super) fn emulate_instruction(&mut self, tid: Tid) -> bool {
        let mut registers = sys::registers(tid);
        let mut code = [0; 3];
        sys::read(tid, registers.rip, &mut code);
        match code {
            [0x0f, 0x31, _] => {
                self.read_cycles(tid, &mut registers);
                registers.rip += 2;
            }
            [0x0f, 0x01, 0xf9] => {
                self.read_cycles(tid, &mut registers);
                // The number of the processor.
                registers.rcx = 0;
                registers.rip += 3;
            }
            [0x0f, 0xa2, _] => {
                let leaf = (registers.rax as u32, registers.rcx as u32);
                let reply = *self.leaves.entry(leaf).or_insert_with(|| cpuid(leaf));
                [registers.rax, registers.rbx, registers.rcx, registers.rdx] = reply.map(u64::from);
                registers.rip += 2;
            }
            _ => {
                let is_one_shot =
                    |action: &mut SignalAction| action[1] & libc::SA_RESETHAND as u32 as u64 != 0;
                self.process_mut(tid).segv_action.take_if(is_one_shot);
                return false;
            }
        }
        self.undo_forced_signal(tid, &registers);
        sys::set_registers(tid, &registers);
        self.charge(tid, 1);
        true
    }

    fn read_cycles(&mut self, tid: Tid, registers: &mut Registers) {
        self.now += (self.page.take_readings() + 1) * READING_NS;
        let cycles = self.clock_of(tid).monotonic(self.now);
        registers.rax = cycles & 0xffff_ffff;
        registers.rdx = cycles >> 32;
    }

    /// If a thread traps while it blocks or ignores SIGSEGV, the kernel unblocks the signal, and removes
    /// the handler of the whole process. This restores both.
    fn undo_forced_signal(&mut self, tid: Tid, registers: &Registers) {
        const OTHER_FAULTS: u64 = bit(SIGBUS) | bit(SIGFPE) | bit(SIGILL);
        let mask = sys::signal_mask(tid);
        // Without a handler, no trace shows whether the signal was blocked.
        let mut was_blocked = mask & OTHER_FAULTS == OTHER_FAULTS;
        if let Some(action) = self.process_of(tid).segv_action {
            let status = Status::of(tid);
            let was_removed =
                (status.signals("SigCgt") | status.signals("SigIgn")) & bit(SIGSEGV) == 0;
            if was_removed {
                self.page.set_signal_action(tid, registers, SIGSEGV, action);
            }
            if action[0] != libc::SIG_IGN as u64 {
                was_blocked = was_removed;
            }
        }
        if was_blocked {
            sys::set_signal_mask(tid, mask | bit(SIGSEGV));
        }
    }
}

/// The reply of this processor, without its number and its sources of randomness.
fn cpuid((leaf, subleaf): (u32, u32)) -> [u32; 4] {
    const RDRAND: u32 = 1 << 30;
    const RDSEED: u32 = 1 << 18;
    const RDPID: u32 = 1 << 22;
    sys::trap_instructions(false);
    let std::arch::x86_64::CpuidResult { eax, ebx, ecx, edx } =
        std::arch::x86_64::__cpuid_count(leaf, subleaf);
    sys::trap_instructions(true);
    // Leaves 1, 11 and 31 have the number of the processor.
    match (leaf, subleaf) {
        (1, _) => [eax, ebx & 0xff_ffff, ecx & !RDRAND, edx],
        (7, 0) => [eax, ebx & !RDSEED, ecx & !RDPID, edx],
        (11 | 31, _) => [eax, ebx, ecx, 0],
        _ => [eax, ebx, ecx, edx],
    }
}
