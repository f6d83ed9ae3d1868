//! The command `explore`: selects a search, or the model of a counterexample.

use super::MEMORY_MIB;
use super::campaign::cores;
use super::scenario;
use crate::explore::{self, Start, play};
use crate::memory;
use crate::models;
use crate::models::overrides::Overrides;
use crate::search::Search;
use crate::search::check::Limits;
use crate::walk::{self, PathArgument, WalkId};
use clap::Args;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Step through a model in a browser.
#[derive(Args)]
pub(crate) struct Explore {
    /// A model from `models list`. `paxos` is another name of `replication`, and `walks` is a
    /// cluster that runs, with lessons.
    model: String,
    /// The address to listen on.
    #[arg(default_value = "127.0.0.1:3000", value_parser = quorate_client::config::address_argument)]
    address: SocketAddr,
    /// The first search whose bounds, as printed by `models list`, contain TEXT [default: one with two
    /// elections, so that leaders compete].
    #[arg(long, value_name = "TEXT")]
    only: Option<String>,
    /// Open a counterexample, or as much of it as a changed protocol allows.
    /// `models check` prints the whole command.
    #[arg(long)]
    path: Option<String>,
    /// For `walks`: open this scenario, such as a path that you have saved.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["path", "nodes"])]
    scenario: Option<PathBuf>,
    #[command(flatten)]
    overrides: Overrides,
}

impl Explore {
    /// Serves the explorer until the process ends.
    pub(crate) fn run(&self) -> Result<(), String> {
        let path: Option<PathArgument> = self.path.as_deref().map(str::parse).transpose()?;
        let (name, search) = if self.model == walk::NAME {
            (walk::NAME, self.walk(path.as_ref())?)
        } else {
            self.search(path.as_ref())?
        };
        let start = match (path, &self.scenario) {
            (Some(argument), _) => Start::Steps(Some(search.model.reopen(&argument.path)?)),
            (None, Some(_)) if name != walk::NAME => {
                return Err(format!(
                    "a scenario has its own cluster; write `walks` in place of `{}`",
                    self.model
                ));
            }
            (None, Some(file)) => Start::Play(scenario::read(file)?.0),
            (None, None) if name == walk::NAME => {
                Start::Play(play::free_play(self.overrides.nodes.unwrap_or(3)))
            }
            (None, None) => Start::Steps(None),
        };
        let memory_bytes = memory::available_bytes(MEMORY_MIB << 20);
        // With one thread, a known bug always has the same counterexample.
        let threads = if search.expected_violation.is_some() { 1 } else { cores() };
        let limits = Limits { threads, states: None, time: None, memory_bytes, depth: None };
        explore::serve(name, &search, start, self.address, &limits)
    }

    fn walk(&self, path: Option<&PathArgument>) -> Result<Search, String> {
        if self.only.is_some() || !(Overrides { nodes: None, ..self.overrides.clone() }).is_empty()
        {
            return Err("`walks` takes no bounds but --nodes; leave them out".into());
        }
        if path.is_some() && self.overrides.nodes.is_some() {
            return Err("--path has its own nodes; leave --nodes out".into());
        }
        let walk = path.map_or(Some(WalkId::new(0)), |path| path.walk);
        walk.map(walk::search).ok_or_else(|| {
            "--path names no walk; write the name of its model in place of `walks`".into()
        })
    }

    fn search(&self, path: Option<&PathArgument>) -> Result<(&'static str, Search), String> {
        let [entry] = models::entries(&self.model, &self.overrides)?[..] else {
            return Err("`explore` takes one model, not all".to_owned());
        };
        if path.is_some_and(|path| path.walk.is_some()) {
            return Err(format!(
                "--path is that of a walk; write `walks` in place of `{}`",
                self.model
            ));
        }
        let mut all = entry.searches(&self.overrides);
        let containing = |text: &str| all.iter().position(|search| search.bounds.contains(text));
        let position = match &self.only {
            Some(text) => {
                let exact = all.iter().position(|search| search.bounds == *text);
                exact.or(containing(text)).ok_or("no search matches --only; see `models list`")?
            }
            None if all.is_empty() => return Err("no search has these bounds".to_owned()),
            None if entry.name == "course" => 0,
            None => {
                // That search names the leader of each of its elections.
                let is_first = |search: &Search| {
                    search.is_explored_first && self.overrides.elections.is_none()
                };
                all.iter().position(is_first).or(containing(", 2 elections")).unwrap_or(0)
            }
        };
        Ok((entry.name, all.swap_remove(position)))
    }
}
