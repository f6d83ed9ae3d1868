//! Faults that stop nodes with SIGSTOP, and resume them to heal.
//!
//! The variant `suspend` also cuts the links to other nodes, from just before until some time after the
//! pause, as when a virtual machine is moved. A leader resumes without knowing that it was replaced, and
//! clients reach it before other nodes do.

use std::{io, iter};

use super::{
    Fault, Hold, Injection, Kind, Links, Row, Scene, Target, Traits, cut_off, few, in_turn,
};

/// Nodes are paused. A suspended leader is drawn twice as often as the others, because only this
/// fault finds a leader that answers reads without confirming its leadership.
pub const PAUSE: Kind = Kind(&Row {
    needs_only_signals: true,
    needs_failover: true,
    is_essential_in_cluster: true,
    variants: &["pause", SUSPEND],
    draw: |kind, options| {
        let nodes = options.nodes.len();
        let pauses = few(nodes).into_iter().chain([Target::All]).map(|it| Fault::new(kind).at(it));
        in_turn(pauses.chain(iter::repeat_n(suspension(), if nodes > 1 { 2 } else { 0 })).collect())
    },
    choose: |fault, options| if options.nodes.len() > 1 { suspension() } else { fault },
    ..Row::new("pause", |fault| {
        Box::new(Pause { suspends: fault.variant == SUSPEND, resume_ms: None })
    })
});

pub(in crate::faults) const SUSPEND: &str = "suspend";

/// How long a suspended node stays cut off after it resumes: long enough to serve some reads, and
/// then to detect by timeout that it no longer leads.
const CUT_AFTER_RESUME_MS: u64 = 300;

fn suspension() -> Fault {
    Fault::new(PAUSE).named(SUSPEND).at(Target::Leader)
}

struct Pause {
    /// Whether the nodes are also cut off.
    suspends: bool,
    /// Time at which suspended nodes are resumed; `None` if the fault keeps none suspended.
    resume_ms: Option<u64>,
}

impl Kind {
    /// Whether the target nodes answer no request during a fault of this kind.
    pub fn stops_node(self) -> bool {
        self.restart.is_some() || self == PAUSE
    }
}

impl Injection for Pause {
    fn units(&self) -> &'static [&'static str] {
        if self.suspends { &["nodes", "packets"] } else { &["nodes"] }
    }

    fn traits(&self) -> Traits {
        Traits {
            is_only_for_leader: self.suspends,
            isolates: self.suspends,
            releases_early_ms: if self.suspends { CUT_AFTER_RESUME_MS } else { 0 },
            ..Traits::default()
        }
    }

    fn detail(&self) -> String {
        String::from(if self.suspends { ", cut off" } else { "" })
    }

    fn aim(&mut self, scene: &Scene<'_>) -> Links {
        if !self.suspends {
            return Links::new();
        }
        self.resume_ms = Some(scene.own.heal_ms - CUT_AFTER_RESUME_MS.min(scene.left_ms() / 2));
        cut_off(&scene.own.nodes, &scene.own.order)
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.pause()
    }

    fn hold(&self) -> Option<Hold> {
        (!self.suspends || self.resume_ms.is_some()).then_some(Hold::Paused)
    }

    fn due_ms(&self, _: u64) -> Option<u64> {
        self.resume_ms
    }

    /// Resumes suspended nodes whose time is over. Their links stay cut.
    fn tick(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        match self.resume_ms.take_if(|resume_ms| *resume_ms <= scene.now_ms) {
            Some(_) => scene.resume(),
            None => Ok(()),
        }
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        scene.resume()
    }
}
