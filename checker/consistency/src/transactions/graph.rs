//! The graph of dependencies: each edge leads from a transaction to one that must come later.
//!
//! Two kinds of nodes are not transactions. A *moment* stands for the latest commits before some
//! invocations, so that real time takes only a few edges for each transaction. A *gap* stands
//! between all transactions that read the last known state of a key and all that changed it later.

use std::ops::{BitOr, Range};

/// The reason why a node must come before another one. *The first* and *the second* are the
/// transactions of the edge.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub(super) enum Kind {
    /// The second overwrote a write of the first, or appended after it.
    Ww,
    /// The second read a write of the first.
    Wr,
    /// The first missed a write of the second.
    Rw,
    /// The first changed the state that it had read, and missed a write of the second. So the
    /// second wrote later than the first, if no update was lost.
    RwAfterUpdate,
    /// The second half of an `rw` dependency, which starts at a gap.
    RwFromGap,
    /// Both belong to the same process, which executed them in this order.
    Process,
    /// The first committed before the second was invoked. Edges from and to moments have this kind,
    /// too.
    RealTime,
    /// A third transaction knew both, but read a key from the second. So the first wrote the key
    /// earlier; see `weak`.
    Older,
}

/// A set of kinds of dependencies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Kinds(u8);

impl Kinds {
    pub(super) const WW: Kinds = Kinds(1 << Kind::Ww as u8);
    pub(super) const WR: Kinds = Kinds(1 << Kind::Wr as u8);
    pub(super) const RW: Kinds =
        Kinds(1 << Kind::Rw as u8 | 1 << Kind::RwAfterUpdate as u8 | 1 << Kind::RwFromGap as u8);
    pub(super) const PROCESS: Kinds = Kinds(1 << Kind::Process as u8);
    pub(super) const REAL_TIME: Kinds = Kinds(1 << Kind::RealTime as u8);
    pub(super) const OLDER: Kinds = Kinds(1 << Kind::Older as u8);

    pub(super) fn has(self, kind: Kind) -> bool {
        self.0 >> kind as u8 & 1 == 1
    }
}

impl BitOr for Kinds {
    type Output = Kinds;

    fn bitor(self, other: Kinds) -> Kinds {
        Kinds(self.0 | other.0)
    }
}

/// The cycles that a level forbids.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Rules {
    /// The kinds of dependencies that must not form a cycle.
    pub kinds: Kinds,
    /// Whether cycles with two adjacent `rw` dependencies are allowed.
    pub is_snapshot: bool,
    /// The kinds that no weaker level has. Each cycle that only this level forbids contains one of
    /// them.
    pub own: Kinds,
}

impl Rules {
    /// The points that an edge connects; see [`View`].
    pub(super) fn points(&self, (from, to, kind): Edge) -> (u32, u32) {
        let (start, end) = (|node: u32| node << 1, |node: u32| node << 1 | 1);
        match kind {
            _ if !self.is_snapshot => (from, to),
            Kind::Rw => (start(from), end(to)),
            Kind::RwFromGap => (end(from), end(to)),
            _ => (end(from), start(to)),
        }
    }
}

/// An edge: the earlier node, the later node, and the reason for this order.
pub(super) type Edge = (u32, u32, Kind);

/// A graph of dependencies. Nodes are numbers: first the transactions, then moments and gaps.
pub(super) struct Graph {
    /// The number of nodes that are transactions.
    pub transactions: u32,
    /// For each node, the position of its first edge in `ends`. The last element is the number of
    /// edges.
    starts: Vec<u32>,
    ends: Vec<(u32, Kind)>,
}

impl Graph {
    pub(super) fn new(transactions: u32, nodes: u32, edges: &[Edge]) -> Graph {
        assert!(nodes < 1 << 30, "nodes are doubled for snapshot isolation, and numbered twice");
        let mut starts = vec![0; nodes as usize + 1];
        for &(from, ..) in edges {
            starts[from as usize + 1] += 1;
        }
        for node in 0..nodes as usize {
            starts[node + 1] += starts[node];
        }
        let mut next = starts.clone();
        let mut ends = vec![(0, Kind::Ww); edges.len()];
        for &(from, to, kind) in edges {
            let next = &mut next[from as usize];
            ends[*next as usize] = (to, kind);
            *next += 1;
        }
        Graph { transactions, starts, ends }
    }

    pub(super) fn len(&self) -> u32 {
        self.starts.len() as u32 - 1
    }

    pub(super) fn edges_of(&self, node: u32) -> &[(u32, Kind)] {
        &self.ends[self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize]
    }

    /// For each node, whether it has an edge.
    pub(super) fn connected(&self) -> Vec<bool> {
        let mut is_connected = vec![false; self.len() as usize];
        for (from, to, _) in self.edges() {
            (is_connected[from as usize], is_connected[to as usize]) = (true, true);
        }
        is_connected
    }

    /// Returns the graph without the edges between different components. It has the same cycles.
    pub(super) fn cyclic_part(&self, components: &Components) -> Graph {
        if components.cyclic.is_empty() {
            return Graph::new(self.transactions, self.len(), &[]);
        }
        let group = |node: u32| components.of[node as usize];
        let edges = self.edges().filter(|&(from, to, _)| group(from) == group(to));
        Graph::new(self.transactions, self.len(), &edges.collect::<Vec<Edge>>())
    }

    /// Returns the graph with only the edges of these `kinds`.
    pub(super) fn only(&self, kinds: Kinds) -> Graph {
        let edges: Vec<Edge> = self.edges().filter(|&(.., kind)| kinds.has(kind)).collect();
        Graph::new(self.transactions, self.len(), &edges)
    }

    /// Returns the graph with the additional edges `more`.
    pub(super) fn with(&self, more: &[Edge]) -> Graph {
        let edges: Vec<Edge> = self.edges().chain(more.iter().copied()).collect();
        Graph::new(self.transactions, self.len(), &edges)
    }

    fn edges(&self) -> impl Iterator<Item = Edge> {
        (0..self.len())
            .flat_map(|from| self.edges_of(from).iter().map(move |&(to, kind)| (from, to, kind)))
    }
}

/// The part of a graph that one consistency level uses.
///
/// Its vertices are *points*. At most levels, each node is one point. For snapshot isolation, it is
/// two: its start and its end. A transaction starts after the transactions on which it depends have
/// ended. A transaction that it missed ends after it has started. So the cycles of points are
/// exactly the cycles without two adjacent `rw` dependencies, and an order of the points is a
/// schedule.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub graph: &'a Graph,
    pub rules: Rules,
}

impl View<'_> {
    /// The number of points.
    pub(super) fn len(&self) -> u32 {
        self.graph.len() << self.shift()
    }

    pub(super) fn node(&self, point: u32) -> u32 {
        point >> self.shift()
    }

    /// Returns the next point that must come after `point`, and the kind of the dependency, which
    /// is `None` from the start of a node to its end. `next`: the state of the iteration, first 0.
    pub(super) fn next(&self, point: u32, next: &mut u32) -> Option<(u32, Option<Kind>)> {
        let edges = self.graph.edges_of(self.node(point));
        if !self.rules.is_snapshot {
            while let Some(&(to, kind)) = edges.get(*next as usize) {
                *next += 1;
                if self.rules.kinds.has(kind) {
                    return Some((to, Some(kind)));
                }
            }
            return None;
        }
        let is_start = point & 1 == 0;
        if is_start && *next == 0 {
            *next = 1;
            return Some((point | 1, None));
        }
        while let Some(&(to, kind)) = edges.get((*next - u32::from(is_start)) as usize) {
            *next += 1;
            if self.rules.kinds.has(kind) && is_start == (kind == Kind::Rw) {
                let node = self.node(point);
                return Some((self.rules.points((node, to, kind)).1, Some(kind)));
            }
        }
        None
    }

    /// The first point of a node.
    pub(super) fn start(&self, node: u32) -> u32 {
        node << self.shift()
    }

    /// The last point of a node.
    pub(super) fn end(&self, node: u32) -> u32 {
        self.start(node) | self.shift()
    }

    /// The points that must directly follow `point`.
    pub(super) fn successors(&self, point: u32) -> impl Iterator<Item = u32> {
        let mut next = 0;
        std::iter::from_fn(move || self.next(point, &mut next).map(|(to, _)| to))
    }

    fn shift(&self) -> u32 {
        u32::from(self.rules.is_snapshot)
    }
}

/// The strongly connected components of a graph.
pub(super) struct Components {
    /// All points. Each component comes after those that must precede it.
    pub order: Vec<u32>,
    /// The component of each point.
    pub of: Vec<u32>,
    /// The ranges of `order` with components of several points. These have cycles.
    pub cyclic: Vec<Range<usize>>,
}

/// A point whose successors are being visited.
struct Visit {
    point: u32,
    next: u32,
    /// Whether the visit has reached no earlier point of its component.
    is_root: bool,
}

impl Components {
    /// Finds the components of `view`. Source: Pearce 2016, "A space-efficient algorithm for
    /// finding strongly connected components". It does not recurse here, because a component may
    /// have a million points.
    pub(super) fn new(view: &View<'_>) -> Components {
        let count = view.len();
        // The component of each point. Until it is known: the number of the point in the order of
        // discovery, or that of the earliest point that it reaches.
        let mut of = vec![0; count as usize];
        let (mut found, mut group) = (1, u32::MAX);
        let mut order = Vec::with_capacity(count as usize);
        let mut cyclic = Vec::new();
        let (mut visits, mut open): (Vec<Visit>, Vec<u32>) = (Vec::new(), Vec::new());
        // The last point first: points that no edge orders then stay in their recorded order, which
        // is probably the real one.
        for first in (0..count).rev() {
            if of[first as usize] != 0 {
                continue;
            }
            of[first as usize] = found;
            found += 1;
            visits.push(Visit { point: first, next: 0, is_root: true });
            while let Some(visit) = visits.last_mut() {
                let point = visit.point;
                if let Some((to, _)) = view.next(point, &mut visit.next) {
                    let reached = of[to as usize];
                    if reached == 0 {
                        of[to as usize] = found;
                        found += 1;
                        visits.push(Visit { point: to, next: 0, is_root: true });
                    } else if reached < of[point as usize] {
                        of[point as usize] = reached;
                        visit.is_root = false;
                    }
                    continue;
                }
                let (earliest, is_root) = (of[point as usize], visit.is_root);
                visits.pop();
                if let Some(before) = visits.last_mut()
                    && earliest < of[before.point as usize]
                {
                    of[before.point as usize] = earliest;
                    before.is_root = false;
                }
                if !is_root {
                    open.push(point);
                    continue;
                }
                let start = order.len();
                while let Some(&other) = open.last()
                    && of[other as usize] >= earliest
                {
                    open.pop();
                    order.push(other);
                    of[other as usize] = group;
                }
                order.push(point);
                of[point as usize] = group;
                group -= 1;
                if order.len() - start > 1 {
                    cyclic.push(start..order.len());
                }
            }
        }
        // The last component was completed first.
        order.reverse();
        for range in &mut cyclic {
            *range = count as usize - range.end..count as usize - range.start;
        }
        Components { order, of, cyclic }
    }
}
