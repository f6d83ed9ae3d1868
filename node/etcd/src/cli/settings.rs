//! Turns the settings of etcd, which users bring along as flags, as variables such as `ETCD_DATA_DIR` or in a
//! file, into a command line of this program.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use super::config_file;
use super::table::{self, Kind};

const CONFIG_FILE: &str = "config-file";

/// A command line of this program.
#[derive(Debug)]
pub(super) struct Completed {
    pub arguments: Vec<OsString>,
    /// Each flag that was not on the command line, with its source.
    pub added: Vec<(String, String)>,
    /// The settings that have no effect, as the user wrote them.
    pub ignored: Vec<String>,
    /// One of them that would restrict who may join.
    pub peer_restriction: Option<String>,
}

struct Setting {
    name: String,
    value: OsString,
    /// The variable or the line of the file; `None` for a flag.
    source: Option<String>,
}

/// Returns one line about all settings that are refused, if there are any.
pub(super) fn complete(
    arguments: Vec<OsString>,
    variables: impl IntoIterator<Item = (OsString, OsString)>,
) -> Result<Completed, String> {
    let (mut settings, arguments) = split(arguments);
    let mut completed =
        Completed { arguments, added: Vec::new(), ignored: Vec::new(), peer_restriction: None };
    let has = |names: &[&str]| {
        completed.arguments.iter().filter_map(flag).any(|it| names.contains(&&*it.0))
    };
    let has_cluster_file = has(&["cluster"]);
    if has(&["help", "version"]) {
        return Ok(completed);
    }
    let is_new = |variable: &Setting| settings.iter().all(|flag| flag.name != variable.name);
    settings.extend(Vec::from_iter(variables.into_iter().filter_map(of_variable).filter(is_new)));
    if let Some(at) = settings.iter().rposition(|it| it.name == CONFIG_FILE) {
        // As in etcd, the file replaces all flags and variables.
        let file = config_file::read(Path::new(&settings.remove(at).value))?;
        completed.ignored.extend(settings.drain(..).map(|it| it.as_written()));
        settings.extend(file.into_iter().map(|(name, value)| {
            let source = Some(format!("{} in --{CONFIG_FILE}", name.escape_debug()));
            Setting { name, value: value.into(), source }
        }));
    }
    let has_peers = !has_cluster_file && settings.iter().any(Setting::names_several_members);
    let mut refused = Vec::new();
    for setting in &settings {
        let is_one_of = |values: &[&str]| {
            values.iter().chain(&[""]).any(|it| setting.value.eq_ignore_ascii_case(it))
        };
        let is_moot = has_cluster_file && setting.name.starts_with("discovery");
        match table::kind(&setting.name).unwrap_or(Kind::Harmless) {
            // A flag that contradicts --data is a mistake, but units set the variable in any case.
            Kind::Founding
                if has_cluster_file && (setting.source.is_some() || setting.name != "data-dir") =>
            {
                completed.ignored.push(setting.as_written());
            }
            Kind::Applied | Kind::Founding => completed.add(setting),
            Kind::Refused(values) if !is_one_of(values) && !is_moot => {
                refused.push(setting.as_written())
            }
            Kind::OfPeers if !setting.value.is_empty() => {
                completed.peer_restriction = Some(setting.as_written());
                if has_peers { &mut refused } else { &mut completed.ignored }
                    .push(setting.as_written());
            }
            Kind::Implied if !has_cluster_file && !is_one_of(table::OFF) => {}
            Kind::Implied | Kind::Harmless | Kind::Refused(_) | Kind::OfPeers => {
                completed.ignored.push(setting.as_written())
            }
        }
    }
    completed.ignored.sort();
    refused.sort();
    let forces = settings
        .iter()
        .any(|it| it.name == "force-new-cluster" && refused.contains(&it.as_written()));
    let salvage = format!(". If no majority serves, {}", node::advice::WITHOUT_MAJORITY);
    match refused.is_empty() {
        true => Ok(completed),
        false => Err(format!(
            "settings of etcd that are not supported: {}; remove them, if you can do without. Only \
             --initial-cluster names other members{}",
            refused.join(", "),
            if forces { &salvage } else { "" }
        )),
    }
}

impl Completed {
    fn add(&mut self, Setting { name, value, source }: &Setting) {
        if value.is_empty() {
            return;
        }
        let mut flag = OsString::from(format!("--{name}="));
        flag.push(value);
        self.arguments.push(flag);
        self.added.extend(source.clone().map(|source| (format!("--{name}"), source)));
    }
}

impl Setting {
    fn as_written(&self) -> String {
        self.source.clone().unwrap_or_else(|| format!("--{}", self.name.escape_debug()))
    }

    /// One member can have several URLs.
    fn names_several_members(&self) -> bool {
        let value = self.value.to_string_lossy();
        let mut members = value.split(',').filter_map(|url| Some(url.split_once('=')?.0.trim()));
        self.name == "initial-cluster"
            && members.next().is_some_and(|first| members.any(|it| it != first))
    }
}

/// Separates the flags of etcd from all other words.
fn split(arguments: Vec<OsString>) -> (Vec<Setting>, Vec<OsString>) {
    let (mut settings, mut others, mut words) =
        (Vec::new(), Vec::new(), arguments.into_iter().peekable());
    while let Some(word) = words.next() {
        let Some((name, value)) = flag(&word).filter(|(name, _)| is_known(name)) else {
            others.push(word);
            continue;
        };
        // No word stands for itself, so one that is no flag is a value.
        let is_value = |next: &OsString| !matches!(next.as_bytes(), [b'-', b'-' | b'a'..=b'z', ..]);
        let value = value.or_else(|| words.next_if(is_value));
        // This program has flags of these names, too.
        let is_own = match (name.as_str(), value.as_ref().and_then(|it| it.to_str())) {
            ("metrics", value) => !matches!(value, Some("basic" | "extensive")),
            ("log-format", value) => value != Some("console"),
            _ => false,
        };
        let needs_value = matches!(table::kind(&name), Some(Kind::Applied | Kind::Founding));
        match value {
            // The parser knows whether this is a mistake.
            None if needs_value || is_own => others.push(format!("--{name}").into()),
            Some(value) if is_own => others.extend([format!("--{name}").into(), value]),
            value => {
                settings.push(Setting { name, value: value.unwrap_or("true".into()), source: None })
            }
        }
    }
    (settings, others)
}

/// Splits a flag into its name and its value. As in Go, one hyphen is enough.
fn flag(word: &OsString) -> Option<(String, Option<OsString>)> {
    let rest = word.as_bytes().strip_prefix(b"-")?;
    let mut parts = rest.strip_prefix(b"-").unwrap_or(rest).splitn(2, |byte| *byte == b'=');
    let name = String::from_utf8_lossy(parts.next()?).into_owned();
    Some((name, parts.next().map(|value| OsStr::from_bytes(value).to_owned())))
}

fn of_variable((variable, value): (OsString, OsString)) -> Option<Setting> {
    let variable = variable.to_string_lossy().escape_debug().to_string();
    let name = variable.strip_prefix("ETCD_")?.replace('_', "-").to_lowercase();
    (is_known(&name) && !value.is_empty()).then_some(Setting {
        name,
        value,
        source: Some(variable),
    })
}

fn is_known(name: &str) -> bool {
    name == CONFIG_FILE || table::kind(name).is_some()
}
