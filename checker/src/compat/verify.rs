//! `checker verify`: checks recorded histories and prints the verdicts.

use std::io;
use std::path::PathBuf;

use clap::ValueEnum;
use clap::builder::PossibleValue;
use quorate_consistency::history::{Format, Pairing};
use quorate_consistency::linearizability::Bounds;
use quorate_consistency::objects::Kind;
use quorate_consistency::transactions::Level;

use crate::checking::{self, Settings};

/// A verdict, and its exit code.
#[deprecated(note = "use `checker::exit::Finding`")]
pub type Finding = super::exit::Finding;

/// The arguments of `checker verify`.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The histories; `-` is standard input.
    pub files: Vec<PathBuf>,
    /// The format of all files. `None`: detected for each.
    pub format: Option<Format>,
    /// The operations of the histories. `None`: detected from their names and results.
    pub model: Option<Model>,
    /// The initial value of each key; `Some(None)` is missing. `None`: missing, or for
    /// [`Model::KvAppend`] the empty string, whichever explains the history.
    pub initial: Option<Option<Vec<u8>>>,
    /// The level at which transactions must be possible. `None`: the strictest that the file can be
    /// checked for.
    pub consistency: Option<Level>,
    /// How events are interpreted.
    pub pairing: Pairing,
    /// Limits for each key, or for all transactions.
    pub bounds: Bounds,
    /// Whether to print JSON.
    pub json: bool,
    /// The file for the proofs, if they are requested.
    pub proof: Option<PathBuf>,
    /// The options on the command line that can change a verdict, as text.
    pub switches: Vec<String>,
}

/// The operations that a history can have.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Model {
    /// Read, write, cas and delete the values of keys.
    CasRegister,
    /// Like [`Model::CasRegister`], and append to the values.
    KvAppend,
    /// Operations on sets, queues and other objects.
    Object(Kind),
}

/// Checks all files, prints the verdicts, and returns the worst one. Fails if the output or the proofs
/// cannot be written. If the file for the proofs cannot be created, only prints the reason, and returns
/// [`Unreadable`](super::exit::Finding::Unreadable).
pub fn verify(plan: &Plan) -> io::Result<super::exit::Finding> {
    let Plan { files, format, model, initial, consistency, pairing, bounds, json, proof, switches } =
        plan.clone();
    let (format, model) = (format.map(Into::into), model.map(Model::current));
    let settings = Settings { files, format, model, initial, pairing, ..Settings::default() };
    crate::commands::verify::verify(&Settings {
        consistency,
        bounds,
        json,
        proof,
        switches,
        ..settings
    })
}

impl Plan {
    /// `None` if a plan cannot express the settings. In a plan, the time limit applies to each key.
    pub(super) fn of(settings: Settings) -> Option<Plan> {
        let Settings {
            files, initial, consistency, pairing, bounds, json, proof, switches, ..
        } = settings;
        let format = Format::value_variants()
            .iter()
            .copied()
            .find(|it| Some((*it).into()) == settings.format);
        let model =
            Model::value_variants().iter().copied().find(|it| Some(it.current()) == settings.model);
        let is_whole = (format.is_some(), model.is_some())
            == (settings.format.is_some(), settings.model.is_some());
        let plan = Plan {
            files,
            format,
            model,
            initial,
            consistency,
            pairing,
            bounds,
            json,
            proof,
            switches,
        };
        let is_whole = is_whole && settings.program.is_none();
        (is_whole && settings.clock_skew.is_none() && settings.report.is_none()).then_some(plan)
    }
}

impl Model {
    /// The name on the command line.
    pub fn name(self) -> &'static str {
        self.current().name()
    }

    fn current(self) -> checking::Model {
        match self {
            Model::CasRegister => checking::Model::CasRegister,
            Model::KvAppend => checking::Model::KvAppend,
            Model::Object(kind) => checking::Model::Object(kind),
        }
    }
}

impl ValueEnum for Model {
    fn value_variants<'a>() -> &'a [Model] {
        &[
            Model::CasRegister,
            Model::KvAppend,
            Model::Object(Kind::Set),
            Model::Object(Kind::SetByElement),
            Model::Object(Kind::Queue),
            Model::Object(Kind::Mutex),
            Model::Object(Kind::Counter),
            Model::Object(Kind::Bank),
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        self.current().to_possible_value()
    }
}
