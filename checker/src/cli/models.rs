//! The names that `--model` accepts: ours, and those of elle-cli and Maelstrom.

use std::sync::LazyLock;

use clap::ValueEnum;
use clap::builder::PossibleValue;

use super::usage;
use crate::objects::{Kind, Weak};
use crate::verify::{FurtherModel, Model};

/// A value of `--model`.
#[derive(Clone, Copy)]
pub(super) enum ModelName {
    Plain(Model),
    Further(FurtherModel),
    /// A model of elle-cli that has no check here.
    Lacking(&'static str),
}

const FURTHER: [(FurtherModel, &str); 11] = [
    (FurtherModel::Weak(Weak::SetFull), "A set whose elements may appear late, but are not lost"),
    (FurtherModel::Weak(Weak::SetFinal), "A set of which only the last read counts"),
    (FurtherModel::Weak(Weak::Broadcast), "Broadcast messages, and read all of them in the end"),
    (
        FurtherModel::Weak(Weak::TotalQueue),
        "A queue from which all elements come out, in any order",
    ),
    (
        FurtherModel::Weak(Weak::CounterBounds),
        "A counter whose reads are within the bounds of the adds",
    ),
    (FurtherModel::Weak(Weak::PnCounter), "A counter of which only the final reads count"),
    (FurtherModel::Weak(Weak::UniqueIds), "Generate ids that all differ"),
    (FurtherModel::Weak(Weak::Watch), "Changes with revisions, and streams that have all of them"),
    (FurtherModel::ListAppend, "Transactions that append to lists and read them"),
    (FurtherModel::RwRegister, "Transactions that write and read registers"),
    (FurtherModel::LongFork, "The same, by default at the level snapshot-isolation"),
];

impl ModelName {
    /// Returns the model as one of the two types that can express it. Fails if it has no check.
    pub fn resolve(self) -> Result<(Option<Model>, Option<FurtherModel>), clap::Error> {
        match self {
            ModelName::Plain(model) => Ok((Some(model), None)),
            ModelName::Further(model) => Ok((None, Some(model))),
            ModelName::Lacking(name) => Err(usage(&format!(
                "--model {name}: this check of elle-cli is not implemented; record the operations as \
                 transactions, and choose a level with --consistency"
            ))),
        }
    }

    fn aliases(self) -> &'static [&'static str] {
        match self {
            ModelName::Plain(Model::CasRegister) => {
                &["knossos-cas-register", "knossos-register", "register"]
            }
            ModelName::Plain(Model::Object(Kind::Mutex)) => &["knossos-mutex"],
            ModelName::Plain(Model::Object(Kind::Bank)) => &["jepsen-bank"],
            ModelName::Further(FurtherModel::Weak(Weak::SetFull)) => &["jepsen-set-full", "g-set"],
            ModelName::Further(FurtherModel::Weak(Weak::SetFinal)) => &["jepsen-set"],
            ModelName::Further(FurtherModel::Weak(Weak::TotalQueue)) => &["jepsen-total-queue"],
            ModelName::Further(FurtherModel::Weak(Weak::CounterBounds)) => &["jepsen-counter"],
            ModelName::Further(FurtherModel::Weak(Weak::PnCounter)) => &["g-counter"],
            ModelName::Further(FurtherModel::ListAppend) => {
                &["elle-list-append", "txn-list-append"]
            }
            ModelName::Further(FurtherModel::RwRegister) => {
                &["elle-rw-register", "txn-rw-register"]
            }
            ModelName::Further(FurtherModel::LongFork) => &["jepsen-long-fork"],
            _ => &[],
        }
    }
}

impl ValueEnum for ModelName {
    fn value_variants<'a>() -> &'a [ModelName] {
        static ALL: LazyLock<Vec<ModelName>> = LazyLock::new(|| {
            let plain = Model::value_variants().iter().copied().map(ModelName::Plain);
            let further = FURTHER.map(|(model, _)| ModelName::Further(model));
            plain.chain(further).chain(["comments", "sequential"].map(ModelName::Lacking)).collect()
        });
        &ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let value = match *self {
            ModelName::Plain(model) => model.to_possible_value()?,
            ModelName::Further(model) => {
                let (_, help) = FURTHER.into_iter().find(|(other, _)| *other == model)?;
                PossibleValue::new(model.name()).help(help)
            }
            ModelName::Lacking(name) => PossibleValue::new(name).hide(true),
        };
        Some(value.aliases(self.aliases().iter().copied()))
    }
}
