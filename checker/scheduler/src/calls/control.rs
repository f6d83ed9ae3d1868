//! Serves the requests of [`guest`](crate::guest).

use libc::{EAGAIN, EBADF};

use super::{Action, Outcome};
use crate::capture::Event;
use crate::clock::{MILLISECOND, SECOND};
use crate::guest::{MAGIC, Request};
use crate::network::PacketSocket;
use crate::world::{Call, Descriptor, Fd, World};

/// Whether the call only reports an event, which must leave no trace in the run.
pub(super) fn is_report(call: &Call) -> bool {
    let (option, request): (i32, u64) = call.arguments();
    let is_report = matches!(
        Request::with_number(request),
        Some(Request::Capture | Request::SetPower | Request::SetCut)
    );
    call.number == libc::SYS_prctl && option == MAGIC as i32 && is_report
}

pub(super) fn request(world: &mut World, call: &mut Call) -> Outcome {
    let (_, number, first, second, third): (u64, u64, u64, u64, u64) = call.arguments();
    let is_guest = world.threads[&call.tid].pid == world.guest;
    let request =
        Request::with_number(number).filter(|request| is_guest || request.is_for_any_process());
    let Some(request) = request else { return Ok(Action::Pass) };

    let copy =
        |world: &World, fd: u64| world.descriptors(call.tid).copy(fd as Fd).map_err(|_| EBADF);
    match request {
        Request::Connect => return Ok(Action::Reply(world.capture.is_some().into())),
        Request::Suspend => {}
        Request::Capture => world.capture_from_guest(call),
        Request::SetGroup => {
            add_clock(world, first as u16);
            world.thread_mut(call.tid).group_of_children = first as u16;
        }
        Request::SetRate => set_clock_rate(world, first as u16, second, third),
        Request::SetOffset => set_time_of_day(world, first as u16, second as i64),
        Request::Attach => world.network.hosts.push((first as u32, copy(world, second)?)),
        Request::SetPacketSocket => {
            let socket =
                PacketSocket { sender: copy(world, first)?, receiver: copy(world, second)? };
            world.network.packet_socket = Some(socket);
        }
        Request::Divert => {
            // What was sent before must not be affected.
            world.forward_packets(vec![true; world.network.hosts.len()]);
            world.network.diverted.insert((first as u32, second as u32));
        }
        Request::Restore if world.network.has_unread_packets() => return Err(EAGAIN.into()),
        Request::Restore => drop(world.network.diverted.remove(&(first as u32, second as u32))),
        Request::SetPower => world.change_peers(|peers, now| {
            peers.set_power((first as u32).into(), second != 0, now);
        }),
        Request::SetCut => world.change_peers(|peers, now| {
            peers.set_cut((first as u32).into(), (second as u32).into(), third != 0, now);
        }),
        Request::FreeNext => world.thread_mut(call.tid).frees_next = true,
        Request::AwaitFree => world.await_free_threads(),
        Request::MarkOrigin => {
            world.origin = Some(world.now);
            world.capture(Event::Origin, Vec::new());
        }
        Request::MarkLog => {
            let inode = match world.descriptors(call.tid).get(first as Fd).ok_or(EBADF)? {
                Descriptor::Stream(stream) => Some(stream.inode),
                file => file.stored_inode(),
            };
            world.inodes.logs.extend(inode);
        }
        Request::MarkLogCopier => world.thread_mut(call.tid).copies_log = true,
        Request::GetWriteAge => {
            let inode =
                world.descriptors(call.tid).get(first as Fd).and_then(|file| file.stored_inode());
            let written = inode.and_then(|inode| world.inodes.written.get(&inode)).ok_or(EBADF)?;
            return Ok(Action::Reply((world.now - written) as i64));
        }
        Request::EndRecord => {
            world.record.end();
            let peers = &mut world.network.dead_peers;
            peers.update_all(world.now);
            world.half_open = peers.connections.half_open();
        }
        Request::GetHalt => {
            return Ok(Action::Reply(world.real_time.halt.map_or(0, |(halt, _)| halt as i64)));
        }
        Request::GetHaltAge => {
            let age = world.real_time.halt.map_or(0, |(_, time)| world.now - time);
            return Ok(Action::Reply(age as i64));
        }
        Request::GetRealTime => {
            return Ok(Action::Reply(world.real_time.elapsed().as_nanos() as i64));
        }
        Request::TakeCount => {
            return Ok(Action::Reply(std::mem::take(&mut world.network.datagrams)));
        }
        Request::EndSoon => world.real_time.start_ending(),
        Request::Freeze => {
            world.is_frozen = true;
            return Ok(Action::Done);
        }
    }
    Ok(Action::Reply(0))
}

/// Gives a new group the clock of the guest.
fn add_clock(world: &mut World, group: u16) {
    let count = world.clocks.len().max(usize::from(group) + 1);
    world.clocks.resize(count, world.clocks[0]);
}

fn set_clock_rate(world: &mut World, group: u16, percent: u64, jump_ns: u64) {
    add_clock(world, group);
    world.clocks[usize::from(group)].set_rate(world.now, percent, jump_ns);
    update_waits(world, group);
}

fn set_time_of_day(world: &mut World, group: u16, offset_ms: i64) {
    add_clock(world, group);
    let true_time = world.date_s * SECOND + world.now;
    let time = true_time.wrapping_add_signed(offset_ms.wrapping_mul(MILLISECOND as i64));
    world.clocks[usize::from(group)].set_time_of_day(world.now, time);
    update_waits(world, group);
}

/// Moves the ends of the waits of a group after a change of its clock.
fn update_waits(world: &mut World, group: u16) {
    let waiting =
        world.threads.iter().filter(|(_, thread)| thread.group == group && thread.waits());
    for tid in Vec::from_iter(waiting.map(|(tid, _)| *tid)) {
        world.set_due(tid);
    }
}
