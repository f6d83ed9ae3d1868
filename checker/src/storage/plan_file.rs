//! The plan of a run as the file `test.json`.

use std::path::Path;

use quorate_harness::internal::faults::kinds::cpu::CPU;
use quorate_harness::internal::faults::{Aim, Condition, Directive};
use serde_json::Value as Json;

use super::{Error, read};
use crate::plan::Plan;

pub const TEST: &str = "test.json";

/// The format of the files of a run, which [`TEST`] contains. Raise it only if an earlier program would
/// misread them, and keep reading the earlier formats. A run without the number has format 1.
/// Format 2 is for workloads that are not basic; format 3 is for those of Maelstrom; format 4 is for running
/// clusters; format 5 is for the seeds of a search, and for runs without a client; format 6 is for seeds
/// that have a style, and for shrunk storms; format 7 is for written schedules, roles, named nodes and copies of
/// disks; format 8 is for faults that await progress, for heals that follow a line, directives,
/// aims with sides and written shares of a processor; format 9 is for expectations of reads, of a new leader and of steady service, and for
/// `clients` as a side; other runs are written in format 1.
const FORMAT: u64 = 9;

/// The version of this program, which [`TEST`] contains for information.
const VERSION: &str = env!("CARGO_PKG_VERSION");

impl Plan {
    /// Reads the plan of the run in `dir`.
    pub fn read(dir: &Path) -> Result<Plan, Error> {
        let file = dir.join(TEST);
        let test: Json = read(&file)?;
        let why = match (test["version"].as_str(), test.get("format").map(Json::as_u64)) {
            (Some(_), None | Some(Some(1..=FORMAT))) => None,
            (Some(version), Some(Some(found))) if found > FORMAT => Some(format!(
                "found format {found}, expected format {FORMAT}; version {} wrote it: use that \
                 version or a newer one",
                version.escape_debug()
            )),
            (Some(_), _) => {
                Some(String::from("unknown format; expected a file that `checker run` wrote"))
            }
            (None, _) => Some(String::from("no version; expected a file that `checker run` wrote")),
        };
        if let Some(why) = why {
            return Err(Error::malformed(&file, why));
        }
        Plan::from_json(test).map_err(|error| Error::malformed(&file, error))
    }

    /// The version of the checker that has made the run in `dir`, unless it is this one.
    pub(crate) fn other_version(dir: &Path) -> Option<String> {
        let test: Json = read(&dir.join(TEST)).ok()?;
        test["version"].as_str().filter(|version| *version != VERSION).map(String::from)
    }

    /// The contents of [`TEST`].
    pub fn json(&self) -> Json {
        let mut json = serde_json::to_value(self).expect("all keys are text");
        let names_node =
            self.requests.iter().any(|request| matches!(request.aim, Some(Aim::Named(_))));
        let stays = self
            .schedule
            .steps
            .iter()
            .any(|step| step.trigger.is_some_and(|trigger| trigger.stays));
        let names_clients = self.schedule.steps.iter().any(|step| step.fault.has_clients());
        let mut conditions = self.directives.iter().filter_map(Directive::condition);
        let has_later_condition = conditions.any(|condition| {
            !matches!(
                condition,
                Condition::Writes { .. }
                    | Condition::WritesWithin { .. }
                    | Condition::NoWrites { .. }
                    | Condition::SameLeader { .. }
            )
        });
        json["format"] = match self.workload {
            _ if names_clients || has_later_condition => 9.into(),
            _ if !self.heal_lines.is_empty() || !self.directives.is_empty() => 8.into(),
            _ if self.schedule.steps.iter().any(|step| step.fault.has_sides()) => 8.into(),
            _ if self.has_written_schedule && self.nemesis.contains(&CPU) => 8.into(),
            _ if self.schedule.steps.iter().any(|step| step.awaits_progress) => 8.into(),
            _ if self.has_written_schedule || names_node || self.has_roles => 7.into(),
            _ if stays || !self.copied_crashes().is_empty() => 7.into(),
            _ if self.has_audits() || (self.purpose.is_auxiliary() && self.has_storm()) => 6.into(),
            workload if self.search.is_some() || !workload.has_clients() => 5.into(),
            _ if self.running.is_some() => 4.into(),
            workload if workload.is_basic => 1.into(),
            workload if !workload.is_of_maelstrom() => 2.into(),
            _ => 3.into(),
        };
        json["version"] = VERSION.into();
        json
    }
}
