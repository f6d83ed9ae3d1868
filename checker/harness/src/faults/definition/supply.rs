//! How a kind draws the targets and the parameters of its faults.

use std::ops::RangeInclusive;

use fastrand::Rng;
use quorate_client::wire::NodeId;

use super::aim::Target;
use super::fault::Fault;
use super::injection::Clock;
use super::kind::Kind;

/// Constraints of a schedule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Options {
    /// The kinds of faults to use; empty for a run without faults. Duplicates have no effect.
    pub kinds: Vec<Kind>,
    /// Approximate time between the starts of two faults.
    pub interval_ms: u64,
    /// Time by which every fault is healed.
    pub time_limit_ms: u64,
    /// The nodes of the cluster; must not be empty.
    pub nodes: Vec<NodeId>,
    /// Whether the proxy can see votes, so that voters can be killed.
    pub sees_votes: bool,
    /// Whether the leader can be found. Otherwise, faults are aimed at random nodes instead.
    pub finds_leader: bool,
    /// The clock that clock faults set.
    pub clock: Clock,
}

/// Draws the faults of one kind, one after another.
pub(crate) type Supply = Box<dyn FnMut(&mut Rng) -> Fault>;

/// Draws each item once before any item repeats.
pub(crate) struct Bag<T> {
    all: Vec<T>,
    left: Vec<T>,
}

impl<T: Clone> Bag<T> {
    pub(crate) fn new(all: Vec<T>) -> Bag<T> {
        Bag { all, left: Vec::new() }
    }

    pub(crate) fn draw(&mut self, random: &mut Rng) -> T {
        if self.left.is_empty() {
            self.left.clone_from(&self.all);
            random.shuffle(&mut self.left);
        }
        self.left.pop().expect("a bag is never empty")
    }
}

impl Bag<Target> {
    /// Creates the bag of one kind of fault. So each kind affects the leader as often as other
    /// targets.
    pub(crate) fn of_targets(options: &Options) -> Bag<Target> {
        Bag::new(few(options.nodes.len()).into_iter().chain([Target::All]).collect())
    }
}

/// Draws each of these faults once before any repeats. `faults` must not be empty.
pub(crate) fn in_turn(faults: Vec<Fault>) -> Supply {
    let mut faults = Bag::new(faults);
    Box::new(move |random| faults.draw(random))
}

/// Draws only the target of `fault`.
pub(crate) fn aimed(options: &Options, fault: Fault) -> Supply {
    let mut targets = Bag::of_targets(options);
    Box::new(move |random| fault.clone().at(targets.draw(random)))
}

/// Returns the targets whose loss leaves a quorum in a cluster of at least three nodes. Leaves out
/// a minority of one node, which is the same as `One`.
pub(crate) fn few(nodes: usize) -> Vec<Target> {
    let minority = (Target::Minority.of(nodes) > 1).then_some(Target::Minority);
    [Target::Leader, Target::One].into_iter().chain(minority).collect()
}

/// Draws a number so that each order of magnitude is equally likely.
pub fn draw_logarithmic(random: &mut Rng, range: RangeInclusive<f64>) -> f64 {
    range.start() * (range.end() / range.start()).powf(random.f64())
}

/// Draws one of `choices`, each with its weight. Some weight must be positive.
pub fn draw_weighted<T: Copy>(random: &mut Rng, choices: &[(T, f64)]) -> T {
    choose_weighted(random.f64(), choices)
}

/// As [`draw_weighted`], with a given number from 0 to below 1 in place of a random one.
pub fn choose_weighted<T: Copy>(position: f64, choices: &[(T, f64)]) -> T {
    let mut left = position * choices.iter().map(|(_, weight)| weight).sum::<f64>();
    for (choice, weight) in choices {
        left -= weight;
        if left < 0.0 {
            return *choice;
        }
    }
    choices.iter().rfind(|(_, weight)| *weight > 0.0).expect("some weight is positive").0
}
