//! The faults that make the messages between all nodes late: as a variant of `delay` the messages
//! themselves, and as a variant of `duplicate` their copies. Only a storm has them.

use std::io;

use quorate_lab::internal::{Late, Lateness};

use super::links::{DELAY, DUPLICATE};
use super::{Blocks, Fault, Injection, Scene, Target, Traits};

/// The variants of `delay` and of `duplicate`.
pub(super) const OF_MESSAGES: &str = "late-messages";
pub(super) const OF_COPIES: &str = "late-copies";

/// The longest accepted delay: an hour.
const DELAY_MS_MAX: u32 = 3_600_000;

pub(in crate::faults) fn fault(late: Late, lateness: Lateness) -> Fault {
    let fault = match late {
        Late::Original => Fault::new(DELAY).named(OF_MESSAGES),
        Late::Copy => Fault::new(DUPLICATE).named(OF_COPIES),
    };
    fault.with(lateness).at(Target::All)
}

pub(super) fn build(fault: &Fault, late: Late) -> Result<Box<dyn Injection>, String> {
    Ok(Box::new(LateMessages { late, lateness: fault.parameters()?, earlier: 0 }))
}

struct LateMessages {
    late: Late,
    lateness: Lateness,
    /// Number of the messages that earlier faults have affected.
    earlier: u64,
}

impl Injection for LateMessages {
    fn units(&self) -> &'static [&'static str] {
        &["packets"]
    }

    fn traits(&self) -> Traits {
        Traits { blocks: Blocks::Nothing, ..Traits::default() }
    }

    fn detail(&self) -> String {
        let Lateness { latency_ms, ordinary, notable, .. } = self.lateness;
        let [ordinary, notable] = [ordinary, notable].map(|chance| f64::from(chance) / 10.0);
        let shares = format!("{notable} % of notable and {ordinary} % of other messages");
        match self.late {
            Late::Original => format!(": latency up to {latency_ms} ms, {shares} late"),
            Late::Copy => format!(": late copies of {shares}"),
        }
    }

    fn check(&self) -> Result<(), String> {
        let Lateness { latency_ms, delay_ms, release_ms, .. } = self.lateness;
        if latency_ms.max(delay_ms).max(release_ms) > DELAY_MS_MAX {
            return Err(format!("expected delays up to {DELAY_MS_MAX} ms"));
        }
        Ok(())
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        self.earlier = scene.proxy.late_count(self.late);
        scene.proxy.set_lateness(self.late, Some(self.lateness));
        Ok(())
    }

    fn observe(&mut self, scene: &mut Scene<'_>) {
        scene.own.affected = scene.proxy.late_count(self.late) - self.earlier;
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.proxy.set_lateness(self.late, None);
        Ok(())
    }
}
