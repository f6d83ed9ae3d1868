//! The values of `--model`, with the names of elle-cli and Maelstrom, and whether a history fits them.

use std::sync::LazyLock;

use clap::ValueEnum;
use clap::builder::PossibleValue;
use quorate_consistency::history::transactions::{Access, Objects};
use quorate_consistency::history::{History, ReadError, Workload};
use quorate_consistency::objects::{Kind, Weak};
use quorate_consistency::transactions::Level;
use quorate_harness::workloads;

/// The operations of a history, and what they promise.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Model {
    CasRegister,
    KvAppend,
    EventualRegister,
    Object(Kind),
    Weak(Weak),
    ListAppend,
    RwRegister,
    LongFork,
    /// A model of the user; see [`Settings::program`](super::Settings::program).
    Program,
    /// A model of elle-cli that has no check here.
    Lacking(&'static str),
}

/// Each model with its help and its other names.
#[rustfmt::skip]
const ALL: &[(Model, &str, &[&str])] = &[
    (Model::CasRegister, "Read, write, cas and delete whole values", &["knossos-cas-register", "knossos-register", "register", "lin-kv"]),
    (Model::KvAppend, "The same, and append to them", &[]),
    (Model::EventualRegister, "Registers whose reads may be stale, but return no invented value", &[]),
    (Model::Object(Kind::Set), "Add elements, and read all of them at once", &[]),
    (Model::Object(Kind::SetByElement), "The same, but a read may collect them one after the other", &[]),
    (Model::Object(Kind::Queue), "Enqueue, dequeue and drain: first in, first out", &[]),
    (Model::Object(Kind::Mutex), "Acquire and release a lock", &["knossos-mutex"]),
    (Model::Object(Kind::Counter), "Add numbers to a counter, and read it", &[]),
    (Model::Object(Kind::Bank), "Transfer money between accounts, and read all balances", &["jepsen-bank"]),
    (Model::Weak(Weak::SetFull), "A set whose elements may appear late, but are not lost", Weak::SetFull.aliases()),
    (Model::Weak(Weak::SetFinal), "A set of which only the last read counts", Weak::SetFinal.aliases()),
    (Model::Weak(Weak::Broadcast), "Broadcast messages, and read all of them in the end", &[]),
    (Model::Weak(Weak::TotalQueue), "A queue from which all elements come out, in any order", Weak::TotalQueue.aliases()),
    (Model::Weak(Weak::AtLeastOnce), "The same, but an indeterminate dequeue may have taken one", &[]),
    (Model::Weak(Weak::CounterBounds), "A counter whose reads are within the bounds of the adds", Weak::CounterBounds.aliases()),
    (Model::Weak(Weak::PnCounter), "A counter of which only the final reads count", Weak::PnCounter.aliases()),
    (Model::Weak(Weak::UniqueIds), "Generate ids that all differ", &[]),
    (Model::Weak(Weak::Watch), "Changes with revisions, and streams that have all of them", &[]),
    (Model::Weak(Weak::Echo), "Return each request", &[]),
    (Model::Weak(Weak::Kafka), "Send to logs, and poll them without losses, gaps or repeats", &[]),
    (Model::ListAppend, "Transactions that append to lists and read them", &["elle-list-append", "txn-list-append"]),
    (Model::RwRegister, "Transactions that write and read registers", &["elle-rw-register", "txn-rw-register"]),
    (Model::LongFork, "The same, by default at the level snapshot-isolation", &["jepsen-long-fork"]),
    (Model::Lacking("comments"), "", &[]),
    (Model::Lacking("sequential"), "", &[]),
];

impl Model {
    /// The name on the command line.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Model::CasRegister => "cas-register",
            Model::KvAppend => "kv-append",
            Model::EventualRegister => "eventual-register",
            Model::Object(kind) => kind.name(),
            Model::Weak(model) => model.name(),
            Model::ListAppend => "list-append",
            Model::RwRegister => "rw-register",
            Model::LongFork => "long-fork",
            Model::Program => "program",
            Model::Lacking(name) => name,
        }
    }

    /// The model by which Maelstrom checks its workload of this name.
    pub(crate) fn of_maelstrom(workload: &str) -> Option<Model> {
        let is_its = workloads::maelstrom::ALL.iter().any(|it| it.name == workload);
        Model::from_str(workload, false).ok().filter(|_| is_its)
    }

    /// The default of `--consistency`, if the model has its own.
    pub(crate) fn level(self) -> Option<Level> {
        (self == Model::LongFork).then_some(Level::SnapshotIsolation)
    }
}

impl ValueEnum for Model {
    fn value_variants<'a>() -> &'a [Model] {
        static MODELS: LazyLock<Vec<Model>> =
            LazyLock::new(|| ALL.iter().map(|row| row.0).collect());
        &MODELS
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let &(_, help, aliases) = ALL.iter().find(|row| row.0 == *self)?;
        Some(PossibleValue::new(self.name()).help(help).aliases(aliases).hide(help.is_empty()))
    }
}

/// The weak model that was requested, or that the functions of `history` imply.
pub(super) fn weak(requested: Option<Model>, history: &History) -> Option<Weak> {
    match (requested, history.workload) {
        (Some(Model::Weak(model)), _) => Some(model),
        (None, Some(Workload::Broadcast)) => Some(Weak::Broadcast),
        (None, Some(Workload::UniqueIds)) => Some(Weak::UniqueIds),
        (None, Some(Workload::Watch)) => Some(Weak::Watch),
        (None, Some(Workload::Echo)) => Some(Weak::Echo),
        (None, Some(Workload::Kafka)) => Some(Weak::Kafka),
        _ => None,
    }
}

/// Fails if `model` is for another type of history. The checks of objects and registers refuse single
/// operations that do not fit.
pub(super) fn check_fit(model: Model, history: &History) -> Result<(), ReadError> {
    let name = model.name();
    let is_linearizable = matches!(model, Model::CasRegister | Model::KvAppend | Model::Object(_));
    let (found, fits) = match (&history.transactions, weak(None, history)) {
        _ if history.counts.operations == 0 => return Ok(()),
        (Some(_), _) if is_linearizable => {
            let why = format!(
                "models such as {name} apply to single operations, but these are transactions; omit \
                 --model"
            );
            return Err(ReadError::malformed(1, why));
        }
        (Some(recorded), _) if recorded.objects == Objects::Lists => {
            ("transactions on lists", model == Model::ListAppend)
        }
        (Some(recorded), _) => {
            // Reads alone do not show the type of the keys.
            let writes = || recorded.steps.iter().any(|it| matches!(it.access, Access::Write(_)));
            let fits = matches!(model, Model::RwRegister | Model::LongFork);
            ("transactions on registers", fits || model == Model::ListAppend && !writes())
        }
        (_, Some(Weak::UniqueIds)) => ("unique ids", model == Model::Weak(Weak::UniqueIds)),
        (_, Some(Weak::Watch)) => ("watches", model == Model::Weak(Weak::Watch)),
        (_, Some(own @ (Weak::Echo | Weak::Kafka))) => (own.name(), model == Model::Weak(own)),
        _ if history.objects.is_empty() => {
            ("single operations on registers", is_linearizable || model == Model::EventualRegister)
        }
        _ => {
            let counts = matches!(model, Model::Weak(it) if !matches!(it, Weak::UniqueIds | Weak::Watch | Weak::Echo | Weak::Kafka));
            ("single operations on other objects", is_linearizable || counts)
        }
    };
    let why = format!("--model {name} does not fit this history, which has {found}; omit --model");
    if fits { Ok(()) } else { Err(ReadError::malformed(1, why)) }
}
