//! The options that the user has typed, from which the commands that repeat a run or a check are made.

use clap::ArgMatches;
use clap::parser::ValueSource;

use super::test_options::NETWORK_PARTITIONS;
use super::typed;

/// The options of a subcommand, in the order of `--help`.
#[derive(Default)]
pub(crate) struct Given(Vec<GivenOption>);

struct GivenOption {
    /// The long name, without its dashes.
    name: String,
    value: Option<String>,
}

impl Given {
    pub(super) fn of(command: &clap::Command, matches: &ArgMatches) -> Given {
        if let Some((name, matches)) = matches.subcommand() {
            return Given::of(command.find_subcommand(name).expect("it was parsed"), matches);
        }

        let mut options = Vec::new();
        for argument in command.get_arguments() {
            let id = argument.get_id().as_str();
            let Some(name) = argument.get_long() else { continue };
            if matches.value_source(id) != Some(ValueSource::CommandLine) {
                continue;
            }

            let mut add = |value| options.push(GivenOption { name: name.to_string(), value });
            if argument.get_action().takes_values() {
                for value in matches.get_raw(id).into_iter().flatten() {
                    add(Some(value.to_string_lossy().into_owned()));
                }
            } else {
                add(None);
            }
        }
        Given(options)
    }

    pub(in crate::commands) fn has(&self, name: &str) -> bool {
        self.0.iter().any(|option| option.name == name)
    }

    /// A line about an option whose name misleads, if one was given.
    pub(in crate::commands) fn remark(&self) -> Option<String> {
        let option = self.0.iter().find(|option| option.name == "partitions")?;
        Some(format!(
            "--partitions {} sets the number of replication groups, as --groups does; \
             {NETWORK_PARTITIONS}",
            option.value.as_ref()?
        ))
    }

    /// Returns all options except those with these names, each with its value quoted for a shell.
    pub(super) fn without(&self, names: &[&str]) -> Vec<String> {
        let kept = self.0.iter().filter(|option| !names.contains(&option.name.as_str()));
        let texts = kept.map(|GivenOption { name, value }| match value {
            Some(value) => format!("--{name} {}", typed(value)),
            None => format!("--{name}"),
        });
        texts.collect()
    }
}
