//! Options that change the bounds of a model.

use super::course::Bug;
use crate::cluster::{Bounds, Budget};

/// Bounds from the command line. A model rejects those that it does not support.
#[derive(clap::Args, Clone, PartialEq, Default, Debug)]
pub(crate) struct Overrides {
    /// Number of nodes.
    #[arg(long, value_parser = clap::value_parser!(u16).range(2..=7), help_heading = BOUNDS)]
    pub nodes: Option<u16>,
    /// Elections on a path.
    #[arg(long, help_heading = BOUNDS)]
    pub elections: Option<u8>,
    /// Entries that clients append on a path.
    #[arg(long, value_parser = clap::value_parser!(u8).range(..=26), help_heading = BOUNDS)]
    pub entries: Option<u8>,
    /// Crashes on a path.
    #[arg(long, help_heading = BOUNDS)]
    pub crashes: Option<u8>,
    /// Heartbeat rounds on a path.
    #[arg(long, help_heading = BOUNDS)]
    pub heartbeats: Option<u8>,
    /// Messages that arrive twice on a path.
    #[arg(long, help_heading = BOUNDS)]
    pub duplicates: Option<u8>,
    /// For `course`: only these bugs are in the protocol; may be repeated.
    #[arg(long, value_name = "BUG", value_delimiter = ',')]
    pub bug: Vec<Bug>,
}

const BOUNDS: &str = "Bounds";

impl Overrides {
    /// Whether no bound is set.
    pub(crate) fn is_empty(&self) -> bool {
        *self == Overrides::default()
    }

    /// The options that are set, as on a command line, each after a space.
    pub(crate) fn arguments(&self) -> String {
        let counts = [
            ("--elections", self.elections),
            ("--entries", self.entries),
            ("--crashes", self.crashes),
            ("--heartbeats", self.heartbeats),
            ("--duplicates", self.duplicates),
        ];
        let nodes = self.nodes.map(|nodes| format!(" --nodes {nodes}"));
        let counts =
            counts.into_iter().filter_map(|(option, count)| Some(format!(" {option} {}", count?)));
        let bugs = self.bug.iter().map(|bug| format!(" --bug {}", bug.name()));
        nodes.into_iter().chain(counts).chain(bugs).collect()
    }

    /// Checks that `model`, which does not support the options in `unsupported`, supports all
    /// bounds that are set. The error is one line.
    pub(crate) fn check_support(
        &self,
        model: &str,
        unsupported: &[(&str, &str)],
    ) -> Result<(), String> {
        if !self.bug.is_empty() && model != "course" {
            return Err(format!(
                "`{model}` does not support --bug: only `course` has bugs to switch on"
            ));
        }
        let is_set = |option: &str| match option {
            "--nodes" => self.nodes.is_some(),
            "--elections" => self.elections.is_some(),
            "--entries" => self.entries.is_some(),
            "--crashes" => self.crashes.is_some(),
            "--heartbeats" => self.heartbeats.is_some(),
            _ => unreachable!("models name only existing options"),
        };
        match unsupported.iter().find(|(option, _)| is_set(option)) {
            Some((option, why)) => Err(format!("`{model}` does not support {option}: {why}")),
            None => Ok(()),
        }
    }

    /// Returns the bounds of a search, changed by the options that are set.
    pub(crate) fn apply(&self, mut bounds: Bounds) -> Bounds {
        if let Some(nodes) = self.nodes {
            bounds.added_nodes = nodes.saturating_sub(bounds.nodes);
            bounds.nodes = nodes;
            bounds.candidates.retain(|candidate| *candidate <= nodes);
        }
        bounds.budget = self.budget(bounds.budget);
        bounds
    }

    /// Returns the budget of a search, changed by the options that are set. `own`: the budget
    /// without these options.
    pub(crate) fn budget(&self, own: Budget) -> Budget {
        Budget {
            elections: self.elections.map_or(own.elections, u16::from),
            entries: self.entries.map_or(own.entries, u16::from),
            crashes: self.crashes.map_or(own.crashes, u16::from),
            heartbeats: self.heartbeats.map_or(own.heartbeats, u16::from),
            duplicates: self.duplicates.map_or(own.duplicates, u16::from),
            ..own
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unset_bounds_do_not_change() {
        let bounds = Bounds::new(Budget { elections: 2, duplicates: 1, ..Budget::default() });
        let same = Overrides::default().apply(bounds.clone());
        assert_eq!((same.budget, same.nodes), (bounds.budget, bounds.nodes));
    }

    #[test]
    fn unsupported_option_is_rejected_by_name() {
        let crashes = Overrides { crashes: Some(1), ..Overrides::default() };
        let unsupported = [("--nodes", "there are three"), ("--crashes", "no node crashes")];
        let why = crashes.check_support("store", &unsupported).expect_err("refused");
        assert_eq!(why, "`store` does not support --crashes: no node crashes");
        assert!(Overrides::default().check_support("store", &unsupported).is_ok());
    }
}
