//! A description as the subject of a run.

use std::path::Path;

use super::{Described, Source};
use crate::faults::kinds::kill::{KILL, RESTART_ALL};
use crate::faults::kinds::links::DUPLICATE;
use crate::faults::kinds::terminate::TERMINATE;
use crate::faults::{Clock, Kind, Needs};
use crate::maelstrom::Maelstrom;
use crate::nodes::System;
use crate::proxy::Proxy;
use crate::quorate::member_refusal;
use crate::subject::{Error, PacketReader, Profile, Serving, Site, Subject};
use crate::workloads::Workload;

impl Subject for Source {
    fn check(&self) -> Result<(), String> {
        Source::check(self).and_then(|()| self.check_needs())
    }

    fn profile(&self) -> Profile {
        let description = self.description();
        let is_quorate = description.quorate.is_some();
        let maelstrom = self.maelstrom();
        let claimed = description.fair_kinds.clone();
        let serving = if description.only_leader_serves {
            Serving::OnlyLeader
        } else if maelstrom.is_some() {
            Serving::Unknown
        } else {
            Serving::EveryNode
        };
        // Maelstrom never repeats a message.
        let mut spared = Vec::from_iter(maelstrom.is_some().then_some(DUPLICATE));
        let forgets = self.is_unfair(KILL) || self.is_unfair(RESTART_ALL);
        if forgets && !claimed.contains(&TERMINATE) && !description.own_kinds.contains(&TERMINATE) {
            spared.push(TERMINATE);
        }
        Profile {
            client_nodes: description.clients.clone(),
            serving,
            start_timeout: description.start_timeout(),
            name: Some(self.short_name().to_string()),
            workloads: self.workloads(),
            operations: self.functions(),
            promises: self.promises().map(|(workload, level)| (workload, level.name())).collect(),
            failover: self.failover(),
            survives_minority: self.survives_minority(),
            finds_leader: self.finds_leader(),
            shows_votes: is_quorate,
            checks_packets: is_quorate,
            reports_digests: is_quorate,
            alarms: self.alarms(),
            // libfaketime does not reach programs that are linked statically, or written in Go.
            clock: if is_quorate { Clock::Monotonic } else { Clock::TimeOfDay },
            value_bytes_max: description.value_size as usize,
            claimed,
            spared,
            first_id: maelstrom.map_or(1, |options| options.first_id),
        }
    }

    fn refusal(&self, kind: Kind, workload: &Workload, nodes: u16) -> Option<String> {
        let unfair = match kind.needs {
            Needs::Nothing | Needs::Disks | Needs::Processes if self.description().maelstrom => {
                "`unfair` to a node with its state in memory; if it saves that, use --set durable=yes"
            }
            _ => "the system need not survive them; see the field `unfair` of its description",
        };
        let refusal = match kind.needs {
            Needs::Members if self.description().quorate.is_some() => member_refusal(None),
            Needs::Members => Some("changes only members of Quorate"),
            _ if kind.is_orderly_stop() && self.description().maelstrom => {
                Some("a node for Maelstrom has no orderly stop")
            }
            _ => None,
        };
        let refusal = refusal.or(self.description().refusal_for_commands(kind));
        let refusal = refusal.or(self.is_unfair(kind).then_some(unfair)).map(String::from);
        refusal.or_else(|| {
            (kind.needs == Needs::Commands).then(|| self.own_refusal(kind, workload, nodes))?
        })
    }

    fn packet_reader(&self, dir: &Path) -> Option<Box<dyn PacketReader>> {
        self.description().quorate.as_ref()?;
        crate::quorate::packets::reader(dir)
    }

    fn install(&self, site: &Site) -> Result<(Box<dyn System>, Proxy), Error> {
        if let Some(options) = self.maelstrom() {
            let (system, proxy) = Maelstrom::install(options, site)?;
            return Ok((Box::new(system), proxy));
        }
        let (system, proxy) = Described::at(self, site)?;
        Ok((Box::new(system), proxy))
    }
}
