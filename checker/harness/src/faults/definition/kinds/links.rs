//! Faults of the datagrams on all links from and to some nodes, including those of clients, or on named links.
//!
//! Under `corrupt`, even a correct system may return wrong values or crash. So `all` includes it
//! only for Quorate, which authenticates its datagrams.
//!
//! `reset` leaves a half-open connection. A server that reads from it without a timeout waits
//! forever. If that blocks its only thread, the port stays open but serves no client, and the run
//! is crashed.

use fastrand::Rng;
use serde::{Deserialize, Serialize};

use super::Target::{All, Leader};
use super::{
    Aims, Bag, Blocks, Clock, Fault, Fields, Injection, Kind, Links, Needs, Options, Parameters,
    Row, Scene, Strength, Supply, Traits, late, parse,
};
use crate::proxy::LinkFaults;

/// Datagrams are dropped, often several in a row.
pub(crate) const LOSS: Kind = Kind(&Row { affects_only_messages: true, ..row("loss") });
/// Datagrams are delayed.
pub const DELAY: Kind = Kind(&Row {
    affects_only_messages: true,
    variants: &[VARIANT, late::OF_MESSAGES],
    ..row("delay")
});
/// Datagrams arrive twice, or again much later.
pub const DUPLICATE: Kind = Kind(&Row {
    affects_only_messages: true,
    variants: &[VARIANT, late::OF_COPIES],
    ..row("duplicate")
});
/// Datagrams arrive out of order.
pub(crate) const REORDER: Kind = Kind(&Row { affects_only_messages: true, ..row("reorder") });
/// Datagrams are changed or truncated.
pub const CORRUPT: Kind = Kind(&Row { needs: Needs::Checksums, ..row("corrupt") });
/// TCP connections are reset.
pub const RESET: Kind = Kind(&Row {
    needs: Needs::Tcp,
    repeat: |fault| with_resets_of_at_least(fault, REPEATED_RESET_MIN),
    ..row("reset")
});

/// The name under which these faults are stored.
const VARIANT: &str = "weather";

/// The highest probability, per mille, with which a chosen fault loses or corrupts a packet. With
/// more, TCP backs off until no operation succeeds.
const DAMAGE_MAX: u16 = 50;

/// A drawn delay, and its jitter, are each below this time.
const DELAY_MS_END: u16 = 40;

/// A drawn fault duplicates or reorders fewer packets than this, per mille.
const DISORDER_END: u16 = 500;

/// The lowest probabilities, per mille, with which a chosen and a repeated fault reset a connection. Under
/// a light load, the drawn probability may hit no packet in all repetitions.
const CHOSEN_RESET_MIN: u16 = 10;
const REPEATED_RESET_MIN: u16 = 50;

/// A fault that delays all packets alike, so that they keep their order.
pub(in crate::faults) fn fixed_delay(delay_ms: u64) -> Fault {
    let link_faults =
        LinkFaults { delay_ms: delay_ms.try_into().unwrap_or(u16::MAX), ..LinkFaults::NONE };
    of_links(DELAY, link_faults)
}

const fn row(name: &'static str) -> Row {
    Row {
        aims: Aims::revealing(&[All, Leader]),
        variants: &[VARIANT],
        draw,
        choose: moderate,
        with_strength: Some(with_strength),
        acts_on_links: true,
        ..Row::with_parameters(name, read)
    }
}

fn read(fault: &Fault, fields: &Fields) -> Result<Parameters, String> {
    if fault.variant != VARIANT {
        return parse(fields).map(Parameters::Late);
    }
    match parse::<FaultyLinks>(fields)? {
        links if links.kind == fault.kind() => Ok(Parameters::Links(links)),
        links => Err(format!("{} is not a link fault", links.kind)),
    }
}

fn of_links(kind: Kind, link_faults: LinkFaults) -> Fault {
    Fault::new(kind).with(Parameters::Links(FaultyLinks { kind, link_faults }))
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct FaultyLinks {
    kind: Kind,
    #[serde(rename = "weather")]
    link_faults: LinkFaults,
}

impl Injection for FaultyLinks {
    fn units(&self) -> &'static [&'static str] {
        &["packets"]
    }

    fn traits(&self) -> Traits {
        let LinkFaults { loss, corrupt, delay_ms, jitter_ms, duplicate, reorder, reset, .. } =
            self.link_faults;
        let is_severe = loss.max(corrupt) > DAMAGE_MAX
            || delay_ms.max(jitter_ms) >= DELAY_MS_END
            || duplicate.max(reorder) >= DISORDER_END
            || reset > REPEATED_RESET_MIN;
        let latency_ms = u64::from(delay_ms) + u64::from(jitter_ms);
        Traits { blocks: Blocks::Nothing, is_severe, latency_ms, ..Traits::default() }
    }

    fn strength(&self) -> Option<String> {
        let delay_ms = self.link_faults.delay_ms;
        if delay_ms > 0 && self.link_faults == (LinkFaults { delay_ms, ..LinkFaults::NONE }) {
            return Some(format!("late by {delay_ms} ms"));
        }
        Some(self.link_faults.to_string())
    }

    fn written_strength(&self) -> Option<Strength> {
        let LinkFaults { loss, burst_max, duplicate, reorder, corrupt, reset, delay_ms, .. } =
            self.link_faults;
        if self.kind == DELAY {
            return Some(Strength::Time {
                least_ms: delay_ms.into(),
                most_ms: self.traits().latency_ms,
            });
        }
        // Of 1,000 draws, each loss starts a burst of this mean length, and each other draw lets one packet pass.
        let lost = u64::from(loss) * (u64::from(burst_max.max(1)) + 1) / 2;
        let lost_per_mille = 1_000 * lost / (lost + 1_000 - u64::from(loss));
        let other = duplicate.max(reorder).max(corrupt).max(reset);
        Some(Strength::Share { per_mille: lost_per_mille.max(other.into()) })
    }

    fn aim(&mut self, scene: &Scene<'_>) -> Links {
        let links = scene.proxy.links().into_iter().filter(|link| scene.own.covers(*link));
        links.map(|link| (link, self.link_faults)).collect()
    }
}

fn with_strength(kind: Kind, strength: Option<Strength>, _: Clock) -> Result<Fault, &'static str> {
    let mut link_faults = LinkFaults::NONE;
    if kind == DELAY {
        let Some(Strength::Time { least_ms, most_ms: most_ms @ 1..=20_000 }) = strength else {
            return Err("a time from 1ms to 20s, such as 400ms, or a range such as 10..50ms");
        };
        link_faults.delay_ms = least_ms as u16;
        link_faults.jitter_ms = (most_ms - least_ms) as u16;
    } else {
        let Some(Strength::Share { per_mille: per_mille @ 1..=1_000 }) = strength else {
            return Err("a share from 0.1% to 100% in steps of 0.1%, such as 30%");
        };
        let share = match kind.name {
            "loss" => &mut link_faults.loss,
            "duplicate" => &mut link_faults.duplicate,
            "reorder" => &mut link_faults.reorder,
            "corrupt" => &mut link_faults.corrupt,
            "reset" => &mut link_faults.reset,
            _ => unreachable!("{kind} is not a link fault"),
        };
        *share = per_mille as u16;
    }
    Ok(of_links(kind, link_faults))
}

fn draw(kind: Kind, options: &Options) -> Supply {
    let mut targets = Bag::of_targets(options);
    Box::new(move |random| of_links(kind, link_faults(kind, random)).at(targets.draw(random)))
}

fn link_faults(kind: Kind, random: &mut Rng) -> LinkFaults {
    let none = LinkFaults::NONE;
    match kind.name {
        "loss" => LinkFaults { loss: random.u16(30..300), burst_max: random.u16(1..=10), ..none },
        "delay" => LinkFaults {
            delay_ms: random.u16(2..DELAY_MS_END),
            jitter_ms: random.u16(0..DELAY_MS_END),
            ..none
        },
        "duplicate" => LinkFaults {
            duplicate: random.u16(50..DISORDER_END),
            replay: random.u16(10..200),
            ..none
        },
        "reorder" => LinkFaults { reorder: random.u16(50..DISORDER_END), ..none },
        "corrupt" => LinkFaults { corrupt: random.u16(20..300), ..none },
        "reset" => LinkFaults { reset: random.u16(2..20), ..none },
        _ => unreachable!("{kind} is not a link fault"),
    }
}

/// Limits the damage, and makes resets frequent enough to occur in a short time.
fn moderate(fault: Fault, _: &Options) -> Fault {
    let Parameters::Links(mut links) = fault.parameters else { return fault };
    let LinkFaults { loss, burst_max, corrupt, .. } = &mut links.link_faults;
    (*loss, *corrupt) = (DAMAGE_MAX.min(*loss), DAMAGE_MAX.min(*corrupt));
    *burst_max = 2.min(*burst_max);
    with_resets_of_at_least(fault.with(Parameters::Links(links)), CHOSEN_RESET_MIN)
}

/// A fault without resets gets none.
fn with_resets_of_at_least(fault: Fault, least: u16) -> Fault {
    let Parameters::Links(mut links) = fault.parameters else { return fault };
    let reset = &mut links.link_faults.reset;
    *reset = if *reset > 0 { least.max(*reset) } else { 0 };
    fault.with(Parameters::Links(links))
}
