//! The requests of the guest to its scheduler. Without a scheduler, they have no effect.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, BorrowedFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::capture::Event;

/// The first argument of the `prctl` call that carries a request. Linux refuses it.
pub(crate) const MAGIC: u32 = 0x5155_4f52;

static IS_SCHEDULED: AtomicBool = AtomicBool::new(false);
static IS_CAPTURED: AtomicBool = AtomicBool::new(false);

/// The reason why the scheduler has killed all processes but the guest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Halt {
    /// A virtual second took longer than [`Options::stall_max`](crate::Options::stall_max).
    Stalled = 1,
    /// The run did not end soon after an interrupt or [`end_soon`].
    Interrupted,
}

macro_rules! requests {
    ($($name:ident),*) => {
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub(crate) enum Request { $($name),* }

        impl Request {
            #[cfg(target_arch = "x86_64")]
            pub(crate) fn with_number(number: u64) -> Option<Request> {
                [$(Request::$name),*].get(number as usize).copied()
            }
        }
    };
}

requests!(
    Connect,
    SetGroup,
    SetRate,
    SetOffset,
    Attach,
    SetPacketSocket,
    Divert,
    Restore,
    FreeNext,
    AwaitFree,
    Suspend,
    MarkOrigin,
    EndRecord,
    Freeze,
    GetHalt,
    TakeCount,
    EndSoon,
    MarkLog,
    MarkLogCopier,
    GetWriteAge,
    Capture,
    SetPower,
    SetCut,
    GetRealTime,
    GetHaltAge
);

impl Request {
    /// Whether any process may send it, and not only the guest.
    pub(crate) fn is_for_any_process(self) -> bool {
        matches!(self, Request::MarkLog | Request::MarkLogCopier)
    }
}

fn ask(request: Request, arguments: [u64; 3]) -> i64 {
    if request != Request::Connect && !request.is_for_any_process() && !is_scheduled() {
        return -1;
    }
    std::cfg_select! {
        target_arch = "x86_64" => { crate::sys::ask(request as u64, arguments) }
        _ => { let _ = arguments; -1 }
    }
}

fn tell(request: Request, arguments: [u64; 3]) -> bool {
    ask(request, arguments) == 0
}

/// Looks for a scheduler. Returns whether this process is its guest.
pub fn connect() -> bool {
    let reply = ask(Request::Connect, [0; 3]);
    IS_SCHEDULED.store(reply >= 0, Ordering::Relaxed);
    IS_CAPTURED.store(reply > 0, Ordering::Relaxed);
    is_scheduled()
}

/// Whether [`connect`] has found a scheduler.
pub fn is_scheduled() -> bool {
    IS_SCHEDULED.load(Ordering::Relaxed)
}

/// Whether the run has a [`Capture`](crate::capture::Capture).
pub fn is_captured() -> bool {
    IS_CAPTURED.load(Ordering::Relaxed)
}

/// Adds an event with its bytes to the capture, if the run has one. That takes no virtual time, and is not
/// recorded. A free thread may call it too.
pub fn capture(event: &Event, bytes: &[u8]) {
    if !is_captured() {
        return;
    }
    let mut message = serde_json::to_vec(event).expect("an event has no map");
    let event_bytes = message.len();
    message.extend(bytes);
    let address = message.as_ptr().expose_provenance();
    tell(Request::Capture, [address, event_bytes, bytes.len()].map(|number| number as u64));
}

/// Puts the processes that this thread starts, and their children, into a group. The guest is in group 0.
/// Group 1 is called `n1`, and so on. Only threads outside group 0 are stalled.
pub fn set_group_of_children(group: u16) {
    tell(Request::SetGroup, [group.into(), 0, 0]);
}

/// Moves all clocks of a group forward by `jump`, and lets them run at `percent` of the true rate.
pub fn set_clock_rate(group: u16, percent: u32, jump: Duration) {
    tell(Request::SetRate, [group.into(), percent.into(), jump.as_nanos() as u64]);
}

/// Makes the time of day in a group differ from the true time by `offset_ms`.
pub fn set_time_of_day(group: u16, offset_ms: i64) {
    tell(Request::SetOffset, [group.into(), offset_ms as u64, 0]);
}

/// Lets the scheduler forward the IP packets of a host, without delay. `tun`: its nonblocking TUN device.
pub fn attach(address: Ipv4Addr, tun: BorrowedFd<'_>) {
    tell(Request::Attach, [address.to_bits().into(), tun.as_raw_fd() as u64, 0]);
}

/// Sets the nonblocking pair of sockets through which the scheduler sends diverted packets, one in each
/// message. Use [`read_freely`] for them, and [`write_freely`] to deliver one to its TUN device: their
/// headers have numbers that the kernel draws, which must not enter the record.
pub fn set_packet_socket(sender: BorrowedFd<'_>, receiver: BorrowedFd<'_>) {
    tell(Request::SetPacketSocket, [sender.as_raw_fd() as u64, receiver.as_raw_fd() as u64, 0]);
}

/// Sends the packets from one host to another to the guest, instead of forwarding them.
pub fn divert(from: Ipv4Addr, to: Ipv4Addr) {
    tell(Request::Divert, [from.to_bits().into(), to.to_bits().into(), 0]);
}

/// Ends [`divert`]. Returns `false` without effect while the guest has unread packets.
pub fn restore(from: Ipv4Addr, to: Ipv4Addr) -> bool {
    tell(Request::Restore, [from.to_bits().into(), to.to_bits().into(), 0])
}

/// Switches a host off or on: see [`Connections`](crate::connections::Connections).
pub fn set_power(host: Ipv4Addr, has_power: bool) {
    tell(Request::SetPower, [host.to_bits().into(), has_power.into(), 0]);
}

/// Reports whether a link is cut, for the timeouts of TCP.
pub fn set_cut(from: Ipv4Addr, to: Ipv4Addr, is_cut: bool) {
    tell(Request::SetCut, [from.to_bits().into(), to.to_bits().into(), is_cut.into()]);
}

/// Lets the next thread that this one starts run freely, beside the scheduled threads. That is for a server on
/// which they wait inside the kernel, such as that of a file system. It must do nothing but reply.
pub fn free_next_thread() {
    tell(Request::FreeNext, [0; 3]);
}

/// Reads without a stop and without a record. Unless the thread is free, the file must not block.
pub fn read_freely(file: BorrowedFd<'_>, buffer: &mut [u8]) -> io::Result<usize> {
    std::cfg_select! {
        target_arch = "x86_64" => { crate::sys::read_unfiltered(file, buffer) }
        _ => { Ok(rustix::io::read(file, buffer)?) }
    }
}

/// Writes as [`read_freely`] reads.
pub fn write_freely(file: BorrowedFd<'_>, bytes: &[u8]) -> io::Result<usize> {
    std::cfg_select! {
        target_arch = "x86_64" => { crate::sys::write_unfiltered(file, bytes) }
        _ => { Ok(rustix::io::write(file, bytes)?) }
    }
}

/// Waits until all free threads are idle, so that they hold no lock.
pub fn await_free_threads() {
    tell(Request::AwaitFree, [0; 3]);
}

/// For a free thread: keeps the thread that it is serving from returning from its call for this long. `None`:
/// until that thread is killed.
pub fn suspend_caller(time: Option<Duration>) {
    tell(Request::Suspend, [time.map_or(u64::MAX, |time| time.as_nanos() as u64), 0, 0]);
}

/// Declares a file or a pipe to be a log. Writes to it take no virtual time, and do not change the order
/// of threads, so a program with further lines in its log still has the same run. Any process may call it.
pub fn mark_log(log: BorrowedFd<'_>) {
    tell(Request::MarkLog, [log.as_raw_fd() as u64, 0, 0]);
}

/// Declares that this thread only copies from a log. It then runs as soon as it can, outside the order of
/// the other threads. Any process may call it. Returns whether it has a scheduler; its clock is then the true one.
pub fn mark_log_copier() -> bool {
    tell(Request::MarkLogCopier, [0; 3])
}

/// The virtual time since a program last wrote to a file. The guest itself sees only real times of files.
pub fn time_since_write(file: BorrowedFd<'_>) -> Option<Duration> {
    ask(Request::GetWriteAge, [file.as_raw_fd() as u64, 0, 0])
        .try_into()
        .ok()
        .map(Duration::from_nanos)
}

/// Makes this moment time zero of messages, traces and [`Options::stop_at_ns`](crate::Options::stop_at_ns).
pub fn mark_origin() {
    tell(Request::MarkOrigin, [0; 3]);
}

/// Whether the run has taken too much real time. The guest should then end.
pub fn halt() -> Option<Halt> {
    let reply = ask(Request::GetHalt, [0; 3]);
    [Halt::Stalled, Halt::Interrupted].into_iter().find(|halt| *halt as i64 == reply)
}

/// The virtual time since the [`halt`]. Nothing before that moment was affected.
pub fn time_since_halt() -> Duration {
    Duration::from_nanos(ask(Request::GetHaltAge, [0; 3]).try_into().unwrap_or(0))
}

/// Leaves the run as little real time as an interrupt does. A free thread may call it too.
pub fn end_soon() {
    tell(Request::EndSoon, [0; 3]);
}

/// Returns the number of UDP packets between hosts since the previous call.
pub fn take_datagram_count() -> u64 {
    ask(Request::TakeCount, [0; 3]).try_into().unwrap_or(0)
}

/// Leaves all later calls out of the record.
pub fn end_record() {
    tell(Request::EndRecord, [0; 3]);
}

/// The real time that the run has taken. It does not repeat, so call it only after [`end_record`].
pub fn real_time() -> Duration {
    Duration::from_nanos(ask(Request::GetRealTime, [0; 3]).try_into().unwrap_or(0))
}

/// Ends the run, and leaves the processes of all other groups stopped for a debugger.
pub fn freeze() {
    tell(Request::Freeze, [0; 3]);
}
