//! The kinds of faults. Each file has the rows of its kinds, and implements `Injection` for them.

pub mod bandwidth;
pub mod clock;
pub mod cpu;
pub mod disk;
pub mod kill;
pub(crate) mod late;
pub mod links;
pub mod member;
pub mod own;
pub mod partition;
pub mod pause;
pub mod terminate;
pub(crate) mod voters;

use super::active::{Links, Others, Scene, cut, cut_off, for_all, reached};
use super::aim::{Aim, Shape, Target};
use super::cluster::{Cluster, Command};
use super::fault::Fault;
use super::injection::{Blocks, Clock, Hold, Injection, Traits};
use super::kind::{Aims, Idle, Kind, Needs, Row};
use super::parameters::{Fields, Parameters, parse};
use super::strength::Strength;
use super::struck::FaultyState;
use super::supply::{Bag, Options, Supply, aimed, few, in_turn};

/// All kinds but those of a description. Add a kind at the end: the faults that a seed draws depend on this order.
pub const ALL: &[Kind] = &[
    kill::KILL,
    pause::PAUSE,
    partition::PARTITION,
    links::LOSS,
    links::DELAY,
    links::DUPLICATE,
    links::REORDER,
    links::CORRUPT,
    links::RESET,
    clock::CLOCK,
    kill::RESTART_ALL,
    kill::POWER_LOSS,
    disk::FULL,
    disk::SLOW,
    cpu::CPU,
    kill::MEMORY,
    member::MEMBER,
    disk::ERROR,
    disk::CORRUPT,
    bandwidth::BANDWIDTH,
    terminate::TERMINATE,
];

/// The first kinds of `ALL`, whose names a description cannot use. A description written for an earlier release may
/// have given its own fault the name of a later kind.
pub(crate) const RESERVED_COUNT: usize = 19;

/// All kinds, with those of a description, ascending. One of `own` replaces a kind with the same name.
pub fn with_own(own: &[Kind]) -> Vec<Kind> {
    let mut kinds = ALL.to_vec();
    kinds.retain(|kind| !own.contains(kind));
    kinds.extend(own);
    kinds.sort();
    kinds
}
