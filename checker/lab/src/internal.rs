//! What our own programs need beyond the interface of this crate. It may change in any release.

#![allow(missing_docs, reason = "its modules repeat documented ones")]

pub use crate::disk::ranges::Ranges;
pub use crate::proxy::bottleneck::Bottleneck;
pub use crate::proxy::late::{Late, Lateness};
pub use crate::proxy::observer::Secrets;
pub use crate::proxy::packet::Packet;
pub use crate::proxy::power::PowerSwitch;
pub use crate::proxy::traffic::MessageEvent;
pub use crate::proxy::transport::Transport;
pub use crate::sandbox::buffering::LINE_BUFFERED;
pub use crate::sandbox::clock::check_time;
pub use crate::sandbox::init::{ENDED_PROCESS, SDK_FILE_VARIABLE, is_crash};
pub use crate::sandbox::jobs::Job;
pub use crate::sandbox::obstacles::{obstacle_to_disks, obstacles_to_hosts};
pub use crate::sandbox::root::Root;
pub use crate::sandbox::supervisor::check_seccomp;
pub use crate::sandbox::tcp_timers::dropped_packets;

pub mod budget {
    pub use crate::budget::*;
}

pub mod disk {
    pub use crate::disk::calls::Seen;
    pub use crate::disk::copies::{CallId, DiskCopy, DiskState, Watch};
    pub use crate::disk::failpoint::{Caught, Effect, Wanted, catch, stall_syncs};
    pub use crate::disk::loss::{Image, Rules, Undone};
}

pub mod lock {
    pub use crate::lock::*;
}

pub mod masking {
    pub use crate::masking::*;
}

pub mod scratch {
    pub use crate::scratch::*;
}
