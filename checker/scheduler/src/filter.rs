//! Compiles the seccomp programs that select the system calls at which a thread stops.
//!
//! This module does not use libseccomp, which would add a dependency on a C library.

use std::collections::BTreeSet;

use libc::{
    BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JGE, BPF_JGT, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W,
    SECCOMP_RET_ALLOW, SECCOMP_RET_TRACE, sock_filter,
};

/// Positions in `struct seccomp_data`.
const NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
const INSTRUCTION_POINTER: u32 = 8;
const ARGUMENTS: u32 = 16;

const X86_64: u32 = 0xc000_003e;

/// A thread stops if either of its filters says so.
pub(crate) struct Filters {
    /// The filter of all processes.
    pub of_all: Vec<sock_filter>,
    /// The further filter of all processes but the guest, which spares the guest their stops.
    pub of_programs: Vec<sock_filter>,
}

/// When a call stops its thread.
#[derive(Clone, Copy)]
pub(crate) enum When {
    Always,
    /// If the argument at this position has one of these values.
    OneOf(u32, &'static [i32]),
    /// Unless all these tests hold.
    Unless(&'static [Test]),
}

/// A test of some bits among 32 that describe a call.
#[derive(Clone, Copy)]
pub(crate) struct Test {
    offset: u32,
    mask: u32,
    value: u32,
}

/// The bits `mask` of the argument at this position are `value`.
pub(crate) const fn bits(position: u32, mask: i32, value: i32) -> Test {
    Test { offset: ARGUMENTS + 8 * position, mask: mask as u32, value: value as u32 }
}

pub(crate) const fn equals(position: u32, value: i32) -> Test {
    bits(position, -1, value)
}

pub(crate) const fn lacks(position: u32, flags: i32) -> Test {
    bits(position, flags, 0)
}

/// Two tests that the call is made by code in the 64 KiB from `address` on.
pub(crate) const fn called_from(address: u64) -> [Test; 2] {
    [
        Test { offset: INSTRUCTION_POINTER, mask: 0xffff_0000, value: address as u32 },
        Test { offset: INSTRUCTION_POINTER + 4, mask: u32::MAX, value: (address >> 32) as u32 },
    ]
}

pub(crate) fn instruction(code: u32, value: u32) -> sock_filter {
    jump(code, value, 0, 0)
}

fn jump(code: u32, value: u32, if_true: usize, if_false: usize) -> sock_filter {
    let distance = |count: usize| u8::try_from(count).expect("the tests of a call are short");
    sock_filter { code: code as u16, jt: distance(if_true), jf: distance(if_false), k: value }
}

fn if_equal(value: u32, if_true: usize, if_false: usize) -> sock_filter {
    jump(BPF_JMP | BPF_JEQ | BPF_K, value, if_true, if_false)
}

fn load(offset: u32) -> sock_filter {
    instruction(BPF_LD | BPF_W | BPF_ABS, offset)
}

fn allow() -> sock_filter {
    instruction(BPF_RET, SECCOMP_RET_ALLOW)
}

fn stop() -> sock_filter {
    instruction(BPF_RET, SECCOMP_RET_TRACE)
}

/// A filter that stops only at the `selected` calls.
pub(crate) fn selecting(selected: &[(i64, When)]) -> Vec<sock_filter> {
    let mut program = start(selected);
    program.push(allow());
    program
}

/// A filter that stops at the `selected` calls, and at all others that are not `allowed`.
pub(crate) fn allowing(selected: &[(i64, When)], allowed: &BTreeSet<i64>) -> Vec<sock_filter> {
    let mut program = start(selected);
    let numbers = Vec::from_iter(allowed.iter().map(|number| *number as u32));
    for range in numbers.chunk_by(|one, next| one + 1 == *next) {
        program.push(jump(BPF_JMP | BPF_JGE | BPF_K, range[0], 0, 2));
        program.push(jump(BPF_JMP | BPF_JGT | BPF_K, range[range.len() - 1], 1, 0));
        program.push(allow());
    }
    program.push(stop());
    program
}

/// The instructions that decide about the `selected` calls. For others, they leave the number loaded.
fn start(selected: &[(i64, When)]) -> Vec<sock_filter> {
    // The calls of 32-bit programs have other numbers. Such a program gets a caveat when it is loaded.
    let mut program = vec![load(ARCHITECTURE), if_equal(X86_64, 1, 0), allow(), load(NUMBER)];
    for (number, when) in selected {
        let body = decide(*when);
        program.push(if_equal(*number as u32, 0, body.len()));
        program.extend(body);
    }
    program
}

fn decide(when: When) -> Vec<sock_filter> {
    let mut body = Vec::new();
    match when {
        When::Always => return vec![stop()],
        When::OneOf(position, values) => {
            body.push(load(ARGUMENTS + 8 * position));
            for (index, value) in values.iter().enumerate() {
                body.push(if_equal(*value as u32, values.len() - index, 0));
            }
        }
        When::Unless(tests) => {
            for (index, test) in tests.iter().enumerate() {
                let later_instructions = 3 * (tests.len() - index - 1);
                body.push(load(test.offset));
                body.push(instruction(BPF_ALU | BPF_AND | BPF_K, test.mask));
                body.push(if_equal(test.value, 0, later_instructions + 1));
            }
        }
    }
    body.extend([allow(), stop()]);
    body
}
