//! Serves the requests of [`guest`](crate::guest), and the calls of its free threads.

use super::{Action, Call, fail};
use crate::clock::{MILLISECOND, SECOND};
use crate::guest::Request;
use crate::sys::{self, Tid};
use crate::world::World;

fn request(call: &Call) -> Option<Request> {
    Request::ALL.get(call.arguments[1] as usize).copied().filter(|_| call.number == libc::SYS_prctl)
}

impl World {
    pub(super) fn control(&mut self, call: &Call) -> Action {
        let Some(request) = request(call).filter(|_| self.threads[&call.tid].pid == self.guest)
        else {
            return Action::Pass;
        };
        let [_, _, first, second, third, _] = call.arguments;
        let link = (first as u32, second as u32);
        match request {
            Request::Connect | Request::Suspend => {}
            Request::SetGroup | Request::SetRate | Request::SetOffset => {
                let group = first as u16;
                self.clocks.resize(self.clocks.len().max(usize::from(group) + 1), self.clocks[0]);
                let (clock, date) =
                    (&mut self.clocks[usize::from(group)], self.date_s * SECOND + self.now);
                match request {
                    Request::SetRate => clock.set_rate(self.now, second, third),
                    Request::SetOffset => clock.set_time_of_day(
                        self.now,
                        date.wrapping_add(second.wrapping_mul(MILLISECOND)),
                    ),
                    _ => self.thread_mut(call.tid).group_of_children = group,
                }
                let waiting = self.threads.iter().filter(|(_, it)| it.group == group && it.waits());
                for tid in waiting.map(|(tid, _)| *tid).collect::<Vec<Tid>>() {
                    self.set_due(tid);
                }
            }
            Request::Attach => {
                self.network.hosts.extend(self.copy(call, second).map(|tun| (first as u32, tun)))
            }
            Request::SetWakeUpFd => self.network.wake_up_fd = self.copy(call, first),
            Request::Divert => {
                // What was sent before must not be affected.
                self.network.forward(vec![true; self.network.hosts.len()]);
                self.network.diverted.insert(link);
            }
            Request::Restore if !self.network.packets.is_empty() => return fail(libc::EAGAIN),
            Request::Restore => drop(self.network.diverted.remove(&link)),
            Request::TakePacket => {
                let Some(packet) = self.network.packets.pop_front() else {
                    return fail(libc::EAGAIN);
                };
                let packet = &packet[..packet.len().min(second as usize)];
                sys::write(call.tid, first, packet);
                return Action::Reply(packet.len() as i64);
            }
            Request::PutPacket => {
                let packet = call.bytes(first, second.min(1 << 16) as usize);
                if self.network.deliver(&packet).is_none() {
                    return fail(libc::EHOSTUNREACH);
                }
            }
            Request::FreeNext => self.thread_mut(call.tid).frees_next = true,
            Request::AwaitFree => self.await_free_threads(),
            Request::MarkOrigin => self.origin = Some(self.now),
            Request::EndRecord => self.record.end(),
            Request::GetHalt => {
                return Action::Reply(self.progress.halt.map_or(0, |halt| halt as i64));
            }
            Request::TakeCount => {
                return Action::Reply(std::mem::take(&mut self.network.datagrams));
            }
            Request::EndSoon => self.progress.start_ending(),
            Request::Freeze => {
                self.is_frozen = true;
                return Action::Done;
            }
        }
        Action::Reply(0)
    }

    /// Prepares the call of a free thread, which the kernel then executes.
    pub fn serve_free(&mut self, tid: Tid, call: &Call) {
        let is_wake = call.arguments[1] as i32 & libc::FUTEX_CMD_MASK == libc::FUTEX_WAKE;
        if request(call) == Some(Request::Suspend) {
            self.suspend_running(call.arguments[2]);
        } else if request(call) == Some(Request::EndSoon) {
            self.progress.start_ending();
        } else if call.number == libc::SYS_futex && is_wake && self.threads.contains_key(&tid) {
            self.wake_futex(call, call.arguments[0], u32::MAX);
        } else if self.threads.contains_key(&tid) {
            self.forget_closed(call);
        }
    }
}
