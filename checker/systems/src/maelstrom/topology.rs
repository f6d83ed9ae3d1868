//! The neighbours that the workload `broadcast` proposes to its nodes.

/// An arrangement of nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Topology {
    /// Rows of a square, of which the last may be short.
    Grid,
    Line,
    Total,
    /// Each node has up to this many children.
    Tree(usize),
}

impl Topology {
    pub(super) const NAMED: [(&str, Topology); 7] = [
        ("grid", Topology::Grid),
        ("line", Topology::Line),
        ("total", Topology::Total),
        ("tree", Topology::Tree(2)),
        ("tree2", Topology::Tree(2)),
        ("tree3", Topology::Tree(3)),
        ("tree4", Topology::Tree(4)),
    ];

    /// The positions of the neighbours of the node at the position `at`, of `count` nodes.
    pub(super) fn neighbours(self, at: usize, count: usize) -> Vec<usize> {
        let all: Vec<Option<usize>> = match self {
            Topology::Grid => {
                let side = (count - 1).isqrt() + 1;
                let [right, left] = [at % side + 1 < side, !at.is_multiple_of(side)];
                vec![
                    Some(at + side),
                    at.checked_sub(side),
                    right.then(|| at + 1),
                    left.then(|| at - 1),
                ]
            }
            Topology::Line => vec![at.checked_sub(1), Some(at + 1)],
            Topology::Total => (0..count).map(|other| (other != at).then_some(other)).collect(),
            Topology::Tree(width) => {
                let parent = at.checked_sub(1).map(|before| before / width);
                [parent]
                    .into_iter()
                    .chain((1..=width).map(|child| Some(at * width + child)))
                    .collect()
            }
        };
        all.into_iter().flatten().filter(|other| *other < count).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_nodes_have_the_neighbours_that_maelstrom_gives_them() {
        let of = |topology: Topology| Vec::from_iter((0..5).map(|at| topology.neighbours(at, 5)));
        assert_eq!(of(Topology::Grid), [&[3, 1][..], &[4, 2, 0], &[1], &[0, 4], &[1, 3]]);
        assert_eq!(of(Topology::Tree(2)), [&[1, 2][..], &[0, 3, 4], &[0], &[1], &[1]]);
    }

    #[test]
    fn neighbourhood_is_mutual_and_connects_all_nodes() {
        for ((name, topology), count) in
            Topology::NAMED.into_iter().flat_map(|it| (1..30).map(move |n| (it, n)))
        {
            for at in 0..count {
                let others = topology.neighbours(at, count);
                assert!(
                    others.iter().all(|other| topology.neighbours(*other, count).contains(&at))
                );
                assert!(at == 0 || others.iter().any(|other| *other < at), "{name} {count}");
            }
        }
    }
}
