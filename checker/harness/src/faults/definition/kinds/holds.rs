//! The variant of `pause` that holds single threads of all nodes at rare calls. Only a storm has it, and it has an
//! effect only in virtual time.

use std::io;
use std::time::Duration;

use quorate_scheduler::guest;
use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

use super::pause::PAUSE;
use super::{Blocks, Fault, Injection, Scene, Target, Traits};

pub(super) const VARIANT: &str = "held-threads";

#[derive(Serialize, Deserialize)]
struct HeldThreads {
    seed: u32,
    failover_ms: u32,
    /// After shrinking: the ids of the holds that are left.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    only: Option<Vec<u32>>,
}

impl Fault {
    /// Whether the fault holds single threads.
    pub fn holds_threads(&self) -> bool {
        self.variant == VARIANT
    }

    /// Of the holds that this fault draws, lets only those with these ids take place.
    pub fn with_only_holds(self, ids: Vec<u32>) -> Fault {
        let Ok(parameters) = self.parameters() else { return self };
        self.with(HeldThreads { only: Some(ids), ..parameters })
    }
}

pub(in crate::faults) fn fault(seed: u32, failover_ms: u32) -> Fault {
    Fault::new(PAUSE)
        .named(VARIANT)
        .with(HeldThreads { seed, failover_ms, only: None })
        .at(Target::All)
}

pub(super) fn build(fault: &Fault) -> Result<Box<dyn Injection>, String> {
    Ok(Box::new(fault.parameters::<HeldThreads>()?))
}

impl Injection for HeldThreads {
    fn units(&self) -> &'static [&'static str] {
        &["threads"]
    }

    /// Any number of nodes may be held at once, so a system claims no progress meanwhile.
    fn traits(&self) -> Traits {
        Traits { blocks: Blocks::Nothing, is_severe: true, ..Traits::default() }
    }

    fn detail(&self) -> String {
        String::from(", single threads")
    }

    fn strength(&self) -> Option<String> {
        self.only.as_ref().map(|ids| counted(ids.len() as u64, "hold"))
    }

    fn start(&mut self, _: &mut Scene<'_>) -> io::Result<()> {
        guest::start_holds(
            self.seed.into(),
            Duration::from_millis(self.failover_ms.into()),
            self.only.as_deref(),
        );
        Ok(())
    }

    fn observe(&mut self, scene: &mut Scene<'_>) {
        scene.own.affected += guest::holds(scene.own.affected).count() as u64;
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        guest::end_holds();
        self.observe(scene);
        Ok(())
    }
}
