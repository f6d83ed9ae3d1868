//! The faults that take each role of a system down.
//!
//! The first role goes down twice: after a brief pause of the load, and again under load. Idle
//! workers fail in other ways than busy ones.
//!
//! The outages are `kill`, `power-loss` and `terminate`. A run without any of these kinds uses
//! `partition` or `pause`. A kind with a target, as in `kill:leader`, is not used. A fault hits all
//! nodes of its role, with two exceptions:
//!
//! - If the field `unfair` lists `restart-all`, then `kill`, `power-loss` and `terminate` hit only
//!   one node.
//! - If `--nemesis` is given without `restart-all`, then `kill` and `terminate` hit only one node.
//!
//! If a role has the name of a node or of a target, such as `leader`, the word keeps that meaning.

use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use quorate_harness::faults::kinds::partition::PARTITION;
use quorate_harness::faults::kinds::pause::PAUSE;
use quorate_harness::faults::{FaultRequest, Kind, Step};

use crate::plan::{Deployment, Plan, Selection};

/// The least duration of an outage. Client libraries often hide ten seconds behind their retries.
const OUTAGE_MS_MIN: u64 = 12_000;

/// The most nodes of a run.
pub(crate) const NODES_MAX: u16 = 32;

impl Plan {
    /// The kinds with which the test may take roles down, the most revealing first. The user has aimed none of them.
    pub(crate) fn outage_kinds(&self) -> Vec<Kind> {
        let stop = self.faults.kinds.iter().copied().find(|kind| kind.is_orderly_stop());
        let mut kinds =
            Vec::from_iter([KILL, POWER_LOSS].into_iter().chain(stop).chain([PARTITION, PAUSE]));
        kinds.retain(|kind| {
            self.target.has_roles()
                && self.faults.kinds.contains(kind)
                && self.faults.requests_of(*kind).contains(&(*kind).into())
        });
        kinds
    }

    /// Whether a step is one of the [outages](Plan::outages).
    pub(crate) fn is_outage(&self, step: &Step) -> bool {
        step.line.is_none()
            && step.fault.names_role()
            && self.outage_kinds().contains(&step.fault.kind())
    }

    /// One fault for each role, each planned for the time 1. The roles on which the clients' nodes depend come first.
    ///
    /// The first outage of a run meets idle nodes, whose blocking calls fail in other ways than requests do. So with
    /// `starts_run`, its role gets a second one.
    pub(crate) fn outages(&self, kind: Kind, starts_run: bool) -> Vec<Step> {
        // A named `kill` takes only a minority, and a role without disks needs one node that remembers.
        let may_end_all = (self.faults.selection() == Selection::Default
            || self.faults.kinds.contains(&RESTART_ALL)
            || kind == POWER_LOSS)
            && self.survives_restart_all();
        let client_nodes = self.target.profile().client_nodes.unwrap_or_default();
        let mut roles = self.target.roles().all().to_vec();
        roles.sort_by_key(|role| (role.count_among(&client_nodes) > 0, role.spare_count > 0));

        if starts_run && let Some(first) = roles.first() {
            roles.insert(0, first.clone());
        }

        let script = self.script();
        let mut steps = Vec::new();
        for role in roles {
            let count = if may_end_all || kind.restart.is_none() { role.nodes.len() } else { 1 };
            let step = script.step(FaultRequest { kind, aim: Some(role.aim(count)) }, 0, 1);
            steps
                .push(Step { heal_ms: 1 + script.long_ms(&step.fault).max(OUTAGE_MS_MIN), ..step });
        }
        steps
    }

    /// A line for each role that the user cannot name as an aim.
    pub(crate) fn remarks_on_roles(&self) -> Vec<String> {
        let Plan { target, .. } = self;
        let mut remarks = Vec::new();
        for role in target.roles().all().iter().filter(|role| role.is_shadowed()) {
            remarks.push(format!(
                "the role {0} has the name of a node or an aim, so {0} keeps that meaning in faults; rename the role, or aim at {1}",
                role.name, role.node_names()));
        }
        if let Deployment::Described { source, .. } = &target.deployment {
            for role in
                source.roles(NODES_MAX).all().iter().filter(|role| role.nodes[0].0 > target.nodes)
            {
                remarks.push(format!(
                    "no node has the role {}; set `nodes` to at least {}",
                    role.name, role.nodes[0].0
                ));
            }
        }
        remarks
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::line::tests::campaign_of;
    use crate::plan::{Machine, Planned};

    fn planned(command: &str, options: &str, seed: u64) -> Planned {
        let campaign =
            campaign_of(command, &format!("tests/plans/roles.toml {options}")).expect(options);
        crate::plan::plan(&campaign.test, &Machine::default(), seed).expect(options)
    }

    fn outages(plan: &Plan) -> Vec<String> {
        let stored = Plan::from_json(plan.json()).unwrap();
        assert_eq!(stored.faults.schedule, plan.faults.schedule);
        let steps = stored.faults.schedule.steps.iter().take_while(|step| step.fault.names_role());
        steps.map(|step| step.fault.to_string()).collect()
    }

    #[test]
    fn runs_and_searches_start_with_an_outage_of_each_role() {
        for (command, seed, kind) in [
            ("run", 7, "kill"),
            ("search", 1, "kill"),
            ("search", 2, "power-loss"),
            ("search", 3, "terminate"),
        ] {
            let expected = ["role leader", "role leader", "main-db", "app"]
                .map(|role| format!("{kind} {role}"));
            assert_eq!(outages(&planned(command, "", seed).plan), expected);
        }
        assert_eq!(outages(&planned("run", "--nemesis kill", 1).plan)[3], "kill part of app");
    }

    #[test]
    fn role_is_an_aim_unless_its_name_has_another_meaning() {
        let plan = planned("run", "--nemesis pause:APP", 1).plan;
        assert!(outages(&plan)[0].starts_with("pause app"));
        let Planned { plan, remarks } = planned("run", "--nemesis kill:leader", 1);
        assert!(outages(&plan).is_empty());
        assert!(remarks.concat().contains("rename the role, or aim at n1"), "{remarks:?}");

        let unknown_role = campaign_of("run", "tests/plans/roles.toml --nemesis kill:web");
        assert_eq!(unknown_role.err(), Some(254));
        let error = FaultRequest::parse("kill:web", &plan.target.roles(), str::parse).unwrap_err();
        assert!(error.contains("the roles are leader (n1), main-db (n2), app (n3 n4)"), "{error}");
    }

    #[test]
    fn one_of_two_nodes_is_spare_only_if_its_role_is_listed() {
        let is_claimed = |options: &str| {
            let test = campaign_of("run", &format!("{options} --nodes 2")).unwrap().test;
            let plan = crate::plan::plan(&test, &Machine::default(), 1).unwrap().plan;
            let policy = crate::plan::Policy::of(&plan);
            policy.load.survivable.contains(&FaultRequest::of_one_node(KILL, false))
                && policy.roles.can_spare(&[1])
        };
        assert!(!is_claimed("") && !is_claimed("tests/plans/roles.toml"));
        assert!(is_claimed("tests/plans/cache.toml"));
    }

    #[test]
    fn only_a_role_with_several_nodes_must_fail_over() {
        let roles = planned("run", "", 1).plan.target.roles();
        assert!(roles.can_spare(&[3]) && !roles.can_spare(&[2]) && !roles.can_spare(&[3, 4]));
    }
}
