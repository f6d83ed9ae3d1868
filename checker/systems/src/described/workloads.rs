//! The workloads that the client of a description supports, and what the system promises in each.

use quorate_consistency::objects::Weak;
use serde::{Deserialize, Deserializer, de};
use toml::Spanned;

use super::description::{ClientName, Description};
use super::{Source, template};
use crate::transactions::Level;
use crate::workloads::{ALL, Origin, Workload, maelstrom};

/// The guarantees against which the system is tested, if they are weaker than the strictest.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Promises {
    register: Option<Spanned<String>>,
    append: Option<Spanned<String>>,
    /// By default, that of `append`.
    rw_register: Option<Spanned<String>>,
    set: Option<Spanned<String>>,
    queue: Option<Spanned<String>>,
    counter: Option<Spanned<String>>,
}

/// The promises for registers. An operation is a transaction on one key, so each is one of their
/// levels, except the first and the last.
const OF_REGISTERS: [(&str, Option<Level>); 4] = [
    ("linearizable", None),
    ("sequential", Some(Level::StrongSessionSerializable)),
    ("causal", Some(Level::Causal)),
    (EVENTUAL, None),
];
const EVENTUAL: &str = "eventual";

/// The advice after a stale read without a fault.
pub const LOCAL_READS_ADVICE: &str = "if nodes may serve reads from their own copies, add `promises.register = \"eventual\"`; \
    runs then allow all stale reads, and demand that the replicas converge";

impl Promises {
    pub(super) fn templates(&self) -> impl Iterator<Item = &Spanned<String>> {
        [&self.register, &self.append, &self.rw_register, &self.set, &self.queue, &self.counter]
            .into_iter()
            .flatten()
    }
}

/// The default of the field `operations`.
pub(super) fn basic_functions() -> Vec<&'static str> {
    let mut names = Vec::new();
    for name in ALL.iter().filter(|workload| workload.is_basic).flat_map(|it| it.of_load()) {
        names.extend((!names.contains(&name)).then_some(name));
    }
    names
}

/// Reads the field `operations`.
pub(super) fn functions<'de, D: Deserializer<'de>>(
    field: D,
) -> Result<Vec<&'static str>, D::Error> {
    let mut known = basic_functions();
    let all = ALL.iter().flat_map(|workload| workload.functions);
    let optional = all.filter(|function| function.origin == Origin::Optional);
    known.extend(optional.map(|function| function.name));

    let find = |name: String| {
        let unknown = || format!("operations contains {name:?}; use any of {}", known.join(", "));
        known.iter().copied().find(|it| *it == name).ok_or_else(|| de::Error::custom(unknown()))
    };
    Vec::<String>::deserialize(field)?.into_iter().map(find).collect()
}

impl Source {
    /// Checks that the client supports a workload. A compare-and-set is not necessary.
    pub fn check_support(&self, workload: &Workload) -> Result<(), String> {
        if let Some(why) = self.description().refusal(workload) {
            return Err(format!("{}: {why}", self.name));
        }

        let promise = self.promises().find(|(name, _)| *name == workload.name);
        match promise {
            Some(("append" | "txn-list-append", level)) if level.is_weak() => Err(format!(
                "{}: {} is not checked for lists; use --workload rw-register, or another level",
                self.name,
                level.name()
            )),
            _ => Ok(()),
        }
    }

    /// The workloads that the client supports; at least one. The first is the default.
    pub(super) fn workloads(&self) -> Vec<&'static Workload> {
        let description = self.description();
        match &description.workloads {
            Some(names) => names.iter().filter_map(|name| Workload::named(name)).collect(),
            None => Workload::all().filter(|it| description.refusal(it).is_none()).collect(),
        }
    }

    /// The consistency level that the system promises for transactions; `None` if it is the
    /// strictest.
    pub fn promise(&self) -> Option<Level> {
        self.promises().find(|(workload, _)| *workload == "append").map(|(_, level)| level)
    }

    /// What it promises in a workload of sets, queues or counters, if that is less than linearizability.
    pub fn promised_model(&self, workload: &Workload) -> Option<Weak> {
        self.description().promised_model(workload.name).expect("it was checked when it was read")
    }

    /// Whether its registers need only converge.
    pub fn has_eventual_registers(&self) -> bool {
        let description = self.description();
        let Some(promise) = &description.promises.register else { return false };
        template::fill_settings(promise.get_ref(), &description.set)
            .is_ok_and(|name| name == EVENTUAL)
    }

    /// The promised levels, by the name of the workload.
    pub(super) fn promises(&self) -> impl Iterator<Item = (&'static str, Level)> {
        let description = self.description();
        let mut promised =
            Vec::from_iter(description.promised().expect("it was checked when it was read"));
        if description.maelstrom {
            let renamed =
                |(name, level): &(&str, Level)| Some((maelstrom::in_place_of(name)?.name, *level));
            promised.extend(Vec::from_iter(promised.iter().filter_map(renamed)));
        }
        promised.into_iter()
    }
}

impl Description {
    /// Checks the fields `workloads`, `operations` and `promises`.
    pub(super) fn check_workloads(&self) -> Result<(), String> {
        for workload in ALL {
            self.promised_model(workload.name)?;
        }
        for name in self.workloads.iter().flatten() {
            let known = || ALL.iter().map(|it| it.name).collect::<Vec<_>>().join(", ");
            let unknown = || format!("workloads contains {name:?}; expected any of {}", known());
            self.refusal(Workload::named(name).ok_or_else(unknown)?).map_or(Ok(()), Err)?;
        }
        match &self.workloads {
            None if matches!(self.client, ClientName::None) => Ok(()),
            None if !self.maelstrom && self.refusal(Default::default()).is_some() => {
                Err(String::from("operations must contain read and write"))
            }
            Some(names) if names.is_empty() => {
                Err(String::from("workloads is empty; name at least one, or remove the field"))
            }
            _ => self.promised().map(drop),
        }
    }

    /// The reason why the client does not support a workload, and the remedy; `None` if it does.
    fn refusal(&self, workload: &Workload) -> Option<String> {
        let name = workload.name;
        if matches!(self.client, ClientName::None) {
            let refusal =
                format!("the workload {name} needs a client; add one, or leave the workload out");
            return workload.has_clients().then_some(refusal);
        } else if !workload.has_clients() {
            return Some(format!("the workload {name} needs the field commands, and no client"));
        } else if self.maelstrom {
            let others = Vec::from_iter(maelstrom::ALL.iter().map(|it| it.name)).join(", ");
            let refusal = format!("Maelstrom lacks the workload {name}; use {others}");
            return (!workload.is_of_maelstrom()).then_some(refusal);
        } else if workload.is_of_maelstrom() {
            return Some(format!(
                "the workload {name} is only for the nodes of `checker run maelstrom`"
            ));
        }
        let is_listed = match (&self.workloads, &self.client) {
            (_, ClientName::BuiltIn(client)) if !client.workloads.contains(&name) => {
                let (client, others) = (client.name, client.workloads.join(", "));
                return Some(format!(
                    "the client {client} lacks the workload {name}; use {others}"
                ));
            }
            (Some(names), _) => names.iter().any(|listed| listed == name),
            (None, ClientName::BuiltIn(_)) => true,
            (None, _) => workload.is_basic,
        };
        if !is_listed {
            return Some(format!(
                "the client lacks the workload {name}; if it supports it, add {name:?} to workloads"
            ));
        }
        let is_missing = |name: &&str| *name != "cas" && !self.operations.contains(name);
        Some(format!(
            "the workload needs an operation that the client lacks; if it supports it, add {:?} to \
             operations",
            workload.of_load().into_iter().find(is_missing).filter(|_| workload.is_basic)?
        ))
    }

    fn promised_model(&self, workload: &str) -> Result<Option<Weak>, String> {
        let template = match workload {
            "set" => &self.promises.set,
            "queue" => &self.promises.queue,
            "counter" => &self.promises.counter,
            _ => &None,
        };
        let Some(template) = template else { return Ok(None) };
        let name = template::fill_settings(template.get_ref(), &self.set)?;
        let models = Weak::of_object(workload);
        let model =
            models.iter().find(|model| model.name() == name || model.aliases().contains(&&*name));
        if model.is_none() && name != "linearizable" && name != workload {
            let names = Vec::from_iter(models.iter().map(|model| model.name())).join(", ");
            return Err(format!(
                "promises.{workload} is {name:?}; expected one of linearizable, {names}"
            ));
        }
        Ok(model.copied())
    }

    fn promised(&self) -> Result<Vec<(&'static str, Level)>, String> {
        let Promises { register, append, rw_register, .. } = &self.promises;
        let named = |level: Level| (level.name(), Some(level));
        let of_registers = OF_REGISTERS.map(|(name, level)| (String::from(name), level)).to_vec();
        // Weak levels apply only to registers, not to lists. But one setting may choose the level of both
        // workloads; `check_support` then refuses that on lists.
        let is_fixed = append
            .as_ref()
            .is_some_and(|template| Level::all().any(|level| level.name() == *template.get_ref()));
        let of_lists =
            Level::all().filter(|level| !(is_fixed && level.is_weak())).map(named).collect();
        let mut promised = Vec::new();
        for (workload, template, levels) in [
            ("register", register.as_ref(), of_registers),
            ("append", append.as_ref(), of_lists),
            (
                "rw-register",
                rw_register.as_ref().or(append.as_ref()),
                Level::all().map(named).collect(),
            ),
        ] {
            let Some(template) = template else { continue };
            let name = template::fill_settings(template.get_ref(), &self.set)?;
            let Some((_, level)) = levels.iter().find(|(known, _)| *known == name) else {
                let names: Vec<&str> = levels.iter().map(|(name, _)| name.as_str()).collect();
                let names = names.join(", ");
                return Err(format!("promises.{workload} is {name:?}; expected one of {names}"));
            };
            promised.extend(level.map(|level| (workload, level)));
        }
        Ok(promised)
    }
}
