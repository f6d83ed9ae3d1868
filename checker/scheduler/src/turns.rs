//! The loop that gives threads their turns.

use std::io;
use std::process::Command;

use crate::calls::{self, Effect};
use crate::clock::after_call;
use crate::sys::{self, Tid};
use crate::world::World;
use crate::{Options, Summary};

/// The most calls in one turn of a thread.
const TURN_MAX: u32 = 40;

/// See [`crate::run`].
pub(crate) fn run(guest: Command, options: Options) -> io::Result<Summary> {
    let filters = calls::table::filters();
    let mut world = World::start(guest, options, &filters)?;
    sys::trap_instructions(true);
    let ran = take_turns(&mut world);
    sys::trap_instructions(false);
    ran?;
    world.finish()
}

fn take_turns(world: &mut World) -> io::Result<()> {
    while !world.is_over() {
        if let Some(tid) = world.choose()? {
            take_turn(world, tid);
        }
    }
    Ok(())
}

/// Lets a thread run until it waits, or has made a drawn number of calls.
fn take_turn(world: &mut World, tid: Tid) {
    let copies_log = world.threads[&tid].copies_log;
    let mut end = world.calls;
    if !copies_log {
        end += u64::from(world.choices.u32(1..=TURN_MAX));
    }

    while (world.next.is_none() || copies_log) && !world.is_frozen && world.may_run(tid) {
        if let Some(call) = world.thread_mut(tid).call.take() {
            let effect = calls::effect(world, &call);
            // A turn ends only before a call that counts, so that the others cannot change the order.
            if effect == Effect::Shared && world.calls >= end {
                world.thread_mut(tid).call = Some(call);
                break;
            }
            calls::serve(world, call, effect);
        } else {
            world.resume(tid, false);
        }
        world.steps += 1;
    }
    if !copies_log {
        // The next thread must not see how often this one has read the clock.
        world.now = after_call(world.now);
    }
}
