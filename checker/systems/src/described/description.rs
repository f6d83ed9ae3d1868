//! Descriptions of systems in TOML: how to start a node, and how clients use it.
//!
//! A [`Source`] has the text that a run stores, and the user's settings. From these it makes one checked
//! `Description`, which all its methods and its clones read. Neither type knows a run, or starts a process.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{fmt, fs, io};

use quorate_lab::disk::Rules;
use serde::{Deserialize, Deserializer, Serialize, de};
use toml::Spanned;

use super::documented::Documented;
use super::file_errors::{line_at, parse_toml, unreadable};
use super::needs::Need;
use super::own_faults::OwnFault;
use super::quorate::QuorateNodes;
use super::roles::{Restart, Survives};
use super::template::Names;
use super::workloads::{Promises, basic_functions, functions};
use super::{catalogue, template};
use crate::clients::{self, BuiltIn};
use crate::faults::Kind;
use crate::maelstrom::Options;

/// The description and the settings of a system under test, with all that a replay needs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Source {
    /// The name of a built-in description, or the path of a file.
    pub name: String,
    /// The settings that differ from their defaults.
    pub set: BTreeMap<String, String>,
    /// A short hash of each environment variable that it names, and that was set for its test.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub variables: BTreeMap<String, String>,
    pub(super) text: String,
    /// The directory of the description.
    pub(super) here: PathBuf,
    /// The files beside a built-in description, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) companions: BTreeMap<String, String>,
    /// The directory in which the checker was started.
    #[serde(default)]
    pub(super) cwd: PathBuf,
    /// Whether the field `leader` is left out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) ignores_leader: bool,
    #[serde(skip)]
    pub(super) parsed: Parsed,
}

/// The result of parsing a [`Source`], from its first use on. A stored run must open even if its description has
/// an error, so only the checks report that. Invariant: a change of the text, of `cwd` or of
/// `ignores_leader` gets a new value.
#[derive(Clone, Default)]
pub(super) struct Parsed(Arc<OnceLock<Parse>>);

struct Parse {
    /// The public fields of the source at that time. A user of the library may change them later.
    name: String,
    set: BTreeMap<String, String>,
    result: Result<Arc<Description>, String>,
}

/// The other fields of a source determine this one.
impl PartialEq for Parsed {
    fn eq(&self, _: &Parsed) -> bool {
        true
    }
}

impl Eq for Parsed {}

impl fmt::Debug for Parsed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

/// A description, as in the file. Its strings are templates.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Description {
    run: Option<Spanned<String>>,
    #[serde(default)]
    processes: BTreeMap<String, Spanned<String>>,
    #[serde(default = "no_client")]
    pub client: ClientName,
    /// The program that opens an embedded store. It replaces `run` and `client`.
    store: Option<Vec<String>>,
    /// Whether the nodes were written for Maelstrom. That replaces `run` and `client`.
    #[serde(default)]
    pub maelstrom: bool,
    /// The directory with the user's own commands. They replace `client`, or run beside it.
    #[serde(rename = "commands")]
    pub test_commands: Option<Spanned<String>>,
    /// Whether faults may kill the commands of an embedded store.
    #[serde(default)]
    pub kill_commands: bool,
    /// The root directory of the commands of each node.
    pub root: Option<Spanned<String>>,
    /// A further path of the data directory, in that root.
    pub volume: Option<String>,
    /// The host names of the first nodes.
    #[serde(default)]
    pub hostnames: Vec<String>,
    #[serde(rename = "nodes")]
    stated_nodes: Option<u16>,
    #[serde(skip)]
    pub nodes: u16,
    /// The default number of clients, for a system that is slow to reply.
    concurrency: Option<u16>,
    /// Whether only the leader serves clients, and the other nodes refuse them.
    #[serde(default)]
    pub only_leader_serves: bool,
    /// The size of the largest value that the system takes, in bytes.
    #[serde(default)]
    pub value_size: u32,
    /// The rules of the simulated disks. If it is given, every run has such disks.
    pub disk: Option<Rules>,
    #[serde(default)]
    pub faults: BTreeMap<String, OwnFault>,
    /// The kinds of faults that `all` has only if they are listed here, separated by commas.
    pub fair: Option<Spanned<String>>,
    /// The role of each node. The last one is also that of all further nodes.
    #[serde(default)]
    pub roles: Vec<String>,
    /// The nodes that serve clients, if not all do.
    pub clients: Option<Vec<u16>>,
    /// Whether a client program can continue after it has replied `info`.
    #[serde(default)]
    pub client_reconnects: bool,
    timeout: Option<f64>,
    reader_timeout: Option<f64>,
    command_timeout: Option<f64>,
    start_timeout: Option<f64>,
    pub port: Option<u16>,
    /// Further directories with programs. A name may contain `*`.
    #[serde(default)]
    pub path: Vec<Spanned<String>>,
    /// The environment variables that its programs need, beside those that its commands use.
    #[serde(default)]
    pub env: Vec<String>,
    #[serde(default)]
    pub files: BTreeMap<String, Spanned<String>>,
    pub setup: Option<Spanned<String>>,
    pub init: Option<Spanned<String>>,
    pub ready: Option<Spanned<String>>,
    pub leader: Option<Spanned<String>>,
    /// Whether the checker does not ask who leads, not even through a built-in client.
    #[serde(skip)]
    pub ignores_leader: bool,
    /// A command that prints the position of a replica and a hash of its data, or `built-in`.
    pub digest: Option<Spanned<String>>,
    failover: Option<f64>,
    pub survives: Option<Survives>,
    pub restart: Option<Restart>,
    pub version: Option<Spanned<String>>,
    pub install: Option<String>,
    #[serde(default)]
    pub needs: Vec<Need>,
    #[serde(default)]
    pub documented: Vec<Documented>,
    /// The kinds of faults that the system does not claim to survive, separated by commas.
    pub unfair: Option<Spanned<String>>,
    /// The possible values of some settings.
    #[serde(default)]
    pub choices: BTreeMap<String, Vec<String>>,
    /// The values that the seeds of a search give to some settings.
    #[serde(default)]
    pub vary: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    pub alarm: Vec<String>,
    #[serde(default = "basic_functions", deserialize_with = "functions")]
    pub operations: Vec<FunctionName>,
    /// The workloads that the client supports, by name.
    pub workloads: Option<Vec<String>>,
    #[serde(default)]
    pub promises: Promises,
    #[serde(default)]
    pub set: BTreeMap<String, String>,
    pub quorate: Option<QuorateNodes>,
    /// The settings of nodes for Maelstrom.
    #[serde(skip)]
    options: Option<Options>,
    /// The kinds in the fields `faults`, `fair` and `unfair`.
    #[serde(skip)]
    pub own_kinds: Vec<Kind>,
    #[serde(skip)]
    pub fair_kinds: Vec<Kind>,
    #[serde(skip)]
    pub unfair_kinds: Vec<Kind>,
}

/// The largest value. A reply of a client program must have room for several.
pub const VALUE_BYTES_MAX: u32 = 2 << 20;

type FunctionName = &'static str;

/// The client of a system.
#[derive(Clone, Debug)]
pub(super) enum ClientName {
    BuiltIn(&'static BuiltIn),
    Program(Vec<String>),
    /// The program of an embedded store, which runs on each node.
    Store(Vec<String>),
    /// The field `commands` replaces it.
    None,
}

impl<'de> Deserialize<'de> for ClientName {
    fn deserialize<D: Deserializer<'de>>(field: D) -> Result<ClientName, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Field {
            Name(String),
            Command(Vec<String>),
        }
        let client = Field::deserialize(field).ok().and_then(|field| match field {
            Field::Name(name) => {
                clients::BUILT_IN.iter().find(|client| client.name == name).map(ClientName::BuiltIn)
            }
            Field::Command(words) => Some(ClientName::Program(words)),
        });
        client.ok_or_else(|| de::Error::custom(format!("client: expected {}", known_clients())))
    }
}

/// The possible values of the field `client`, for errors.
fn known_clients() -> String {
    let names = clients::BUILT_IN.iter().map(|client| format!("{:?}, ", client.name));
    names.collect::<String>() + "or a command as in [\"python3\", \"client.py\"]"
}

fn no_client() -> ClientName {
    ClientName::Program(Vec::new())
}

impl Source {
    /// Reads and checks a description. `name`: that of a built-in description, or the path of a
    /// file. `set`: settings, each as `NAME=VALUE`. Errors are one line.
    pub fn read(name: &str, set: &[String]) -> Result<Source, String> {
        let source = Source::read_unchecked(name, set)?;
        source.check().map(|()| source)
    }

    pub(super) fn read_unchecked(name: &str, set: &[String]) -> Result<Source, String> {
        let built_in = catalogue::find(name).or_else(|| catalogue::find_by_product_name(name));
        let name = built_in.map_or(name, |entry| entry.name);
        let (text, here) = match built_in {
            Some(entry) => (entry.text.to_string(), PathBuf::from("/")),
            None => {
                let failed = |error| unreadable(name, &error);
                let file = fs::canonicalize(name).map_err(failed)?;
                let text = fs::read(&file).and_then(decode).map_err(failed)?;
                (text, file.parent().expect("a file is in a directory").to_path_buf())
            }
        };
        let set = set.iter().map(|pair| {
            let (name, value) =
                pair.split_once('=').ok_or_else(|| format!("--set {pair}: expected NAME=VALUE"))?;
            Ok((name.to_string(), value.to_string()))
        });
        let set = set.collect::<Result<_, String>>()?;
        let companions = built_in.map(catalogue::Entry::companions).unwrap_or_default();
        let cwd = std::env::current_dir().unwrap_or_default();
        Ok(Source {
            variables: BTreeMap::new(),
            name: name.to_string(),
            set,
            text,
            here,
            companions,
            cwd,
            ignores_leader: false,
            parsed: Parsed::default(),
        })
    }

    /// The name of the description without its directory and extension.
    pub fn short_name(&self) -> &str {
        let name = Path::new(&self.name).file_stem();
        name.and_then(|name| name.to_str()).unwrap_or("system")
    }

    /// Whether the description comes with the checker.
    pub fn is_built_in(&self) -> bool {
        catalogue::find(&self.name).is_some()
    }

    pub(super) fn here(&self) -> &str {
        self.here.to_str().unwrap_or_default()
    }

    /// The default number of nodes.
    pub fn nodes(&self) -> u16 {
        self.description().nodes
    }

    /// How long the system may take to replace a leader.
    pub fn failover(&self) -> Duration {
        const DEFAULT_S: f64 = 5.0;
        Duration::from_secs_f64(self.description().failover.unwrap_or(DEFAULT_S))
    }

    /// Whether the description has the field `failover`.
    pub fn states_failover(&self) -> bool {
        self.description().failover.is_some()
    }

    /// Whether the checker can find the leader: by a command of the description, or by a built-in
    /// client.
    pub fn finds_leader(&self) -> bool {
        let Description { leader, client, .. } = &*self.description();
        !self.ignores_leader && (leader.is_some() || matches!(client, ClientName::BuiltIn(_)))
    }

    /// The functions of basic workloads that the client supports.
    pub(crate) fn functions(&self) -> Vec<&'static str> {
        self.description().operations.clone()
    }

    /// Words in the log of a node that mean that the system is broken.
    pub fn alarms(&self) -> Vec<String> {
        self.description().alarm.clone()
    }

    /// Panics unless the source is valid: see [`Source::check`].
    pub(super) fn description(&self) -> Arc<Description> {
        self.try_description().expect("it was checked when it was read")
    }

    pub(super) fn try_description(&self) -> Result<Arc<Description>, String> {
        let first = self.parsed.0.get_or_init(|| Parse {
            name: self.name.clone(),
            set: self.set.clone(),
            result: self.parse(),
        });
        let is_unchanged = first.name == self.name && first.set == self.set;
        if is_unchanged { first.result.clone() } else { self.parse() }
    }

    /// Returns a copy that has yet to be parsed, so that the caller can change it.
    pub(super) fn unparsed(&self) -> Source {
        Source { parsed: Parsed::default(), ..self.clone() }
    }

    /// Parses the description and checks all its templates. A replay must do this again, because
    /// the file of a run can be changed.
    pub fn check(&self) -> Result<(), String> {
        let description = self.try_description()?;
        description.check_start().map_err(|why| format!("{}: {why}", self.name))?;
        self.check_each_variant(&description)
    }

    fn parse(&self) -> Result<Arc<Description>, String> {
        let Source { name, text, .. } = self;
        let mut description: Description = parse_toml(name, text)?;
        description.complete().map_err(|why| format!("{name}: {why}"))?;
        for (setting, value) in &self.set {
            let Some(default) = description.set.get_mut(setting) else {
                let known: Vec<&str> = description.set.keys().map(String::as_str).collect();
                let known = if known.is_empty() { "none".to_string() } else { known.join(", ") };
                return Err(format!(
                    "--set {setting}: no such setting; settings of {name}: {known}"
                ));
            };
            default.clone_from(value);
        }
        description.check_choices(name)?;
        let checked = description.check_varied().and_then(|()| description.check_digest());
        checked.map_err(|why| format!("{name}: {why}"))?;
        if self.ignores_leader {
            description.leader = None;
            description.ignores_leader = true;
        }
        for template in description.templates().chain(description.templates_of_limits()) {
            template::check(template.get_ref(), &description.set).map_err(|(word, why)| {
                // The word is somewhere in the template, which may have many lines.
                let start = template.span().start;
                let at = word.and_then(|word| text[start..].find(&word)).unwrap_or(0);
                format!("{name}:{}: {why}", line_at(text, start + at))
            })?;
        }
        for (word, _) in description.client_words().filter(|(_, is_template)| *is_template) {
            template::check(word, &description.set).map_err(|(word, why)| {
                let line = word.and_then(|word| text.find(&word)).map(|at| line_at(text, at));
                format!("{name}{}: client: {why}", line.map_or(String::new(), |n| format!(":{n}")))
            })?;
        }
        if description.maelstrom {
            let options = Options::parse(&description.set, &self.cwd);
            description.options = Some(options.map_err(|why| format!("{name}: {why}"))?);
        }
        let checked = description.check_hosts().and_then(|()| description.check());
        let checked = checked.and_then(|()| description.check_test_commands());
        let checked = checked.and_then(|()| description.check_workloads());
        let checked = checked.and_then(|()| description.check_roles());
        checked.map_err(|why| format!("{name}: {why}"))?;
        description.read_limits().map_err(|why| format!("{name}: {why}"))?;
        Ok(Arc::new(description))
    }
}

impl Source {
    /// The names of the built-in descriptions, separated by commas.
    pub fn built_in_names() -> String {
        catalogue::ALL.iter().map(|entry| entry.name).collect::<Vec<&str>>().join(", ")
    }

    /// As [`Source::check`], but checks only what the other methods need: not that a node can start.
    pub fn check_text(&self) -> Result<(), String> {
        self.try_description().map(drop)
    }

    /// The default number of clients, if the description has one.
    pub fn concurrency(&self) -> Option<usize> {
        self.description().concurrency.map(usize::from)
    }

    /// The settings of the nodes, if these were written for Maelstrom.
    pub fn maelstrom(&self) -> Option<Options> {
        self.description().options.clone()
    }

    /// Whether the system is an embedded store.
    pub fn is_embedded(&self) -> bool {
        self.description().is_embedded()
    }

    /// Whether each client is a process of its own.
    pub fn has_client_program(&self) -> bool {
        matches!(self.description().client, ClientName::Program(_))
    }

    /// The rules of its disks, if every run is to simulate them.
    pub fn disk(&self) -> Option<Rules> {
        let description = self.description();
        description.disk.or(description.is_embedded().then(Rules::default))
    }

    /// Whether the description names its hosts, and so is for a certain number of them.
    pub fn has_hostnames(&self) -> bool {
        !self.description().hostnames.is_empty()
    }

    /// The settings that keep their defaults. Empty if the description is not valid.
    pub fn defaults(&self) -> BTreeMap<String, String> {
        let mut defaults = self.try_description().map(|read| read.set.clone()).unwrap_or_default();
        defaults.retain(|name, _| !self.set.contains_key(name));
        defaults
    }
}

impl Description {
    /// Derives the fields that depend on others.
    fn complete(&mut self) -> Result<(), String> {
        let has_client = !matches!(&self.client, ClientName::Program(words) if words.is_empty());
        if !has_client && self.test_commands.is_some() {
            self.client = ClientName::None;
        }
        let usual_nodes = match self.hostnames.len() {
            0 if self.is_embedded() => 1,
            0 => 3,
            count => count.try_into().unwrap_or(u16::MAX),
        };
        self.nodes = self.stated_nodes.unwrap_or(usual_nodes);

        let Some(words) = self.store.clone() else { return Ok(()) };
        if has_client || self.commands().next().is_some() || self.port.is_some() {
            return Err(String::from(
                "store replaces run, processes, client and port; remove these",
            ));
        }
        if words.is_empty() {
            return Err(String::from(
                "store is empty; expected a command as in [\"python3\", \"store.py\"]",
            ));
        }
        (self.client, self.port) = (ClientName::Store(words), Some(crate::relay::PORT));
        Ok(())
    }

    pub(crate) fn has_store(&self) -> bool {
        self.store.is_some()
    }

    /// Whether the system has no server: the program of `store` or the commands open its files.
    pub(super) fn is_embedded(&self) -> bool {
        self.has_store()
            || (matches!(self.client, ClientName::None) && self.commands().next().is_none())
    }

    /// The commands of a node, by name.
    pub(super) fn commands(&self) -> impl Iterator<Item = (&str, &str)> {
        let one = self.run.iter().map(|run| ("run", run.get_ref().as_str()));
        one.chain(self.processes.iter().map(|(name, run)| (name.as_str(), run.get_ref().as_str())))
    }

    fn templates(&self) -> impl Iterator<Item = &Spanned<String>> {
        let of_node = self.run.iter().chain(self.processes.values()).chain(self.files.values());
        let of_node =
            of_node.chain(self.promises.templates()).chain(&self.version).chain(&self.init);
        let of_node = of_node.chain(self.quorate.iter().map(|nodes| &nodes.join));
        let of_node = of_node.chain(self.faults.values().flat_map(OwnFault::templates));
        let of_node = of_node.chain(&self.root).chain(&self.test_commands).chain(&self.digest);
        of_node.chain(&self.path).chain(&self.setup).chain(&self.ready).chain(&self.leader)
    }

    /// The words of the client program, each with whether it is a template. A script after `-c` or
    /// `-e` may use braces in its own way, and is a template only if it is a valid one.
    pub(crate) fn client_words(&self) -> impl Iterator<Item = (&str, bool)> {
        let words = match &self.client {
            ClientName::BuiltIn(_) | ClientName::None => &[][..],
            ClientName::Program(words) | ClientName::Store(words) => words,
        };
        words.iter().enumerate().map(move |(at, word)| {
            let is_script = at > 0 && matches!(words[at - 1].as_str(), "-c" | "-e");
            (word.as_str(), !is_script || template::check(word, &self.set).is_ok())
        })
    }

    /// Extends a shell command of a node so that it finds programs in the directories of `path`.
    pub(crate) fn with_path(
        &self,
        names: &Names,
        node: u16,
        command: String,
    ) -> Result<String, String> {
        let dirs = self.path.iter().map(|dir| names.fill_glob(dir.get_ref(), node));
        let dirs = dirs.collect::<Result<Vec<String>, String>>()?.join(" ");
        Ok(match dirs.is_empty() {
            true => command,
            false => format!("for dir in {dirs}; do PATH=$PATH:$dir; done; {command}"),
        })
    }

    /// Whether a node serves clients.
    pub(super) fn serves(&self, node: u16) -> bool {
        self.clients.as_ref().is_none_or(|clients| clients.contains(&node))
    }

    /// The timeout of an operation, if the description sets it. `is_reader`: whether the client only
    /// reads.
    pub(super) fn timeout(&self, is_reader: bool) -> Option<Duration> {
        let of_reader = self.reader_timeout.or(self.timeout.map(|timeout| timeout / 4.0));
        if is_reader { of_reader } else { self.timeout }.map(Duration::from_secs_f64)
    }

    pub(super) fn command_timeout(&self) -> Option<Duration> {
        self.command_timeout.map(Duration::from_secs_f64)
    }

    pub(super) fn start_timeout(&self) -> Option<Duration> {
        self.start_timeout.map(Duration::from_secs_f64)
    }

    /// Checks that the description can start a node. That of a running cluster need not.
    fn check_start(&self) -> Result<(), String> {
        if !self.is_embedded() && !self.maelstrom && self.run.is_some() != self.processes.is_empty()
        {
            return Err(
                "expected either run = COMMAND, processes.NAME = COMMAND or store = [WORDS]; for a cluster that already runs, use --endpoints"
                    .to_string(),
            );
        }
        Ok(())
    }

    fn check(&self) -> Result<(), String> {
        let has_client = !matches!(&self.client, ClientName::Program(words) if words.is_empty());
        if self.maelstrom && (has_client || self.commands().next().is_some()) {
            return Err(String::from(
                "maelstrom replaces run, processes, store and client; remove these",
            ));
        }
        if let Some(count) = self.concurrency.filter(|count| !(1..=1_000).contains(count)) {
            return Err(format!("concurrency is {count}; expected a number from 1 to 1000"));
        }
        if self.value_size > VALUE_BYTES_MAX {
            return Err(format!(
                "value_size is {}; expected bytes up to {VALUE_BYTES_MAX}",
                self.value_size
            ));
        }
        if !has_client && !self.maelstrom {
            return Err(format!("client is missing; use {}, or add commands", known_clients()));
        }
        if !(1..=32).contains(&self.nodes) {
            return Err(format!("nodes is {}; expected a number from 1 to 32", self.nodes));
        }
        if let Some(failover) = self.failover.filter(|failover| !(0.0..=60.0).contains(failover)) {
            return Err(format!("failover is {failover}; expected seconds up to 60"));
        }
        for (field, seconds) in [
            ("timeout", self.timeout),
            ("reader_timeout", self.reader_timeout),
            ("command_timeout", self.command_timeout),
            ("start_timeout", self.start_timeout),
        ] {
            if let Some(seconds) = seconds.filter(|seconds| !(0.001..=3_600.0).contains(seconds)) {
                return Err(format!("{field} is {seconds}; expected seconds from 0.001 to 3600"));
            }
        }
        if let Some(clients) = &self.clients
            && (clients.is_empty() || !clients.iter().all(|node| (1..=32).contains(node)))
        {
            return Err(format!("clients is {clients:?}; expected numbers of nodes, as in [1, 2]"));
        }
        let mut conditions = self.ready.iter().chain(&self.leader).map(Spanned::get_ref);
        if let Some(url) = conditions.find(|condition| condition.starts_with("https://")) {
            return Err(format!("{url:?}: expected http://, or a command such as `curl -f URL`"));
        }
        Ok(())
    }
}

/// Returns the text of a file with commands. All its lines end with a line feed, because a shell would take a
/// carriage return for a part of a word.
pub fn decode(bytes: Vec<u8>) -> io::Result<String> {
    Ok(quorate_terminal::text::decode(&bytes)?.replace("\r\n", "\n").replace('\r', "\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(text: &str, set: &[(&str, &str)]) -> Result<(), String> {
        let set = set.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let (name, here) = ("mydb.toml".to_string(), PathBuf::from("/"));
        let (companions, cwd, ignores_leader, parsed) = Default::default();
        Source {
            name,
            set,
            variables: BTreeMap::new(),
            text: text.to_string(),
            here,
            companions,
            cwd,
            ignores_leader,
            parsed,
        }
        .check()
    }

    #[test]
    fn file_is_read_as_editors_save_it() {
        let (text, windows) = ("run = 'é'\nb = 1\n", "\u{feff}run = 'é'\r\nb = 1\r\n");
        let utf16 = |unit: fn(u16) -> [u8; 2]| windows.encode_utf16().flat_map(unit).collect();
        for bytes in [text.into(), windows.into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)]
        {
            assert_eq!(decode(bytes).expect("it is text"), text);
        }
        assert!(decode(vec![0xe9]).is_err_and(|error| error.to_string().contains("UTF-8")));
    }

    #[test]
    fn clones_share_one_description_until_a_setting_changes() {
        let source = Source::read("etcd", &[]).expect("it is built in");
        let mut clone = source.clone();
        assert!(Arc::ptr_eq(&source.description(), &clone.description()));

        clone.set.insert(String::from("nonsense"), String::new());
        assert!(clone.check().is_err_and(|why| why.contains("no such setting")));
        assert_eq!(source.check(), Ok(()));
    }

    #[test]
    fn stored_description_with_an_error_opens_and_reports_the_error() {
        let stored = r#"{"name":"mydb.toml","set":{},"text":"= 1","here":"/gone","cwd":"/"}"#;
        let source: Source = serde_json::from_str(stored).expect("it opens");
        assert_eq!(serde_json::to_string(&source).expect("JSON"), stored);
        assert!(source.select_files(&[]).is_ok());
        assert!(source.check_text().is_err_and(|why| why.starts_with("mydb.toml:1: ")));
    }

    #[test]
    fn script_in_the_client_need_not_be_a_template() {
        let text = r#"run = "db"
            client = ["python3", "-c", "print(f'{{\"type\": {t}}}')", "{{node}}"]"#;
        assert_eq!(source(text, &[]), Ok(()));
        let description: Description = toml::from_str(text).expect("it was checked");
        let are_templates: Vec<bool> = description.client_words().map(|word| word.1).collect();
        assert_eq!(are_templates, [true, true, false, true]);
    }

    #[test]
    fn error_names_the_line_and_the_known_words() {
        let valid = "client = \"etcd\"\nrun = \"\"\"\nexec db\n  --id {{number}}\"\"\"\n";
        assert_eq!(source(valid, &[]), Ok(()));
        for (text, start, word) in [
            (format!("{valid}nods = 3\n"), "mydb.toml:5: unknown field `nods`", "`nodes`"),
            (format!("{valid}prot = 3\n"), "mydb.toml:5: unknown field `prot`", "mean `port`?"),
            (format!("{valid}command = 3\n"), "mydb.toml:5: unknown field", "mean `run`?"),
            (format!("{valid}banana = 3\n"), "mydb.toml:5: unknown field", "expected one of `run`"),
            (valid.replace("number", "nmaes"), "mydb.toml:4: unknown name \"nmaes\"", "names"),
            (valid.replace("number", "set.x"), "mydb.toml:4: unknown name \"set.x\"", "names"),
            (valid.replace("}}", "}"), "mydb.toml:2: ", "expected"),
            (valid.replace("etcd", "etdc"), "mydb.toml:1: client: expected", "python3"),
            (valid.replace("run", "setup"), "mydb.toml: expected either run", "processes"),
            (format!("{valid}nodes = 0\n"), "mydb.toml: nodes is 0", "from 1 to 32"),
            (valid.replace("client = \"etcd\"", ""), "mydb.toml: client is missing", "client.py"),
            (format!("{valid}failover = \"5\""), "mydb.toml:5: expected a number", "string \"5\""),
            (format!("{valid}operations = \"read\""), "mydb.toml:5: expected a list", "\"read\""),
            (format!("{valid}alarm = [1]"), "mydb.toml:5: expected text in quotes", "`1`"),
            (format!("{valid}timeout = 0"), "mydb.toml: timeout is 0", "0.001"),
            (format!("{valid}command_timeout = nan"), "mydb.toml: command_timeout is NaN", "3600"),
            (format!("{valid}clients = [0]"), "mydb.toml: clients is [0]", "[1, 2]"),
            (format!("{valid}init = '{{{{nod}}}}'"), "mydb.toml:5: unknown name", "node"),
            (format!("{valid}ready = 'https://n1'"), "mydb.toml: \"https://n1\"", "curl"),
            (valid.replace("number", "number | qoute"), "mydb.toml:2: template", "qoute"),
            (valid.replace("\"etcd\"", "['a', '{{set.x}}']"), "mydb.toml:1: client: unk", "set.x"),
            (format!("{valid}set = 1"), "mydb.toml:5: expected a table", "`1`"),
        ] {
            let error = source(&text, &[]).expect_err(&text);
            assert!(error.starts_with(start) && error.contains(word), "{error}");
            assert!(!error.contains('\n'), "{error}");
        }
        let error = source(&format!("{valid}set.a = \"1\"\n"), &[("b", "2")]).expect_err("unknown");
        assert_eq!(error, "--set b: no such setting; settings of mydb.toml: a");
    }
}
