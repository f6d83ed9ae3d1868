//! The fault that cuts links between nodes. Clients still reach every node.

use std::io;

use super::{
    Aim, Aims, Blocks, Fault, Injection, Kind, Links, Parameters, Row, Scene, Shape, Traits, cut,
    in_turn,
};
use crate::proxy::Link;

/// Links are cut in one of the [`Shape`]s.
pub const PARTITION: Kind = Kind(&Row {
    affects_only_messages: true,
    needs_failover: true,
    is_essential_in_cluster: true,
    nodes_min: 2,
    aims: Aims::Links,
    acts_on_links: true,
    variants: &["partition", HOLD],
    draw: |kind, options| {
        let shapes: &[Shape] = if options.nodes.len() < 3 { &OF_TWO_NODES } else { &Shape::ALL };
        in_turn(shapes.iter().map(|shape| Fault::new(kind).at(*shape)).collect())
    },
    read: |fault, _| match fault.aim {
        Some(Aim::Links(_) | Aim::Named(_)) => Ok(Parameters::None),
        _ => Err(String::from("partition needs a shape")),
    },
    ..Row::new("partition", |fault| {
        let shape = if let Some(Aim::Links(shape)) = fault.aim { Some(shape) } else { None };
        Box::new(Partition { shape, holds: fault.variant == HOLD, later: None })
    })
});

/// The variant whose links keep their packets, and deliver them when they heal. Only a storm has it.
pub(in crate::faults) const HOLD: &str = "hold";

/// With two nodes, each shape is equivalent to one of these.
const OF_TWO_NODES: [Shape; 3] = [Shape::Leader, Shape::OneWayIn, Shape::OneWayOut];

struct Partition {
    /// `None` if the user has named its sides.
    shape: Option<Shape>,
    holds: bool,
    /// The start of the second phase, and the links that it cuts.
    later: Option<(u64, Vec<Link>)>,
}

impl Injection for Partition {
    fn units(&self) -> &'static [&'static str] {
        &["packets"]
    }

    fn traits(&self) -> Traits {
        Traits {
            blocks: Blocks::Links,
            isolates: true,
            holds_packets: self.holds,
            ..Traits::default()
        }
    }

    fn detail(&self) -> String {
        String::from(if self.holds { ", packets held" } else { "" })
    }

    fn aim(&mut self, scene: &Scene<'_>) -> Links {
        let Some(shape) = self.shape else {
            return cut(scene.own.named_links.clone().unwrap_or_default());
        };
        let cuts = shape.cuts(&scene.own.order);
        let Some(first) = shape.first_cuts(&scene.own.order) else { return cut(cuts) };
        self.later = Some((scene.now_ms + scene.left_ms() / 3, cuts));
        cut(first)
    }

    fn later_links(&self) -> Vec<Link> {
        self.later.iter().flat_map(|(_, links)| links).copied().collect()
    }

    fn free(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        if let Some((_, links)) = &mut self.later {
            links.retain(|link| !scene.own.has_end_of(*link));
        }
        Ok(())
    }

    fn due_ms(&self, _: u64) -> Option<u64> {
        self.later.as_ref().map(|(due_ms, _)| *due_ms)
    }

    fn tick(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        if let Some((_, links)) = self.later.take_if(|(due_ms, _)| *due_ms <= scene.now_ms) {
            scene.set_links(cut(links));
        }
        Ok(())
    }
}
