//! The calls that send signals or wait for them. A call that a signal interrupts goes to the kernel, which
//! ends or restarts it at once.

use libc::*;

use super::{Action, Outcome, attempt, execute, finish, time_left};
use crate::procfs::Status;
use crate::sys::Tid;
use crate::vdso::NO_TIME;
use crate::world::{Address, Call, Fd, NULL, State, TimeFormat, World};

/// The requests of `ioctl` that set the owner of a file: `FIOSETOWN` and `SIOCSPGRP`.
pub(super) const OWNER_REQUESTS: &[i32] = &[0x8901, 0x8902];

/// `kill` and `rt_sigqueueinfo`.
pub(super) fn kill(world: &mut World, call: &mut Call) -> Outcome {
    let (id, signal): (Tid, i32) = call.arguments();
    send(world, call, signal, processes_with_id(world, call, id), None)
}

pub(super) fn tkill(world: &mut World, call: &mut Call) -> Outcome {
    let (id, signal): (Tid, i32) = call.arguments();
    send_to_thread(world, call, signal, id)
}

/// `tgkill` and `rt_tgsigqueueinfo`.
pub(super) fn tgkill(world: &mut World, call: &mut Call) -> Outcome {
    let (_, id, signal): (Tid, Tid, i32) = call.arguments();
    send_to_thread(world, call, signal, id)
}

pub(super) fn pidfd_send_signal(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, signal): (Fd, i32) = call.arguments();
    let pid = world.descriptors(call.tid).info(fd, "Pid:").map(|pid| pid as Tid);
    let receivers = Vec::from_iter(pid.filter(|pid| world.processes.contains_key(pid)));
    send(world, call, signal, receivers, None)
}

fn send_to_thread(world: &mut World, call: &Call, signal: i32, id: Tid) -> Outcome {
    let thread = world.thread_with_id(call.tid, id);
    let receivers = Vec::from_iter(thread.map(|tid| world.threads[&tid].pid));
    send(world, call, signal, receivers, thread)
}

/// The processes that `kill` reaches with this first argument.
fn processes_with_id(world: &World, call: &Call, id: Tid) -> Vec<Tid> {
    if id > 0 {
        return Vec::from_iter(
            world.thread_with_id(call.tid, id).map(|tid| world.threads[&tid].pid),
        );
    }
    let own = world.threads[&call.tid].pid;
    let inits = &world.process_of(call.tid).inits;
    // The id of the process group, in the namespace at this depth.
    let group = |pid: Tid, depth: usize| {
        Status::of(pid).field("NSpgid").split_whitespace().nth(depth)?.parse::<i64>().ok()
    };
    let is_reached = |pid: &Tid| match id {
        0 => group(*pid, 0) == group(own, 0),
        -1 => *pid != own,
        _ => group(*pid, inits.len()) == Some(-i64::from(id)),
    };
    let visible = world.processes.iter().filter(|(_, process)| process.inits.starts_with(inits));
    visible.map(|(pid, _)| *pid).filter(is_reached).collect()
}

/// `thread`: the only thread of the receiver that may take the signal.
fn send(
    world: &mut World,
    call: &Call,
    signal: i32,
    mut receivers: Vec<Tid>,
    thread: Option<Tid>,
) -> Outcome {
    let own = world.threads[&call.tid].pid;
    if matches!(signal, SIGKILL | SIGSTOP) {
        // These cannot reach process 1 from inside its namespace.
        let init = world.process_of(call.tid).inits.last().copied();
        receivers.retain(|pid| Some(*pid) != init);
    }
    if signal == 0 || receivers.is_empty() {
        return Ok(Action::Pass);
    }

    if signal == SIGCONT && receivers.iter().any(|pid| notices_continuation(*pid, thread)) {
        world.expect_continuation();
        execute(world, call)?;
        for pid in receivers {
            world.set_paused(pid, false);
            world.signalled(pid, thread);
        }
        return Ok(Action::Done);
    }

    match signal {
        SIGSTOP | SIGCONT => {
            for pid in receivers {
                world.set_paused(pid, signal == SIGSTOP);
            }
        }
        SIGKILL => {
            for pid in receivers {
                world.kill(pid);
            }
            world.await_dying();
        }
        _ => {
            execute(world, call)?;
            for pid in &receivers {
                world.signalled(*pid, thread);
            }
            // As in Linux, the first thread of a process has the first chance to take the signal.
            world.next = receivers.first().copied().filter(|pid| thread.is_none() && *pid != own);
            return Ok(Action::Done);
        }
    }
    // The caller may have stopped or killed itself.
    call.skip(0);
    Ok(Action::Done)
}

/// Whether a process has a handler for SIGCONT, or may wait for it. The others need no real signal.
fn notices_continuation(pid: Tid, thread: Option<Tid>) -> bool {
    let status = Status::of(thread.unwrap_or(pid));
    (status.signals("SigCgt") | status.signals("SigBlk")) & (1 << (SIGCONT - 1)) != 0
}

pub(super) fn pause(world: &mut World, call: &mut Call) -> Outcome {
    Ok(sleep_until_signal(world, call, None))
}

pub(super) fn sigsuspend(world: &mut World, call: &mut Call) -> Outcome {
    let (mask,): (Address,) = call.arguments();
    let [mask] = call.read_words(mask).ok_or(EFAULT)?;
    Ok(sleep_until_signal(world, call, Some(mask)))
}

fn sleep_until_signal(world: &mut World, call: &Call, mask: Option<u64>) -> Action {
    if world.is_interrupted(call.tid, mask) { Action::Pass } else { Action::Wait(State::Asleep) }
}

pub(super) fn sigtimedwait(world: &mut World, call: &mut Call) -> Outcome {
    let (set, _, timeout): (Address, Address, Address) = call.arguments();
    let [wanted] = call.read_words(set).ok_or(EFAULT)?;
    let left_ns = time_left(world, call, |call| call.read_timeout(timeout, TimeFormat::Timespec))?;
    let has_wanted =
        world.pending_signals(call.tid).is_some_and(|(_, pending)| pending & wanted != 0);
    if has_wanted || left_ns == 0 {
        return finish(call, attempt(world, call, call.number, call.with(2, NO_TIME))?);
    }
    Ok(sleep_until_signal(world, call, None))
}

pub(super) fn signalfd(world: &mut World, call: &mut Call) -> Outcome {
    world.process_mut(call.tid).has_signalfd = true;
    Ok(Action::Pass)
}

/// The kernel would continue a wait in real time.
pub(super) fn restart_syscall(_: &mut World, _: &mut Call) -> Outcome {
    Err(EINTR.into())
}

/// Notes the action for SIGSEGV, which the kernel may remove when an instruction traps.
pub(super) fn sigaction(world: &mut World, call: &mut Call) -> Outcome {
    let (_, new): (i32, Address) = call.arguments();
    if new != NULL
        && let Some(action @ [handler, ..]) = call.read_words::<4>(new)
    {
        world.process_mut(call.tid).segv_action = (handler != SIG_DFL as u64).then_some(action);
    }
    Ok(Action::Pass)
}

/// The kernel sends SIGIO and SIGURG to the owner of a file without a call of any thread. The owner is
/// nearly always the caller, whose pending signals are therefore watched from now on.
pub(super) fn set_owner(world: &mut World, call: &mut Call) -> Outcome {
    let (_, command, id): (Fd, i32, Tid) = call.arguments();
    let named = if command == F_SETOWN { world.thread_with_id(call.tid, id) } else { None };
    world.process_mut(named.unwrap_or(call.tid)).file_signals.get_or_insert(0);
    Ok(Action::Pass)
}
