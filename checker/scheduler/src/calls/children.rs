//! The ends of processes, and the waits of their parents. The kernel does not know which processes the
//! scheduler has stopped, so these are reported here.

use libc::*;

use super::{Action, Outcome, attempt, finish, rewind};
use crate::sys::Tid;
use crate::world::{Address, Call, Change, NULL, State, World};

/// A `struct rusage` in which no time has passed.
const NO_USAGE: [u64; size_of::<rusage>() / 8] = [0; _];

/// The position of `si_pid` in a `siginfo_t`.
const CHILD_OFFSET: u64 = 16;

pub(super) fn wait4(world: &mut World, call: &mut Call) -> Outcome {
    const CONTINUED: i32 = 0xffff;
    let (id, status, options, usage): (Tid, Address, i32, Address) = call.arguments();
    let mut result = attempt(world, call, SYS_wait4, call.with(2, (options | WNOHANG) as u64))?;
    if result == 0
        && let Some((child, change)) =
            take_change(world, call, Some(id).filter(|id| *id > 0), options)
    {
        result = child.into();
        let code = if change == Change::Stopped { W_STOPCODE(SIGSTOP) } else { CONTINUED };
        if status != NULL {
            call.write_bytes(status, &code.to_le_bytes());
        }
    }
    if result == 0 && options & WNOHANG == 0 {
        return wait_for_child(world, call);
    }
    if result > 0 {
        call.write_optional(usage, &NO_USAGE);
    }
    finish(call, result)
}

pub(super) fn waitid(world: &mut World, call: &mut Call) -> Outcome {
    let (id_type, id, info, options, usage): (u32, Tid, Address, i32, Address) = call.arguments();
    // The call returns 0 in any case, and names the child only there.
    let info = if info == NULL { crate::vdso::SCRATCH } else { info };
    let arguments = [id_type.into(), id as u64, info, (options | WNOHANG) as u64, usage, 0];
    let result = attempt(world, call, SYS_waitid, arguments)?;
    if result == 0 && call.read_int(info + CHILD_OFFSET) == Some(0) {
        let only = (id_type == P_PID).then_some(id);
        if let Some((child, change)) = take_change(world, call, only, options) {
            let (code, signal) = if change == Change::Stopped {
                (CLD_STOPPED, SIGSTOP)
            } else {
                (CLD_CONTINUED, SIGCONT)
            };
            let fields = [SIGCHLD, 0, code, 0, child, 0, signal];
            call.write_bytes(info, fields.map(i32::to_le_bytes).as_flattened());
        } else if options & WNOHANG == 0 {
            return wait_for_child(world, call);
        }
    }
    if result == 0 {
        call.write_optional(usage, &NO_USAGE);
    }
    finish(call, result)
}

/// Finds a child that has stopped or continued, if `options` ask for that. Returns its id for the
/// caller. `only`: the id of the wanted child.
fn take_change(
    world: &mut World,
    call: &Call,
    only: Option<Tid>,
    options: i32,
) -> Option<(Tid, Change)> {
    let own = world.threads[&call.tid].pid;
    let depth = world.process_of(call.tid).inits.len();
    for (pid, process) in &mut world.processes {
        if process.parent != own {
            continue;
        }
        let Some(change) = process.unreported else { continue };
        let id = *world.threads[pid].ids.get(depth)?;
        let flag = if change == Change::Stopped { WSTOPPED } else { WCONTINUED };
        if options & flag != 0 && only.is_none_or(|only| only == id) {
            if options & WNOWAIT == 0 {
                process.unreported = None;
            }
            return Some((id, change));
        }
    }
    None
}

fn wait_for_child(world: &mut World, call: &Call) -> Outcome {
    if world.is_interrupted(call.tid, None) {
        // With this result, the kernel restarts the call or lets it fail, as the handler of the signal says.
        const RESTART: i32 = 512;
        return finish(call, super::error(RESTART));
    }
    rewind(world, call)?;
    Ok(Action::Wait(State::Child))
}

pub(super) fn exit(world: &mut World, call: &mut Call) -> Outcome {
    let pid = world.threads[&call.tid].pid;
    if world.threads.values().filter(|thread| thread.pid == pid).count() == 1 {
        return exit_group(world, call);
    }
    if call.tid != pid {
        return Ok(Action::Pass);
    }
    world.end_first_thread(pid);
    Ok(Action::Done)
}

pub(super) fn exit_group(world: &mut World, call: &mut Call) -> Outcome {
    let pid = world.threads[&call.tid].pid;
    world.kill_namespace(pid);
    world.end_waits(pid);
    world.resume_to_end(call.tid);
    Ok(Action::Done)
}
