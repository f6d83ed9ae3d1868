//! What the user should change after a finding. Each rule and waiver has a general remedy; this file
//! has those that the evidence of a run makes more exact.

use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};

use super::Output;
use super::shortage::Shortage;
use crate::plan::{Coverage, Selection};
use crate::storage::RuleWithRemedy;
use crate::verdict::coverage::{Gap, Remedy};
use crate::verdict::record::Fact;
use crate::verdict::{Evidence, Finding, rules};

/// With this many successful writes for each key, chance does not explain a key without one.
const WRITES_PER_KEY: u64 = 20;

const RAISE_TIMEOUT: &str = "most of these operations got no reply; if the system needs longer, \
    raise `timeout` in its description; otherwise check that it supports them";

const KEEP_FILES: &str = "let the nodes keep their files in their working directories";

impl Output<'_> {
    pub(super) fn rule_with_remedy(&self, finding: &Finding) -> RuleWithRemedy {
        let waiver = finding.waiver.as_ref().map(|used| used.waiver);
        let remedy = match waiver {
            Some(waiver) => waiver.remedy.to_string(),
            None => {
                let remedy = self.exact_remedy(finding);
                remedy.unwrap_or_else(|| finding.rule.remedy.to_string())
                    + self.if_not_durable(finding)
            }
        };
        RuleWithRemedy {
            rule: finding.rule.name.to_string(),
            waiver: waiver.map(|waiver| waiver.name.to_string()),
            remedy,
        }
    }

    /// The further remedy for an accusation after a default fault that a store in memory cannot survive.
    fn if_not_durable(&self, finding: &Finding) -> &'static str {
        let Output { plan, record, .. } = self;
        let of_load =
            record.load.faults.iter().map(|fault| (fault.record.kind, fault.record.started));
        let of_end = record.events.iter().filter_map(|event| match &event.fact {
            Fact::FinalRestart(restart) => Some((restart.kind, event.time_ns)),
            _ => None,
        });
        let follows_loss = of_load.chain(of_end).any(|(kind, time_ns)| {
            let hits_all = kind == RESTART_ALL || (kind == KILL && plan.target.nodes == 1);
            (hits_all || kind == POWER_LOSS) && time_ns < finding.time_ns
        });
        let is_own = plan.target.description().is_some_and(|system| !system.is_built_in())
            && !plan.target.is_embedded()
            && self.policy.has_client();
        if finding.is_accusation()
            && follows_loss
            && is_own
            && plan.faults.selection() == Selection::Default
        {
            "; if the system need not be durable, add `unfair = \"restart-all,power-loss\"` to its description"
        } else {
            ""
        }
    }

    fn exact_remedy(&self, finding: &Finding) -> Option<String> {
        let rule = finding.rule;
        let remedy = match &finding.evidence {
            Evidence::Fact(fact) => return self.remedy_of_fact(fact, finding),
            Evidence::Missing(gap) => return self.remedy_of_gap(gap),
            Evidence::History if rule == rules::UNDECIDED && !self.outcome.accepted.is_empty() => {
                "lower --time-limit"
            }
            Evidence::Outage(outage)
                if rule == rules::OUTAGE_UNPROVEN && outage.recovery_ns > 0 =>
            {
                "wait longer after the previous fault"
            }
            Evidence::Outage(_)
                if rule == rules::OUTAGE_WITHOUT_FAILOVER && self.policy.is_described() =>
            {
                "state `failover` in its description, to allow such an outage or to make it a failure"
            }
            Evidence::History | Evidence::Outage(_) | Evidence::Totals => return None,
        };
        Some(remedy.to_string())
    }

    fn remedy_of_fact(&self, fact: &Fact, finding: &Finding) -> Option<String> {
        let general = finding.rule.remedy;
        let is_described = self.policy.is_described();
        Some(match fact {
            Fact::FinalReadFailed { failure, .. } | Fact::FinalWriteFailed { failure, .. }
                if rules::may_be_unsupported(failure, self.policy, self.record) =>
            {
                format!("check that the client supports `{}`", failure.function)
            }
            Fact::FinalWriteFailed { failure, .. }
                if finding.rule == rules::CLIENT_FAILED && !failure.is_client_mistake =>
            {
                String::from("check that the client and the system support writes")
            }
            Fact::ClientUnreliable => String::from("correct the client first"),
            _ if finding.rule == rules::CLIENT_FAILED => return None,

            Fact::ProgressStalled { outage, .. }
                if finding.rule == rules::NO_FAILOVER && is_described =>
            {
                let change = if self.policy.roles.is_empty() {
                    "a minority of its nodes, add `survives = \"nothing\"` to its description"
                } else {
                    "a node of this role, list only the other roles in `survives`"
                };
                let function = outage.function;
                format!("{general}; if the system need not accept {function} without {change}")
            }
            Fact::ElementLate { .. } | Fact::ReplicaStale(_) if is_described => {
                format!("{general}; if the system may lag for longer, raise `start_timeout`")
            }
            Fact::WriteLost(_) => String::from(
                "open the report, and see which faults followed the write; then read the logs of the nodes",
            ),
            Fact::MemberChangeUnfinished { .. } => String::from("read nodes/members.log"),
            Fact::TestCommandFailed { name, .. } if self.may_lack_variable(name) => {
                String::from("if it needs a variable of your shell, list that in the field `env`")
            }

            Fact::StartFailed { is_of_node: true, .. }
                if finding.rule == rules::INCOMPLETE && is_described =>
            {
                String::from(
                    "correct what the error names, or read the logs of the nodes; `checker try` tests \
                     the description step by step",
                )
            }
            Fact::NodeGivenUp { cause, .. } => {
                format!(
                    "to test the other faults, leave {cause} out of {}",
                    self.source_of_faults()
                )
            }
            Fact::TestCommandMisspelt { name, prefix } if name.ends_with('/') => {
                format!("move them up, or give their directory the prefix {prefix}")
            }
            Fact::TestCommandMisspelt { prefix, .. } => {
                format!("start its name with {prefix}, or with helper_ if it is not a check")
            }
            Fact::TestCommandNotStarted { .. } => {
                String::from("install that program, or correct the command")
            }
            Fact::NeverWritten if self.may_need_longer_timeout() => String::from(RAISE_TIMEOUT),
            Fact::CommandFailed { .. } => String::from("correct the command of that fault"),
            Fact::FunctionStalled { function } => {
                format!("read the errors of `{function}` in the history")
            }
            Fact::FinalChecksInterrupted => String::from("let the run finish"),
            Fact::EarlierData => format!("delete it, and {KEEP_FILES}"),
            Fact::DataElsewhere => String::from(KEEP_FILES),
            _ => return None,
        })
    }

    fn remedy_of_gap(&self, gap: &Gap) -> Option<String> {
        if let Remedy::Exact(remedy) = &gap.remedy {
            return Some(remedy.clone());
        }
        if let Some(shortage) = self.shortage(gap) {
            return Some(self.remedy_of_shortage(&shortage));
        }
        if self.record.has(&Fact::LoadInterrupted) {
            return Some(self.remedy_of_shortage(&Shortage::Interrupted));
        }
        if gap.rule != rules::UNWRITTEN_KEY {
            return None;
        }

        let writes = self.record.load.availability.writes.served;
        let keys = self.plan.load.keys;
        Some(if writes >= WRITES_PER_KEY * keys as u64 {
            String::from(
                "read the errors of such a key in the history; other keys took many writes",
            )
        } else {
            format!(
                "the load made only {writes} writes for {keys} keys; lower --keys, raise --rate, or {}",
                self.longer_run()
            )
        })
    }

    fn remedy_of_shortage(&self, shortage: &Shortage) -> String {
        let failover_s = self.policy.failover.as_secs_f64();
        match shortage {
            Shortage::Interrupted => String::from("let the run finish"),
            Shortage::ClientMistakes => String::from(rules::CLIENT_FAILED.remedy),
            Shortage::Errors { .. } if self.may_need_longer_timeout() => {
                String::from(RAISE_TIMEOUT)
            }
            Shortage::Errors { ok: 0, .. } => {
                String::from("check that the client and the system support it")
            }
            Shortage::Errors { .. } => String::from("remove the cause of that error"),
            Shortage::Mismatches { .. } => String::from(
                "raise --keys or lower --concurrency, so that fewer clients compete for a key",
            ),
            Shortage::Outage if self.policy.has_outside_faults => String::from(
                "the cluster did not serve without that node; if the fault is shorter than its failover, raise `lasts`",
            ),
            Shortage::Outage if failover_s > 0.0 => format!(
                "if the system needs more than its `failover` of {failover_s} s, raise that; otherwise use a quieter machine"
            ),
            Shortage::Outage => String::from(
                "look for the stall in the logs of the nodes, or use a quieter machine",
            ),
            Shortage::LowRate { rate }
                if self.policy.coverage == Coverage::FixedLength && *rate > 0.0 =>
            {
                String::from("raise --rate or --time-limit")
            }
            Shortage::LowRate { .. } => String::from("raise --rate"),
            Shortage::SlowSystem { .. } => {
                format!("{}, raise --concurrency, or use a quieter machine", self.longer_run())
            }
        }
    }

    /// Whether most of the operations that did not succeed are indeterminate.
    fn may_need_longer_timeout(&self) -> bool {
        let totals = &self.record.totals;
        self.policy.is_described() && totals.indeterminate > totals.failed
    }

    /// A written schedule takes no `--time-limit`.
    fn longer_run(&self) -> &'static str {
        if self.plan.faults.is_written() {
            "end the schedule with a longer `wait`"
        } else {
            "raise --time-limit"
        }
    }

    fn source_of_faults(&self) -> &'static str {
        if self.plan.faults.is_written() { "the schedule" } else { "--nemesis" }
    }

    /// A command that never succeeds, even without faults, may only lack a variable of the user's shell.
    fn may_lack_variable(&self, name: &str) -> bool {
        let is_clean = self.plan.time.stored_environment().is_some();
        let mut commands = self.record.commands.iter();
        let has_succeeded = commands.any(|command| command.name == name && command.succeeded > 0);
        is_clean && !has_succeeded && self.record.load.faults.is_empty()
    }
}
