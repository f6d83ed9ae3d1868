//! Finds short cycles of transactions, in which each must come before the next one. Short cycles
//! are easy to check by hand.

use std::collections::VecDeque;

use super::graph::{Components, Edge, Kind, Rules, View};
use super::level::Level;
use super::reason::Why;

/// A cycle of transactions. Each must come before the next one, and the last one before the first.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cycle {
    /// The pairs of consecutive transactions; at least two.
    pub links: Vec<Link>,
}

/// A transaction that must come before another one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Link {
    /// The earlier transaction.
    pub from: u32,
    /// The later transaction.
    pub to: u32,
    /// The reason for this order.
    pub why: Why,
}

/// Number of visited points after which the search looks for no further cycles. See [`View`] for
/// *points*.
const VISITS_MAX: usize = 100_000;

/// Finds cycles that the level of `view` forbids and weaker levels allow. Returns a short one for
/// each of `components` that has any, until the search takes too long.
/// `why`: derives the reason for a dependency again from the transactions alone.
pub(super) fn find(
    view: &View<'_>,
    components: &Components,
    why: &impl Fn(u32, u32, Kind) -> Option<Why>,
) -> Vec<Cycle> {
    let mut search = Search::new(view, components);
    let mut cycles = Vec::new();
    for range in &components.cyclic {
        if search.visits > VISITS_MAX {
            break;
        }
        let path =
            search.shortest(&components.order[range.clone()], |kind| view.rules.own.has(kind));
        let links = path.map(|path| links(view, &path));
        let cycle = links.and_then(|links| explained(&links, &view.rules, why));
        cycles.extend(cycle);
    }
    cycles
}

/// A dependency: the earlier point, the later point, and the kind, which is `None` from the start
/// of a transaction to its end.
pub(super) type Hop = (u32, u32, Option<Kind>);

/// A search for short paths in the graph of dependencies.
pub(super) struct Search<'a> {
    view: &'a View<'a>,
    components: &'a Components,
    /// For each point: the number of the latest search that reached it, from 1, and the dependency
    /// by which it did.
    reached: Vec<(u32, Hop)>,
    paths: u32,
    visits: usize,
}

impl<'a> Search<'a> {
    pub(super) fn new(view: &'a View<'a>, components: &'a Components) -> Search<'a> {
        let reached = vec![(0, (0, 0, None)); view.len() as usize];
        Search { view, components, reached, paths: 0, visits: 0 }
    }

    /// Finds a short cycle that contains one of `points` and a dependency for which `is_special` is
    /// true. `None` if there is none.
    pub(super) fn shortest(
        &mut self,
        points: &[u32],
        is_special: impl Fn(Kind) -> bool,
    ) -> Option<Vec<Hop>> {
        let mut shortest: Option<Vec<Hop>> = None;
        for &from in points {
            let mut next = 0;
            while let Some((to, kind)) = self.view.next(from, &mut next) {
                if !kind.is_some_and(&is_special) {
                    continue;
                }
                let length_max = shortest.as_ref().map_or(usize::MAX, |path| path.len() - 2);
                if let Some(mut path) = self.path(to, from, length_max) {
                    path.push((from, to, kind));
                    shortest = Some(path);
                }
                let is_short = shortest.as_ref().is_some_and(|path| path.len() <= 2);
                if is_short || (shortest.is_some() && self.visits > VISITS_MAX) {
                    return shortest;
                }
            }
        }
        shortest
    }

    /// Returns a shortest path from `from` to `to`. `None` if there is none with at most
    /// `length_max` dependencies.
    pub(super) fn path(&mut self, from: u32, to: u32, length_max: usize) -> Option<Vec<Hop>> {
        let group = |point: u32| self.components.of[point as usize];
        // Components are numbered in the order in which they must come.
        if group(from) > group(to) {
            return None;
        }
        self.paths += 1;
        let mut queue = VecDeque::from([(from, 0)]);
        while let Some((point, length)) = queue.pop_front() {
            if point == to {
                let mut path = Vec::with_capacity(length);
                let mut end = to;
                while end != from {
                    let (_, hop) = self.reached[end as usize];
                    path.push(hop);
                    end = hop.0;
                }
                path.reverse();
                return Some(path);
            }
            if length == length_max {
                return None;
            }
            let mut next = 0;
            while let Some((end, kind)) = self.view.next(point, &mut next) {
                let reached = &mut self.reached[end as usize];
                if group(end) <= group(to) && end != from && reached.0 != self.paths {
                    self.visits += 1;
                    *reached = (self.paths, (point, end, kind));
                    queue.push_back((end, length + 1));
                }
            }
        }
        None
    }
}

/// Converts `path`, a cycle of points, to dependencies between transactions. Leaves out all other
/// nodes of the graph.
pub(super) fn links(view: &View<'_>, path: &[Hop]) -> Vec<Edge> {
    let is_transaction = |point: u32| view.node(point) < view.graph.transactions;
    let first = path.iter().position(|hop| is_transaction(hop.0)).expect("time has no cycles");
    let (mut links, mut left) = (Vec::new(), None);
    for &(from, to, kind) in path[first..].iter().chain(&path[..first]) {
        // Only the step from the start of a transaction to its end has no kind.
        let Some(kind) = kind else { continue };
        let (from, kind) = *left.get_or_insert((view.node(from), kind));
        if is_transaction(to) {
            links.push((from, view.node(to), kind));
            left = None;
        }
    }
    links
}

/// Returns the cycle that consists of `links`, with a reason for each dependency, and shortened if
/// possible. It starts with the transaction that was invoked first. `None` if a dependency has no
/// reason, or if `rules` allow the cycle.
pub(super) fn explained(
    links: &[Edge],
    rules: &Rules,
    why: &impl Fn(u32, u32, Kind) -> Option<Why>,
) -> Option<Cycle> {
    let link = |&(from, to, kind): &_| Some(Link { from, to, why: why(from, to, kind)? });
    let mut cycle = Cycle { links: links.iter().map(link).collect::<Option<Vec<Link>>>()? };
    cycle.take_shortcuts(rules, why);
    let earliest = (0..cycle.links.len()).min_by_key(|&at| cycle.links[at].from)?;
    cycle.links.rotate_left(earliest);
    cycle.is_forbidden(rules).then_some(cycle)
}

impl Cycle {
    /// The pairs of consecutive transactions.
    pub(super) fn order(&self) -> impl Iterator<Item = (u32, u32)> {
        self.links.iter().map(|link| (link.from, link.to))
    }

    /// Whether the cycle is impossible at this level.
    pub fn violates(&self, level: Level) -> bool {
        let is_known = |link: &Link| match link.why {
            Why::Older(_, weakest) => level.implies(weakest),
            _ => true,
        };
        self.is_forbidden(&level.rules()) && self.links.iter().all(is_known)
    }

    /// The name that the checker Elle gives this anomaly, such as `G2-item-realtime`.
    pub fn name(&self) -> String {
        let has = |kind: Kind| self.links.iter().any(|link| link.why.kind() == kind);
        let name = match self.missed() {
            _ if has(Kind::Older) => return String::from("cyclic-versions"),
            0 if has(Kind::Wr) => "G1c",
            0 => "G0",
            1 => "G-single-item",
            _ if self.has_adjacent_misses() => "G2-item",
            _ => "G-nonadjacent-item",
        };
        let suffix = match () {
            () if has(Kind::RealTime) => "-realtime",
            () if has(Kind::Process) => "-process",
            () => "",
        };
        format!("{name}{suffix}")
    }

    /// Whether it is Adya's G0: all its links are between writes.
    pub(crate) fn is_write_cycle(&self) -> bool {
        self.links.iter().all(|link| link.why.kind() == Kind::Ww)
    }

    /// The number of links whose first transaction missed a write of the second one.
    pub fn missed(&self) -> usize {
        self.links.iter().filter(|link| link.why.is_miss()).count()
    }

    /// Whether some transaction missed a write of the next one in the cycle, which missed a write,
    /// too.
    pub fn has_adjacent_misses(&self) -> bool {
        let next = self.links.iter().cycle().skip(1);
        self.links.iter().zip(next).any(|(one, next)| one.why.is_miss() && next.why.is_miss())
    }

    pub(super) fn is_forbidden(&self, rules: &Rules) -> bool {
        self.links.len() > 1
            && self.links.iter().all(|link| rules.kinds.has(link.why.kind()))
            && !(rules.is_snapshot && self.has_adjacent_misses())
    }

    /// Removes transactions that the cycle does not need: those between two visits of the same
    /// transaction, or between two transactions of which one had ended before the other started.
    fn take_shortcuts(&mut self, rules: &Rules, why: &impl Fn(u32, u32, Kind) -> Option<Why>) {
        // Longer cycles are hard to read in any case, and shortening them takes long.
        const LENGTH_MAX: usize = 100;
        let mut start = 0;
        while start < self.links.len() && self.links.len() <= LENGTH_MAX {
            match self.shortcut(start, rules, why) {
                Some(shorter) => (*self, start) = (shorter, 0),
                None => start += 1,
            }
        }
    }

    /// Returns a shorter cycle that `rules` forbid, without some of the links from `start` on.
    /// `None` if there is none.
    fn shortcut(
        &self,
        start: usize,
        rules: &Rules,
        why: &impl Fn(u32, u32, Kind) -> Option<Why>,
    ) -> Option<Cycle> {
        let mut links = self.links.clone();
        links.rotate_left(start);
        let from = links[0].from;
        (1..links.len()).rev().find_map(|end| {
            let to = links[end].from;
            let rest = &links[end..];
            let candidates = if to == from {
                [Some(rest.to_vec()), Some(links[..end].to_vec())]
            } else {
                let kind = [Kind::Process, Kind::RealTime].into_iter().find_map(|kind| {
                    why(from, to, kind).filter(|why| end > 1 && rules.kinds.has(why.kind()))
                });
                let direct = kind.map(|why| [&[Link { from, to, why }], rest].concat());
                [direct, None]
            };
            let cycles = candidates.into_iter().flatten().map(|links| Cycle { links });
            cycles.into_iter().find(|cycle| cycle.is_forbidden(rules))
        })
    }
}
