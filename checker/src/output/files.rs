//! Writes `record.json`, `results.json` and `schedule.txt`.

use std::collections::BTreeMap;
use std::io;
use std::time::SystemTime;

use serde_json::{Value as Json, json};

use super::{Output, maelstrom};
use crate::checking;
use crate::storage::{Calls, Expectation, Results, RuleWithRemedy, ServiceOutage, StoredFinding};
use crate::verdict::record::Fact;
use crate::verdict::{Evidence, Finding};

impl Output<'_> {
    pub(crate) fn results(&self) -> Results {
        let Output { plan, record, checked, outcome, .. } = self;
        let started_at = record.started_at.unwrap_or_else(SystemTime::now);
        let replay = if record.started_at.is_some() {
            self.replay.to_string()
        } else {
            plan.command.clone()
        };
        let causes = self.causes();
        let restarts = record.events.iter().filter_map(|event| match &event.fact {
            Fact::FinalRestart(restart) => Some((event.time_ns, restart.clone())),
            _ => None,
        });
        let mut findings = Vec::from_iter(outcome.causes().into_iter().map(|one| self.stored(one)));
        for accepted in &outcome.accepted {
            findings.push(StoredFinding { remedy: None, ..self.stored(accepted) });
        }
        Results {
            verdict: outcome.verdict,
            exit_code: if outcome.is_accepted() { 0 } else { outcome.verdict.code() },
            reasons: self.reasons(),
            cause: causes.first().map(|cause| cause.name.clone()),
            causes,
            findings,
            waivers: self.waivers(),
            supervised_exits: BTreeMap::from_iter(
                self.record
                    .supervised_exits()
                    .iter()
                    .map(|(node, count)| (format!("n{node}"), *count)),
            ),
            ended_early: checked.is_none() || record.has(&Fact::LoadInterrupted),
            stopped_at_first: record.has(&Fact::NodesFrozen),
            replay,
            seed: plan.seed,
            begun_at: humantime::format_rfc3339_nanos(started_at).to_string(),
            totals: record.totals(),
            final_reads: record.final_reads,
            replicas_compared: record.has(&Fact::ReplicasCompared),
            faults: record.fault_records(),
            final_restarts: Some(restarts.collect()),
            expectations: record
                .load
                .observations
                .iter()
                .filter(|one| one.condition.is_expectation())
                .map(Expectation::of)
                .collect(),
            narration: record.narration.clone(),
            outages: self.outages(),
            service_outages: Some(
                record
                    .load
                    .outages
                    .iter()
                    .map(|outage| ServiceOutage::of(outage, &record.load))
                    .collect(),
            ),
            assertions: record.assertions.clone(),
            commands: record.commands.clone(),
            history: checked
                .map_or(Json::Null, |checked| checking::json::line(&plan.checking(), checked)),
        }
    }

    /// Writes all files but the report. `calls`: the record of a deterministic run.
    pub(crate) fn write_files(&self, results: &Results, calls: Option<&Calls>) -> io::Result<()> {
        let Output { plan, dir, record, .. } = self;
        let mut json = results.json(&plan.all_functions());
        if !record.ignored.is_empty() {
            json["ignored"] = json!(record.ignored);
        }
        json["longest_write_gap"] = json!(record.load.longest_gap_ns.as_ref().map(|time_ns| {
            let faults = record.load.faults_during(time_ns);
            json!({ "from_ns": time_ns.start, "to_ns": time_ns.end, "faults": faults })
        }));
        json["overlapping"] = record.load.availability.overlapping.into();
        json["mismatches"] = record.load.availability.mismatches().into();
        json["client_mistakes"] = json!(record.client_mistakes);
        for (key, value) in json!(record.disks).as_object().into_iter().flatten() {
            json[key] = value.clone();
        }
        if let Some(calls) = calls {
            json["deterministic"] = json!(calls);
        }
        if let Some(messages) = record.messages {
            json["messages"] = maelstrom::messages_json(messages, &results.totals);
        }

        // First, because a disk that is nearly full may have space only for this file.
        dir.write_results(&json)?;
        if let Some(messages) = record.messages {
            maelstrom::write_files(self, results, messages)?;
        }
        dir.write_schedule(&self.schedule_text())?;
        dir.write_record(&json!({ "record": record }))
    }

    fn stored(&self, finding: &Finding) -> StoredFinding {
        let RuleWithRemedy { rule, waiver, remedy } = self.rule_with_remedy(finding);
        StoredFinding {
            rule,
            verdict: finding.verdict(),
            time_ns: finding.time_ns,
            since_ns: match &finding.evidence {
                Evidence::Outage(outage) | Evidence::Fact(Fact::ProgressStalled { outage, .. }) => {
                    Some(outage.time_ns.start)
                }
                Evidence::Fact(
                    Fact::NodeSilent { since_ns, .. }
                    | Fact::WritesStalled { since_ns, .. }
                    | Fact::LinksCongested { since_ns, .. },
                ) => Some(*since_ns),
                Evidence::Fact(Fact::ExpectationFailed(observation))
                    if observation.condition.expects_service() =>
                {
                    Some(
                        observation
                            .outage
                            .as_ref()
                            .map_or(observation.from_ns, |outage| outage.time_ns.start),
                    )
                }
                _ => None,
            },
            text: self.sentence(finding),
            waiver,
            remedy: Some(remedy),
        }
    }
}
