//! A kind of fault: a row of properties. The rest of the checker treats kinds only by these.

use std::cmp::Ordering;
use std::fmt::{self, Debug, Display};
use std::ops::Deref;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::aim::Target::{self, All, Leader, Minority, One};
use super::fault::Fault;
use super::injection::{Clock, Injection};
use super::kinds::{ALL, RESERVED_COUNT, disk, own};
use super::parameters::{Fields, Parameters};
use super::strength::Strength;
use super::supply::{Options, Supply, aimed};

/// A kind of fault, as `--nemesis` names it. Kinds are ordered as in [`ALL`].
#[derive(Clone, Copy, Serialize)]
#[serde(into = "&'static str")]
pub struct Kind(pub(crate) &'static Row);

/// The properties of a [`Kind`].
pub struct Row {
    /// The name on the command line and in files.
    pub name: &'static str,
    /// What the system and the machine must offer.
    pub needs: Needs,
    /// The least number of nodes.
    pub nodes_min: u16,
    /// What it means if a fault has no effect.
    pub idle: Idle,
    /// How the faults may wrong a sound system if the checker cannot answer its system calls.
    pub limit_without_seccomp: Option<&'static str>,
    /// Whether its faults are aimed at single calls to a simulated disk.
    pub hits_calls: bool,
    /// Whether `all` has it only for a system that claims to survive it.
    pub is_opt_in: bool,
    /// Whether signals suffice for its faults, so that a single node can have them without a sandbox.
    pub needs_only_signals: bool,
    /// Whether it has no effect on nodes that send nothing to each other.
    pub affects_only_messages: bool,
    /// Whether its faults limit the rate of links. Only a search has it in `all`, in seeds of their own.
    pub limits_rate: bool,
    /// Whether its faults take their nodes away completely, so that others must take over.
    pub needs_failover: bool,
    /// Whether only one of its faults can be active at a time.
    pub is_one_at_a_time: bool,
    /// Present if a run with this kind also restarts its nodes before the final reads.
    pub restart: Option<Restart>,
    /// Its weight among the spaced faults of a search. By default 1, or 0 if storms have it.
    pub spaced_weight: Option<f64>,
    /// Whether every search of a single node, and of a cluster, must have an effective fault of it.
    pub is_essential_alone: bool,
    /// See `is_essential_alone`.
    pub is_essential_in_cluster: bool,
    /// Whether storms have it although it needs disks.
    pub(crate) is_quick: bool,
    pub(crate) aims: Aims,
    /// The target without which a run on several nodes has not tested this kind.
    pub(crate) required_target: Option<Target>,
    /// The names under which its faults are stored, the plain fault first. Empty for `name` alone.
    pub(crate) variants: &'static [&'static str],
    /// Returns the function that draws its faults.
    pub(crate) draw: fn(Kind, &Options) -> Supply,
    /// Converts a drawn fault to the one that a [`Script`](crate::faults::Script) chooses.
    pub(crate) choose: fn(Fault, &Options) -> Fault,
    /// Converts a fault without an effect to the one that repeats it. A second call changes nothing.
    pub(crate) repeat: fn(Fault) -> Fault,
    /// Present if a user can state the strength of its faults.
    pub(crate) with_strength: Option<WithStrength>,
    /// Whether its faults can be aimed at single links.
    pub(crate) acts_on_links: bool,
    /// Reads the parameters of a stored fault. Fails if the fault cannot be of this kind.
    pub(crate) read: Read,
    /// Returns the implementation of a fault without parameters.
    pub(crate) build: Build,
}

/// Returns the fault with a strength, without an aim. Fails with the strengths that it accepts, also for `None`.
pub(crate) type WithStrength = fn(Kind, Option<Strength>, Clock) -> Result<Fault, &'static str>;

type Read = fn(&Fault, &Fields) -> Result<Parameters, String>;

type Build = fn(&Fault) -> Box<dyn Injection>;

/// How nodes are restarted, from the mildest way to the harshest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs, reason = "the names say all")]
pub enum Restart {
    InOrder,
    OneByOne,
    Together,
    WithoutUnsyncedWrites,
}

/// Something that faults need, and that not every system or machine has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Needs {
    /// Only processes and a network.
    Nothing,
    /// Disks that the checker simulates.
    Disks,
    /// Clocks that the checker can set.
    Clocks,
    /// Commands that change members.
    Members,
    /// TCP connections.
    Tcp,
    /// Nodes that may have several processes.
    Processes,
    /// Checksums of the system's own. Without them, a sound system may fail.
    Checksums,
    /// Commands in the description of the system.
    Commands,
}

/// What it means if a fault has no effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Idle {
    /// The run has not tested the fault, and repeats it.
    Repeated,
    /// The fault was skipped. One effective fault of its kind suffices.
    Skipped,
    /// As `Skipped`, but the fault has still ended its nodes.
    Lossless,
    /// The system may seldom or never do what the fault affects. The fault is repeated for longer
    /// each time; then `all` leaves its kind out, for this reason.
    Unused(&'static str),
}

/// What the faults of a kind can be aimed at.
#[derive(Clone, Copy)]
pub(crate) enum Aims {
    Nothing,
    Links,
    /// `allowed`: the targets that users may request. `revealing`: those that a script chooses, the
    /// most revealing first.
    Nodes {
        allowed: &'static [Target],
        revealing: &'static [Target],
    },
}

impl Aims {
    /// Allows every target.
    pub(crate) const fn revealing(revealing: &'static [Target]) -> Aims {
        Aims::Nodes { allowed: &[Leader, One, Minority, All], revealing }
    }
}

impl Row {
    /// A kind that needs nothing, and whose faults have only a target.
    pub(crate) const fn new(name: &'static str, build: Build) -> Row {
        Row {
            name,
            needs: Needs::Nothing,
            nodes_min: 1,
            idle: Idle::Repeated,
            limit_without_seccomp: None,
            hits_calls: false,
            is_opt_in: false,
            needs_only_signals: false,
            affects_only_messages: false,
            limits_rate: false,
            needs_failover: false,
            is_one_at_a_time: false,
            restart: None,
            spaced_weight: None,
            is_essential_alone: false,
            is_essential_in_cluster: false,
            is_quick: false,
            aims: Aims::revealing(&[Leader, One]),
            required_target: None,
            variants: &[],
            draw: |kind, options| aimed(options, Fault::new(kind)),
            choose: |fault, _| fault,
            repeat: |fault| fault,
            with_strength: None,
            acts_on_links: false,
            read: |_, _| Ok(Parameters::None),
            build,
        }
    }

    /// As [`Row::new`], but each fault has parameters, which determine its implementation.
    pub(crate) const fn with_parameters(name: &'static str, read: Read) -> Row {
        Row { read, ..Row::new(name, |fault| panic!("{} needs parameters", fault.kind())) }
    }

    pub(crate) fn variants(&self) -> &[&'static str] {
        if self.variants.is_empty() { std::slice::from_ref(&self.name) } else { self.variants }
    }
}

impl Kind {
    /// Whether every search of this number of nodes must have an effective fault of it.
    pub fn is_essential(self, nodes: u16) -> bool {
        if nodes == 1 { self.is_essential_alone } else { self.is_essential_in_cluster }
    }

    /// The position in [`ALL`]. The kinds of a description share the first one that is not reserved.
    pub(crate) fn number(self) -> usize {
        ALL.iter().position(|kind| *kind == self).unwrap_or(RESERVED_COUNT)
    }

    /// Whether only a node with its state on a disk survives its faults.
    pub fn needs_durable_state(self) -> bool {
        self.restart.is_some() || matches!(self.needs, Needs::Disks | Needs::Processes)
    }

    /// Whether its faults have their effect at their start, however soon they are healed.
    pub fn is_instant(self) -> bool {
        self.restart.is_some()
            || matches!(self.needs, Needs::Processes | Needs::Members)
            || [disk::ERROR, disk::CORRUPT].contains(&self)
    }

    /// Finds a kind among `known`.
    pub fn find(name: &str, known: &[Kind]) -> Result<Kind, String> {
        let kind = known.iter().copied().find(|kind| kind.name == name);
        kind.ok_or_else(|| {
            format!("expected {}, all or none, found {name:?}", Kind::join(known, ", "))
        })
    }

    /// Reads a stored name. One that the checker does not know is that of a description's fault.
    pub(crate) fn stored(name: &str) -> Result<Kind, String> {
        name.parse().or_else(|why| own::kind(name).or(Err(why)))
    }

    /// Joins the names of `kinds`.
    pub fn join(kinds: &[Kind], separator: &str) -> String {
        kinds.iter().map(|kind| kind.name).collect::<Vec<&str>>().join(separator)
    }
}

impl Deref for Kind {
    type Target = Row;

    fn deref(&self) -> &Row {
        self.0
    }
}

impl FromStr for Kind {
    type Err = String;

    fn from_str(name: &str) -> Result<Kind, String> {
        Kind::find(name, ALL)
    }
}

impl<'de> Deserialize<'de> for Kind {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Kind, D::Error> {
        Kind::stored(&String::deserialize(from)?).map_err(serde::de::Error::custom)
    }
}

impl From<Kind> for &'static str {
    fn from(kind: Kind) -> &'static str {
        kind.name
    }
}

impl PartialEq for Kind {
    fn eq(&self, other: &Kind) -> bool {
        self.name == other.name
    }
}

impl Eq for Kind {}

impl Ord for Kind {
    fn cmp(&self, other: &Kind) -> Ordering {
        (self.number(), self.name).cmp(&(other.number(), other.name))
    }
}

impl PartialOrd for Kind {
    fn partial_cmp(&self, other: &Kind) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name)
    }
}

impl Debug for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name)
    }
}
