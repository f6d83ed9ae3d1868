//! `epoll`, `poll` and `select`. The scheduler polls its own copies of the files, and the kernel gets
//! the call when it cannot wait.

use libc::{EFAULT, EINVAL, pollfd};
use rustix::event::PollFlags;

use super::{Action, Outcome, attempt, finish, rewind, time_left};
use crate::clock::{MILLISECOND, NEVER};
use crate::vdso::NO_TIME;
use crate::world::{Address, Call, Fd, NULL, State, Stream, TimeFormat, World};

/// The most files of one call.
const FILES_MAX: u32 = 1 << 20;

/// The position of `revents` in a `struct pollfd`.
const REVENTS_OFFSET: usize = 6;

/// The timeout of a call: the position of its argument, and its form.
#[derive(Clone, Copy)]
enum Timeout {
    Milliseconds(usize),
    /// A pointer to a `timespec` that the kernel only reads.
    Constant(usize),
    /// A pointer to a time that the kernel replaces by the time that is left.
    Updated(usize, TimeFormat),
}

/// What differs among these calls.
struct Wait {
    /// Copies of its files. `None` if one is on a disk, and so always ready, or is not open.
    files: Option<Vec<(Stream, PollFlags)>>,
    timeout: Timeout,
    /// The address of the signal mask during the call, or null.
    mask: Address,
    /// The memory that the call reads and overwrites.
    sets: Vec<Set>,
}

struct Set {
    address: Address,
    before: Vec<u8>,
    /// Its contents after a timeout.
    empty: Vec<u8>,
}

pub(super) fn epoll_wait(world: &mut World, call: &mut Call) -> Outcome {
    epoll(world, call, Timeout::Milliseconds(3), NULL)
}

pub(super) fn epoll_pwait(world: &mut World, call: &mut Call) -> Outcome {
    epoll(world, call, Timeout::Milliseconds(3), call.raw[4])
}

pub(super) fn epoll_pwait2(world: &mut World, call: &mut Call) -> Outcome {
    epoll(world, call, Timeout::Constant(3), call.raw[4])
}

fn epoll(world: &mut World, call: &mut Call, timeout: Timeout, mask: Address) -> Outcome {
    let (fd, _, events_max): (Fd, Address, i32) = call.arguments();
    let descriptors = world.descriptors(call.tid);
    // The kernel refuses other arguments at once.
    let Some(epoll) = descriptors.stream(fd) else { return Ok(Action::Pass) };
    if events_max <= 0 || !descriptors.is_epoll(fd) {
        return Ok(Action::Pass);
    }
    let files = Some(vec![(epoll, PollFlags::IN)]);
    wait(world, call, Wait { files, timeout, mask, sets: Vec::new() })
}

pub(super) fn poll(world: &mut World, call: &mut Call) -> Outcome {
    poll_list(world, call, Timeout::Milliseconds(2), NULL)
}

pub(super) fn ppoll(world: &mut World, call: &mut Call) -> Outcome {
    poll_list(world, call, Timeout::Updated(2, TimeFormat::Timespec), call.raw[3])
}

fn poll_list(world: &mut World, call: &mut Call, timeout: Timeout, mask: Address) -> Outcome {
    let (address, count): (Address, u32) = call.arguments();
    if count > FILES_MAX {
        return Err(EINVAL.into());
    }
    let mut bytes = call.read_bytes(address, size_of::<pollfd>() * count as usize).ok_or(EFAULT)?;
    let mut wanted = Vec::new();
    for entry in bytes.as_chunks_mut::<{ size_of::<pollfd>() }>().0 {
        entry[REVENTS_OFFSET..].fill(0);
        let word = u64::from_le_bytes(*entry);
        let fd = word as Fd;
        if fd >= 0 {
            wanted.push((fd, PollFlags::from_bits_retain((word >> 32) as u16)));
        }
    }
    let sets = vec![Set { address, before: bytes.clone(), empty: bytes }];
    wait(world, call, Wait { files: streams(world, call, wanted), timeout, mask, sets })
}

pub(super) fn select(world: &mut World, call: &mut Call) -> Outcome {
    select_sets(world, call, Timeout::Updated(4, TimeFormat::Timeval), NULL)
}

pub(super) fn pselect6(world: &mut World, call: &mut Call) -> Outcome {
    let mask_and_size = call.raw[5];
    let [mask] = if mask_and_size == NULL {
        [NULL]
    } else {
        call.read_words(mask_and_size).ok_or(EFAULT)?
    };
    select_sets(world, call, Timeout::Updated(4, TimeFormat::Timespec), mask)
}

fn select_sets(world: &mut World, call: &mut Call, timeout: Timeout, mask: Address) -> Outcome {
    let (count, reads, writes, errors): (i32, Address, Address, Address) = call.arguments();
    let count = u32::try_from(count).map_err(|_| EINVAL)?.min(FILES_MAX);
    let mut wanted = Vec::new();
    let mut sets = Vec::new();
    for (address, events) in
        [(reads, PollFlags::IN), (writes, PollFlags::OUT), (errors, PollFlags::PRI)]
    {
        if address == NULL {
            continue;
        }
        let bits = call.read_bytes(address, count.div_ceil(64) as usize * 8).ok_or(EFAULT)?;
        let is_set = |fd: &u32| bits[*fd as usize / 8] >> (fd % 8) & 1 == 1;
        wanted.extend((0..count).filter(is_set).map(|fd| (fd as Fd, events)));
        sets.push(Set { address, empty: vec![0; bits.len()], before: bits });
    }
    wait(world, call, Wait { files: streams(world, call, wanted), timeout, mask, sets })
}

fn streams(
    world: &World,
    call: &Call,
    wanted: Vec<(Fd, PollFlags)>,
) -> Option<Vec<(Stream, PollFlags)>> {
    let descriptors = world.descriptors(call.tid);
    wanted.into_iter().map(|(fd, events)| Some((descriptors.stream(fd)?, events))).collect()
}

fn wait(world: &mut World, call: &mut Call, Wait { files, timeout, mask, sets }: Wait) -> Outcome {
    let left_ns = time_left(world, call, |call| timeout.read(call))?;
    let mask = if mask == NULL { None } else { Some(call.read_words::<1>(mask).ok_or(EFAULT)?[0]) };
    if world.is_interrupted(call.tid, mask) {
        return pass_interrupted(world, call, timeout, left_ns);
    }

    // A poll from here would hide a ready signalfd from epoll.
    let has_signalfd = world.may_have_ready_signalfd(call.tid);
    let is_ready = files.as_ref().is_none_or(|files| {
        let is_ready = |(file, events): &(Stream, PollFlags)| file.is_ready(*events);
        world.is_known_ready(call.tid) || (!has_signalfd && files.iter().any(is_ready))
    });
    let returns_at_once = files.is_some() && !matches!(timeout, Timeout::Updated(..));
    if is_ready && returns_at_once {
        return Ok(Action::Pass);
    }

    if is_ready || has_signalfd {
        let result = attempt(world, call, call.number, timeout.zero(call))?;
        if result != 0 || left_ns == 0 {
            timeout.write_left(call, left_ns);
            return finish(call, result);
        }
        for set in &sets {
            call.write_bytes(set.address, &set.before);
        }
        rewind(world, call)?;
    } else if left_ns == 0 {
        for set in &sets {
            call.write_bytes(set.address, &set.empty);
        }
        timeout.write_left(call, 0);
        return Ok(Action::Reply(0));
    }

    Ok(match files {
        Some(files) if !is_ready => Action::Wait(State::Files(files)),
        // The call ignores the event that the copy has, as `select` does with a closed peer of a writer.
        _ => Action::Retry,
    })
}

/// Lets the kernel end a call for a pending signal. It does that without a wait.
fn pass_interrupted(world: &mut World, call: &Call, timeout: Timeout, left_ns: u64) -> Outcome {
    if !matches!(timeout, Timeout::Updated(..)) {
        return Ok(Action::Pass);
    }
    super::execute(world, call)?;
    timeout.write_left(call, left_ns);
    Ok(Action::Done)
}

impl Timeout {
    fn read(self, call: &Call) -> Result<u64, i32> {
        match self {
            Timeout::Milliseconds(position) => {
                let milliseconds = u64::try_from(call.raw[position] as i32);
                Ok(milliseconds.map_or(NEVER, |milliseconds| milliseconds * MILLISECOND))
            }
            Timeout::Constant(position) => {
                call.read_timeout(call.raw[position], TimeFormat::Timespec)
            }
            Timeout::Updated(position, format) => call.read_timeout(call.raw[position], format),
        }
    }

    /// The arguments of the call with a timeout of zero.
    fn zero(self, call: &Call) -> [u64; 6] {
        match self {
            Timeout::Milliseconds(position) => call.with(position, 0),
            Timeout::Constant(position) | Timeout::Updated(position, _) => {
                call.with(position, NO_TIME)
            }
        }
    }

    fn write_left(self, call: &Call, left_ns: u64) {
        if let Timeout::Updated(position, format) = self {
            // Linux ignores an error here, too.
            call.write_optional(call.raw[position], &format.words(left_ns));
        }
    }
}
