//! The fault that limits the rate of the links between nodes. Those of clients stay as they are: a request that
//! does not arrive would not test how the nodes pass it on.
//!
//! A sender that repeats a whole burst may never get it through, which random `loss` does not show.
//! Healing would end such a stall, so the fault lasts until a write succeeds. If none does, the
//! rule is `congestion-collapse`.
//!
//! A correct system may also stall, if the load exceeds the rate of the link. So the checker waits
//! for the recovery time, and also gives the link time to carry all data of the run several times.
//! In these cases, it heals the fault without a finding:
//!
//! - The run has so much data that the additional wait would exceed a minute.
//! - The command is `checker maelstrom test`.
//! - `--value-size` pads the values in a workload such as `set`, where one read returns many of
//!   them.

use std::io;
use std::ops::RangeInclusive;

use quorate_lab::proxy::Bottleneck;

use super::Target::{All, Leader};
use super::{
    Aims, Bag, Blocks, Fault, Injection, Kind, Links, Options, Parameters, Row, Scene, Strength,
    Supply, Traits, parse,
};
use crate::faults::draw_logarithmic;
use crate::proxy::Link;

/// Links have a limited rate, and drop the packets that do not fit their queues.
pub const BANDWIDTH: Kind = Kind(&Row {
    nodes_min: 2,
    limits_rate: true,
    is_one_at_a_time: true,
    affects_only_messages: true,
    aims: Aims::revealing(&[All, Leader]),
    draw,
    choose: with_short_queue,
    acts_on_links: true,
    with_strength: Some(|kind, strength, _| match strength {
        Some(Strength::Rate { kbit: kbit @ 10..=10_000_000 }) => {
            Ok(limited(Fault::new(kind), kbit as u32, CHOSEN_QUEUE_BYTES_MAX))
        }
        _ => Err("a rate in bits from 10kbit/s to 10Gbit/s, such as 5Mbit/s"),
    }),
    ..Row::with_parameters("bandwidth", |_, fields| parse(fields).map(Parameters::Bandwidth))
});

const RATES_MBIT: RangeInclusive<f64> = 10.0..=100.0;
const QUEUES_KIB: RangeInclusive<f64> = 16.0..=256.0;

/// The longest queue of a chosen fault. A message of a few dozen packets overflows it.
const CHOSEN_QUEUE_BYTES_MAX: u32 = 24 << 10;

pub(in crate::faults) fn injection(bottleneck: Bottleneck) -> Box<dyn Injection> {
    Box::new(LimitedLinks { bottleneck, links: Vec::new(), earlier: 0 })
}

struct LimitedLinks {
    bottleneck: Bottleneck,
    links: Vec<Link>,
    /// Number of the packets that earlier faults have affected.
    earlier: u64,
}

impl Injection for LimitedLinks {
    fn units(&self) -> &'static [&'static str] {
        &["packets"]
    }

    fn traits(&self) -> Traits {
        let is_severe = f64::from(self.bottleneck.rate_kbit) < RATES_MBIT.start() * 1_000.0;
        let bottleneck = (!is_severe).then_some(self.bottleneck);
        Traits { blocks: Blocks::Nothing, is_severe, bottleneck, ..Traits::default() }
    }

    fn written_strength(&self) -> Option<Strength> {
        Some(Strength::Rate { kbit: self.bottleneck.rate_kbit.into() })
    }

    fn strength(&self) -> Option<String> {
        Some(self.bottleneck.to_string())
    }

    fn check(&self) -> Result<(), String> {
        if self.bottleneck.rate_kbit == 0 {
            return Err(String::from("expected a rate_kbit above 0; a partition cuts links"));
        }
        Ok(())
    }

    fn aim(&mut self, scene: &Scene<'_>) -> Links {
        self.links = scene.proxy.links();
        self.links.retain(|link| link.nodes().is_some() && scene.own.covers(*link));
        Links::new()
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        self.earlier = scene.proxy.queued_count();
        scene.proxy.limit_links(&self.links, self.bottleneck);
        Ok(())
    }

    fn observe(&mut self, scene: &mut Scene<'_>) {
        scene.own.affected = scene.proxy.queued_count() - self.earlier;
    }

    fn free(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        self.links.retain(|link| !scene.own.has_end_of(*link));
        scene.proxy.limit_links(&self.links, self.bottleneck);
        Ok(())
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.proxy.limit_links(&[], self.bottleneck);
        Ok(())
    }
}

fn draw(kind: Kind, options: &Options) -> Supply {
    let mut targets = Bag::of_targets(options);
    Box::new(move |random| {
        let rate_kbit = draw_logarithmic(random, RATES_MBIT) as u32 * 1000;
        let queue_bytes = draw_logarithmic(random, QUEUES_KIB) as u32 * 1024;
        limited(Fault::new(kind), rate_kbit, queue_bytes).at(targets.draw(random))
    })
}

fn with_short_queue(fault: Fault, _: &Options) -> Fault {
    let Parameters::Bandwidth(drawn) = fault.parameters else { return fault };
    limited(fault, drawn.rate_kbit, drawn.queue_bytes.min(CHOSEN_QUEUE_BYTES_MAX))
}

fn limited(fault: Fault, rate_kbit: u32, queue_bytes: u32) -> Fault {
    fault.with(Parameters::Bandwidth(Bottleneck { rate_kbit, queue_bytes }))
}
