//! The points that must come after each point, through any number of dependencies.

use super::graph::{Components, Edge, Rules, View};
use super::limits::Limits;

/// Which transactions must come after each point: a matrix with a bit for each pair.
pub(super) struct Reach {
    rules: Rules,
    /// The row and the column of each point; [`Reach::NONE`] if it has no dependencies.
    places: Vec<u32>,
    /// Number of elements of `bits` in a row.
    width: usize,
    bits: Vec<u64>,
}

impl Reach {
    const NONE: u32 = u32::MAX;

    /// Computes the matrix for `view`, which must have no cycles. `components`: those of `view`.
    /// `None` if the matrix exceeds the limits.
    pub(super) fn new(view: &View<'_>, components: &Components, limits: &Limits) -> Option<Reach> {
        let has_edges = view.graph.connected();
        let mut rows = 0;
        let place = |point| {
            let is_known = has_edges[view.node(point) as usize];
            rows += u32::from(is_known);
            if is_known { rows - 1 } else { Reach::NONE }
        };
        let places: Vec<u32> = (0..view.len()).map(place).collect();
        // Only transactions need columns, and they come first.
        let transactions = &places[..view.start(view.graph.transactions) as usize];
        let columns = transactions.iter().filter(|&&place| place != Reach::NONE).count();
        let width = columns.div_ceil(64);
        if !limits.have_memory(rows as usize * width * 8) {
            return None;
        }
        let mut bits = vec![0; rows as usize * width];
        for (at, &point) in components.order.iter().rev().enumerate() {
            if at % 1024 == 1023 && !limits.have_time() {
                return None;
            }
            let row = places[point as usize] as usize;
            if row == Reach::NONE as usize {
                continue;
            }
            let mut next = 0;
            while let Some((to, _)) = view.next(point, &mut next) {
                let to = places[to as usize] as usize;
                for word in 0..width {
                    bits[row * width + word] |= bits[to * width + word];
                }
                if to < columns {
                    bits[row * width + to / 64] |= 1 << (to % 64);
                }
            }
        }
        Some(Reach { rules: view.rules, places, width, bits })
    }

    /// The approximate memory of the matrix for `view`.
    pub(super) fn bytes(view: &View<'_>) -> usize {
        let has_edges = view.graph.connected();
        let points = |nodes: &[bool]| view.start(nodes.iter().filter(|&&has| has).count() as u32);
        let columns = points(&has_edges[..view.graph.transactions as usize]);
        points(&has_edges) as usize * (columns as usize).div_ceil(8)
    }

    /// Whether `to`, a point of a transaction, must come after `from`.
    pub(super) fn has(&self, from: u32, to: u32) -> bool {
        let (from, to) = (self.places[from as usize], self.places[to as usize] as usize);
        from != Reach::NONE
            && to != Reach::NONE as usize
            && self.bits[from as usize * self.width + to / 64] >> (to % 64) & 1 == 1
    }

    /// Whether other dependencies imply `edge`.
    pub(super) fn implies(&self, edge: Edge) -> bool {
        let (from, to) = self.rules.points(edge);
        self.has(from, to)
    }

    /// Whether `edge` would close a cycle.
    pub(super) fn closes(&self, edge: Edge) -> bool {
        let (from, to) = self.rules.points(edge);
        self.has(to, from)
    }
}
