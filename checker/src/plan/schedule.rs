//! The schedule of a run, which has a fault for every request.

use crate::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use crate::faults::kinds::partition::PARTITION;
use crate::faults::{self, Aim, FaultRequest, GAP_MS, Kind, Schedule, Script, Shape, Step, aim};
use crate::storage::Settings;

/// Number of faults in the sweep of a cluster, and in that of a single node, which recovers faster.
const SWEEP: usize = 8;
const SWEEP_ALONE: usize = 24;

impl Settings {
    /// Adds chosen faults to the drawn schedule of a new run: an opening before it, or else the missing
    /// faults after it. Raises the time limit if they need more time.
    pub(crate) fn complete_schedule(&mut self) {
        if self.is_replay || self.search.is_some() {
            return;
        }
        let requests: Vec<FaultRequest> = self.requests().collect();
        let mut script = self.script();
        // The commands of a user may not expect each other, so these faults never overlap.
        if self.running.is_some() {
            self.schedule = script.rounds(&requests);
            self.chosen_ms = 0..self.schedule.end_ms();
            if !requests.is_empty() {
                self.time_limit_ms = self.time_limit_ms.max(self.schedule.end_ms() + GAP_MS);
            }
            return;
        }

        // An opening can fill a whole run, and then a campaign would try the same faults with every seed.
        let has_opening = self.has_opening && (self.deterministic.is_none() || self.seed % 2 == 1);
        let mut chosen = Schedule::default();
        let mut drawn = self.schedule.clone();
        if has_opening {
            chosen = script.opening(&requests);
            script.options.time_limit_ms = self.time_limit_ms.saturating_sub(chosen.end_ms());
            drawn = faults::draw(self.seed, &script.options);
            for step in &mut drawn.steps {
                step.at_ms += chosen.end_ms();
                step.heal_ms += chosen.end_ms();
            }
        }

        if self.as_maelstrom.is_some() {
            aim(&mut drawn, &self.partitions_for_maelstrom());
            aim(&mut drawn, &requests);
            let mut unmet = requests.clone();
            unmet.retain(|request| !drawn.steps.iter().any(|step| request.is_met_by(&step.fault)));
            chosen = script.missing(&drawn, &unmet);
        } else {
            aim(&mut drawn, &requests);
            if !has_opening {
                chosen = script.missing(&drawn, &requests);
            }
        }

        if let Some(first) = chosen.steps.first() {
            self.chosen_ms = first.at_ms..chosen.end_ms();
            self.time_limit_ms = self.time_limit_ms.max(chosen.end_ms() + GAP_MS);
        }
        self.schedule = drawn;
        self.schedule.steps.extend(chosen.steps);
        self.schedule.steps.sort_by_key(|step| step.at_ms);

        if self.has_opening && self.has_disks() {
            self.add_sweep(&script, &requests);
        }
    }

    /// Appends short faults that hit single calls to a disk.
    fn add_sweep(&mut self, script: &Script, requests: &[FaultRequest]) {
        let count = if self.nodes == 1 { SWEEP_ALONE } else { SWEEP };
        let sweep = script.sweep(requests, count, self.time_limit_ms);
        if let Some(first) = sweep.steps.first() {
            self.sweep_from_ms = Some(first.at_ms);
            self.time_limit_ms = sweep.end_ms() + GAP_MS;
        }
        self.schedule.steps.extend(sweep.steps);
    }

    /// A partition that separates nodes completely, and one of any shape. A short run has only one
    /// partition, and many shapes leave a path around each cut.
    fn partitions_for_maelstrom(&self) -> [FaultRequest; 2] {
        let shape = if self.nodes > 3 && self.seed % 2 == 1 { Shape::Halves } else { Shape::One };
        [FaultRequest { kind: PARTITION, aim: Some(Aim::Links(shape)) }, PARTITION.into()]
    }

    /// Whether the faults are those of a [`Storm`](faults::Storm).
    pub(crate) fn has_storm(&self) -> bool {
        self.schedule.steps.iter().any(|step| step.trigger.is_some())
    }

    /// Whether a step waits until the system has recovered.
    pub(crate) fn is_chosen(&self, step: &Step) -> bool {
        self.chosen_ms.contains(&step.at_ms)
            || self.sweep_from_ms.is_some_and(|from| step.at_ms >= from)
    }

    /// The source of the chosen faults of this run.
    pub(crate) fn script(&self) -> Script {
        let failover_ms = self.profile().failover.as_millis() as u64;
        let durations_ms =
            self.running.as_ref().map(|cluster| cluster.faults.durations_ms()).unwrap_or_default();
        Script { options: self.options(&self.ids()), seed: self.seed, failover_ms, durations_ms }
    }

    /// The harshest of the run's faults that restart nodes.
    pub(crate) fn harshest_restart(&self) -> Option<Kind> {
        [POWER_LOSS, RESTART_ALL, KILL].into_iter().find(|kind| self.nemesis.contains(kind))
    }

    /// The kinds that the user has named, unlike those that `all` stands for.
    pub(crate) fn named_kinds(&self) -> Vec<Kind> {
        self.requests.iter().map(|request| request.kind).collect()
    }

    /// The requests of one kind; never empty.
    pub(crate) fn requests_of(&self, kind: Kind) -> Vec<FaultRequest> {
        let mut requests = self.requests.clone();
        requests.retain(|request| request.kind == kind);
        if requests.is_empty() { vec![kind.into()] } else { requests }
    }

    fn requests(&self) -> impl Iterator<Item = FaultRequest> {
        self.nemesis.iter().flat_map(|kind| self.requests_of(*kind))
    }
}

#[cfg(test)]
mod tests {
    use quorate_client::wire::NodeId;

    use super::*;
    use crate::command_line::tests::campaign;
    use crate::faults::kinds::{clock::CLOCK, pause::PAUSE};

    /// Returns the drawn schedule of a command line, and its complete settings.
    fn planned(options: &str) -> (Schedule, Settings) {
        let mut settings = campaign(options).expect(options).settings;
        settings.complete(&[1, 2, 3].map(NodeId), || Ok(())).expect("the faults are possible");
        let drawn = settings.schedule.clone();
        settings.complete_schedule();
        (drawn, settings)
    }

    fn faults(settings: &Settings) -> Vec<String> {
        settings.schedule.steps.iter().map(|step| step.fault.to_string()).collect()
    }

    #[test]
    fn short_run_keeps_its_drawn_faults_and_gets_the_missing_ones() {
        let (drawn, settings) = planned("etcd --time-limit 12 --seed 1");
        assert_eq!(settings.schedule.steps[..1], drawn.steps);
        assert_eq!(drawn.steps[0].fault.kind(), PAUSE);
        assert_eq!(faults(&settings)[1..], ["kill leader", "partition leader"]);
        assert!(settings.time_limit_ms > settings.schedule.end_ms());
        assert_eq!(crate::plan::Policy::of(&settings).load.requests.len(), 3);

        let (drawn, settings) = planned("--time-limit 60 --seed 1");
        assert_eq!((&settings.schedule, settings.time_limit_ms), (&drawn, 60_000));
        assert!(settings.chosen_ms.is_empty());
    }

    #[test]
    fn default_run_opens_with_the_most_revealing_faults_and_draws_the_rest() {
        for seed in 0..20 {
            let (_, settings) = planned(&format!("etcd --nemesis power-loss --seed {seed}"));
            assert_eq!(faults(&settings)[0], "power-loss all");
            let is_chosen = |step: &&Step| settings.chosen_ms.contains(&step.at_ms);
            let steps = &settings.schedule.steps;
            assert_eq!(steps.iter().take_while(is_chosen).count(), 3);
            assert!(steps.len() > 3 && settings.schedule.end_ms() < settings.time_limit_ms);
        }
    }

    #[test]
    fn default_search_has_the_opening_and_also_rare_faults() {
        let of_seed = |mode, seed| faults(&planned(&format!("--seed {seed}{mode}")).1);
        assert_eq!(of_seed(" --deterministic", 1), of_seed("", 1));
        let all: Vec<String> = (0..20).flat_map(|seed| of_seed(" --deterministic", seed)).collect();
        assert!(all.iter().any(|fault| fault == "kill voters"), "{all:?}");
    }

    #[test]
    fn all_faults_of_an_aimed_kind_have_the_aim() {
        for limit in ["", " --time-limit 1", " --time-limit 100"] {
            let (_, settings) =
                planned(&format!("--nemesis kill:leader,pause:all --seed 1{limit}"));
            let mut faults = faults(&settings);
            faults.sort();
            faults.dedup();
            assert_eq!(faults, ["kill leader", "pause all"]);
        }
    }

    #[test]
    fn directory_of_a_run_has_a_short_name() {
        for (options, name) in [
            ("", "kill+pause+partition"),
            ("--nemesis none", "calm"),
            ("--nemesis kill,pause,loss,delay", "mixed"),
            ("etcd --nemesis all,-clock", "etcd-all"),
        ] {
            assert_eq!(planned(options).1.name(), name);
        }
    }

    #[test]
    fn all_corrupts_other_systems_only_by_name_and_with_a_warning() {
        for (options, corrupts, warns) in [
            ("etcd --nemesis all,-clock", false, false),
            ("etcd --nemesis all,-clock,corrupt", true, true),
            ("etcd --nemesis corrupt", true, true),
            ("--nemesis all,-clock", true, false),
        ] {
            let (_, settings) = planned(options);
            assert_eq!(
                faults(&settings).iter().any(|fault| fault.starts_with("corrupt")),
                corrupts
            );
            assert_eq!(settings.unfairness().is_some(), warns, "{options}");
            assert!(!settings.nemesis.contains(&CLOCK));
        }
    }
}
