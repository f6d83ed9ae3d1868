//! Finds an order of transactions that respects the dependencies of a level.
//!
//! Weaker levels have fewer dependencies. So the strongly connected components of the graph of all
//! dependencies can be ordered once for all levels, and only the order within them is searched
//! again. This is true for lists, but not for registers, whose versions may have an order in which
//! a later component comes first.

use super::cycle::{self, Cycle};
use super::found::Version;
use super::graph::{Components, Edge, Graph, Kind, View};
use super::level::Level;
use super::limits::{Effort, FEW_TRANSACTIONS, Limits};
use super::reason::{Why, why};
use super::replay::Moment;
use super::solver::{self, Question, Solution};
use super::weak::Weak;
use super::{repair, timeline};
use crate::history::Transactions;

/// Memory up to which the SAT solver starts quickly.
const CHEAP_BYTES: usize = 64 << 20;

/// Maximum memory of the SAT solver for [`Effort::Moderate`].
const MODERATE_BYTES: usize = 256 << 20;

/// The dependencies between transactions, prepared for the search at all levels.
pub(super) struct Orders {
    /// The components of the graph of all dependencies; `None` for registers.
    groups: Option<Components>,
    /// The dependencies within the components of `groups`. For registers, all dependencies.
    pub graph: Graph,
    /// The versions whose order is unknown, in a list for each key and component.
    unordered: Vec<Vec<Version>>,
}

/// The result of the search for an order at one level.
pub(super) enum Order {
    /// A schedule that respects all dependencies.
    Possible(Vec<Moment>),
    /// The dependencies have cycles. Contains some of them, but none that a weaker level forbids,
    /// too.
    Cyclic(Vec<Cycle>),
    /// There is a cycle for each order of the versions, even if only these transactions happened.
    Impossible(Vec<u32>),
    /// The limits were too low to decide.
    Unknown,
}

impl Orders {
    pub(super) fn new(graph: Graph, unordered: Vec<Vec<Version>>, are_lists: bool) -> Orders {
        if !are_lists {
            return Orders { groups: None, graph, unordered };
        }
        let rules = Level::StrictSerializable.rules();
        let groups = Components::new(&View { graph: &graph, rules });
        let group = |version: &Version| groups.of[version.writer as usize];
        let unordered = unordered.into_iter().flat_map(|mut versions| {
            versions.sort_by_key(group);
            let groups = versions.chunk_by(|one, other| group(one) == group(other));
            groups
                .filter(|versions| versions.len() > 1)
                .map(<[Version]>::to_vec)
                .collect::<Vec<_>>()
        });
        let unordered = unordered.collect();
        let graph = graph.cyclic_part(&groups);
        Orders { groups: Some(groups), graph, unordered }
    }

    /// Finds an order that respects the dependencies of `level`.
    /// `likely`: for each transaction, its place in an order that probably needs few changes.
    /// `is_violated`: whether the level is known to be violated, so that only cycles matter.
    pub(super) fn find(
        &self,
        transactions: &Transactions,
        level: Level,
        likely: Option<&[u32]>,
        is_violated: bool,
        limits: &Limits,
    ) -> Order {
        let view = View { graph: &self.graph, rules: level.rules() };
        let components = Components::new(&view);
        if !components.cyclic.is_empty() {
            let is_snapshot = view.rules.is_snapshot;
            let why = |from, to, kind| why(transactions, from, to, kind, is_snapshot);
            return Order::Cyclic(cycle::find(&view, &components, &why));
        }
        // No read shows the elements that were appended to a list after its last read, so their
        // order matters only for snapshots.
        let are_lists = self.groups.is_some();
        let is_open = view.rules.kinds.has(Kind::Rw) && (view.rules.is_snapshot || !are_lists);
        if !is_open || self.unordered.is_empty() {
            return Order::Possible(self.moments(&view, &components));
        }
        if is_violated {
            return Order::Unknown;
        }
        let mut places = vec![0; view.graph.transactions as usize];
        for (place, &point) in (0..).zip(&components.order) {
            if let Some(known) = places.get_mut(view.node(point) as usize) {
                *known = place;
            }
        }
        let likely = likely.unwrap_or(&places);
        let guessed = self.guess(likely);
        self.with(&view, &guessed).unwrap_or_else(|| {
            match self.solve(transactions, &view, &components, likely, limits) {
                Solution::Possible(edges) => {
                    self.with(&view, &edges).expect("the solver has checked that there is no cycle")
                }
                Solution::Impossible(suspects) => Order::Impossible(suspects),
                Solution::Unknown => Order::Unknown,
            }
        })
    }

    /// Orders the versions: by repairs, and where these fail, with the SAT solver.
    fn solve(
        &self,
        transactions: &Transactions,
        view: &View<'_>,
        components: &Components,
        likely: &[u32],
        limits: &Limits,
    ) -> Solution {
        if limits.effort() == Effort::Spare && limits.spare() == 0 {
            return Solution::Unknown;
        }
        let times = timeline::estimate(transactions, &self.graph);
        let places = timeline::places(view, components, &times);
        let repaired = repair::solve(view, &self.unordered, places, limits);
        let bytes = || solver::bytes(view, &self.unordered);
        let is_cheap = || transactions.all.len() <= FEW_TRANSACTIONS && bytes() <= CHEAP_BYTES;
        let is_worthwhile = match (&repaired, limits.effort()) {
            (Solution::Possible(_), _) => false,
            // The solver finds contradictions among fewer transactions.
            (Solution::Impossible(_), _) | (Solution::Unknown, Effort::Slight | Effort::Spare) => {
                is_cheap()
            }
            (Solution::Unknown, Effort::Moderate) => bytes() <= MODERATE_BYTES,
            (Solution::Unknown, Effort::Full) => true,
        };
        if !is_worthwhile || !limits.have_time() {
            return repaired;
        }
        match solver::solve(view, &self.unordered, likely, limits) {
            Solution::Unknown => repaired,
            solved => {
                debug_assert!(!matches!(
                    (&repaired, &solved),
                    (Solution::Impossible(_), Solution::Possible(_))
                ));
                solved
            }
        }
    }

    /// Finds an order for a level for which [`Level::is_weak`] is true.
    pub(super) fn find_weak(
        &self,
        transactions: &Transactions,
        weak: &Weak<'_>,
        level: Level,
        limits: &Limits,
    ) -> Order {
        let Some(more) = weak.edges(level, limits) else { return Order::Unknown };
        let graph = self.graph.with(&more);
        let view = View { graph: &graph, rules: level.rules() };
        let components = Components::new(&view);
        if components.cyclic.is_empty() {
            return Order::Possible(self.moments(&view, &components));
        }
        let why = |from, to, kind| match kind {
            Kind::Older => weak.reason(level, from, to).map(|older| Why::Older(older, level)),
            _ => why(transactions, from, to, kind, false),
        };
        Order::Cyclic(cycle::find(&view, &components, &why))
    }

    /// Returns an order that also respects the dependencies `more`; `None` if there is none.
    fn with(&self, view: &View<'_>, more: &[Edge]) -> Option<Order> {
        let graph = self.graph.with(more);
        let view = View { graph: &graph, ..*view };
        let components = Components::new(&view);
        let is_possible = components.cyclic.is_empty();
        is_possible.then(|| Order::Possible(self.moments(&view, &components)))
    }

    /// Returns the dependencies that follow if the versions of each key were written in the order
    /// in which `likely` has their transactions.
    fn guess(&self, likely: &[u32]) -> Vec<Edge> {
        let mut edges = Vec::new();
        for versions in &self.unordered {
            let mut versions: Vec<&Version> = versions.iter().collect();
            versions.sort_unstable_by_key(|version| likely[version.writer as usize]);
            for pair in versions.windows(2) {
                edges.extend(Question { one: pair[0], other: pair[1] }.edges());
            }
        }
        edges
    }

    /// Returns a schedule. It follows the order of `groups`, and within a group that of
    /// `components`.
    fn moments(&self, view: &View<'_>, components: &Components) -> Vec<Moment> {
        let order = match &self.groups {
            Some(groups) if groups.cyclic.is_empty() && !view.rules.is_snapshot => {
                groups.order.clone()
            }
            Some(groups) => merged(groups, view, components),
            None => components.order.clone(),
        };
        let points = order.iter().filter(|&&point| view.node(point) < view.graph.transactions);
        if view.rules.is_snapshot {
            let moment = |&point: &u32| match point & 1 {
                0 => Moment::Start(point / 2),
                _ => Moment::End(point / 2),
            };
            return points.map(moment).collect();
        }
        points.flat_map(|&point| [Moment::Start(point), Moment::End(point)]).collect()
    }
}

/// Returns the points of `components`, sorted by the component of `groups` to which they belong.
fn merged(groups: &Components, view: &View<'_>, components: &Components) -> Vec<u32> {
    let group = |node: u32| (u32::MAX - groups.of[node as usize]) as usize;
    let mut next = vec![usize::MAX; groups.order.len()];
    for (place, &node) in (0..).zip(&groups.order) {
        let next = &mut next[group(node)];
        *next = (*next).min(view.start(place) as usize);
    }
    let mut order = vec![0; components.order.len()];
    for &point in &components.order {
        let next = &mut next[group(view.node(point))];
        order[*next] = point;
        *next += 1;
    }
    order
}
