//! The faults that make the messages between all nodes late: as a variant of `delay` the messages
//! themselves, and as a variant of `duplicate` their copies. Only a storm has them.
//!
//! The output names three such faults, of which the first two last for a whole storm:
//!
//! - `latency up to …, … late`: each message has a latency, and some are late.
//! - `late copies of …`: some datagrams arrive a second time, late.
//! - `partition …, packets held`: the cut links keep their packets, and deliver them when they
//!   heal. It needs the kinds `partition` and `delay`.
//!
//! Most late messages wait for one of the next faults. The messages for which triggers wait are
//! *notable*, and are late more often. A TCP connection gets no duplicates, and a late packet
//! delays the later ones.

use std::io;

use quorate_lab::proxy::{Late, Lateness};
use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

use super::links::{DELAY, DUPLICATE};
use super::{Blocks, Fault, Injection, Parameters, Scene, Strength, Target, Traits};

/// The variants of `delay` and of `duplicate`.
pub(crate) const OF_MESSAGES: &str = "late-messages";
pub(crate) const OF_COPIES: &str = "late-copies";

/// The longest accepted delay: an hour.
const DELAY_MS_MAX: u32 = 3_600_000;

/// Which messages are late, and by how much.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Selection {
    #[serde(flatten)]
    lateness: Lateness,
    /// After shrinking: the numbers of the drawn messages that are still late, from 0 and ascending.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    only: Option<Vec<u32>>,
}

impl Fault {
    /// How the fault makes the messages between all nodes late, or their copies. `None` for other faults.
    pub fn lateness(&self) -> Option<Lateness> {
        Some(self.selection()?.lateness)
    }

    /// The argument of [`Fault::with_only_messages`], if that has made this fault.
    pub fn only_messages(&self) -> Option<Vec<u32>> {
        self.selection()?.only.clone()
    }

    /// Of the messages that a fault with a [lateness](Fault::lateness) draws, lets only those with these
    /// ascending numbers be late.
    pub fn with_only_messages(self, numbers: Vec<u32>) -> Fault {
        let Some(lateness) = self.lateness() else { return self };
        self.with(Parameters::Late(Selection { lateness, only: Some(numbers) }))
    }

    fn selection(&self) -> Option<&Selection> {
        if let Parameters::Late(selection) = &self.parameters { Some(selection) } else { None }
    }
}

pub(in crate::faults) fn fault(late: Late, lateness: Lateness) -> Fault {
    let fault = match late {
        Late::Original => Fault::new(DELAY).named(OF_MESSAGES),
        Late::Copy => Fault::new(DUPLICATE).named(OF_COPIES),
    };
    fault.with(Parameters::Late(Selection { lateness, only: None })).at(Target::All)
}

pub(crate) fn injection(variant: &str, selection: Selection) -> Box<dyn Injection> {
    let Selection { lateness, only } = selection;
    let late = if variant == OF_COPIES { Late::Copy } else { Late::Original };
    Box::new(LateMessages { late, lateness, only, earlier: 0 })
}

struct LateMessages {
    late: Late,
    lateness: Lateness,
    only: Option<Vec<u32>>,
    /// Number of the messages that earlier faults have affected.
    earlier: u64,
}

impl Injection for LateMessages {
    fn units(&self) -> &'static [&'static str] {
        &["packets"]
    }

    fn traits(&self) -> Traits {
        Traits { blocks: Blocks::Nothing, is_severe: true, ..Traits::default() }
    }

    fn strength(&self) -> Option<String> {
        let Lateness { latency_ms, ordinary, notable, .. } = self.lateness;
        let [ordinary, notable] = [ordinary, notable].map(|chance| f64::from(chance) / 10.0);
        let shares = match &self.only {
            Some(numbers) => counted(numbers.len() as u64, "message"),
            None => format!("{notable} % of notable and {ordinary} % of other messages"),
        };
        Some(match self.late {
            Late::Original => format!("latency up to {latency_ms} ms, {shares} late"),
            Late::Copy => format!("late copies of {shares}"),
        })
    }

    fn written_strength(&self) -> Option<Strength> {
        Some(match self.late {
            Late::Original => {
                Strength::Time { least_ms: 0, most_ms: self.lateness.latency_ms.max(1).into() }
            }
            Late::Copy => Strength::Share { per_mille: self.lateness.ordinary.max(1).into() },
        })
    }

    fn check(&self) -> Result<(), String> {
        let Lateness { latency_ms, delay_ms, release_ms, .. } = self.lateness;
        if latency_ms.max(delay_ms).max(release_ms) > DELAY_MS_MAX {
            return Err(format!("expected delays up to {DELAY_MS_MAX} ms"));
        }
        if self.only.as_ref().is_some_and(|numbers| !numbers.is_sorted()) {
            return Err(String::from("expected ascending numbers in the field only"));
        }
        Ok(())
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        self.earlier = scene.proxy.late_count(self.late);
        scene.proxy.start_lateness(self.late, self.lateness, self.only.clone());
        Ok(())
    }

    fn observe(&mut self, scene: &mut Scene<'_>) {
        scene.own.affected = scene.proxy.late_count(self.late) - self.earlier;
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.proxy.end_lateness(self.late);
        Ok(())
    }
}
