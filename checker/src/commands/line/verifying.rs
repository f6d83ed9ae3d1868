//! The command line of `checker verify`.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::{EnumValueParser, PossibleValue, TypedValueParser};
use clap::error::{ContextKind, ContextValue};
use clap::{Args, ValueEnum};
use quorate_consistency::history::{self, FailedCas, Format, Keyed, Nil, Pairing, Skew};
use quorate_consistency::linearizability::Bounds;
use quorate_consistency::transactions::Level;
use quorate_terminal::duration::{self, Unit};
use quorate_terminal::printable::printable;

use super::{Given, manual, usage};
use crate::checking::{Model, Settings};

/// Check recorded histories of any system: registers, other objects and transactions
///
/// A history is linearizable if each operation can take effect at one moment between its invocation
/// and its completion, such that the order of these moments explains all results. Every verdict has
/// a proof, which is verified independently: a legal order of all operations, or a few operations
/// that no order explains. Models that promise less than an order
/// have none if they are valid.
#[derive(Args)]
#[command(after_long_help = manual::VERIFY)]
pub(crate) struct VerifyLine {
    /// Recorded histories; - is standard input
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,

    /// The format of the files [default: detected from the first lines]
    #[arg(long, value_name = "FORMAT")]
    format: Option<Format>,

    /// The operations of the histories: a built-in model, or the file or the command of your own, such
    /// as ./model.py [default: detected from their names and results]
    #[arg(long, value_name = "MODEL", help_heading = VERDICTS, value_parser = ModelParser)]
    model: Option<ModelChoice>,

    /// The consistency level that transactions must satisfy [default: the strictest that the file
    /// can be checked for]
    #[arg(long, value_name = "LEVEL", help_heading = VERDICTS)]
    consistency: Option<Level>,

    /// Whether operations have keys
    ///
    /// With auto, the first operation decides: there are keys if it has a field `key` or if its
    /// value is a pair. For a cas, the second part must be a pair, too, as in ["key", ["old",
    /// "new"]]. A later operation that differs is an error.
    #[arg(long, value_name = "WHETHER", default_value = "auto", help_heading = VERDICTS)]
    keyed: Keyed,

    /// The initial value of each key in JSON or EDN; nil means missing, and a plain word is a
    /// string. For a bank, its total or its balances
    /// [default: nil; for kv-append, "" or nil, whichever explains the history]
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true, help_heading = VERDICTS)]
    initial: Option<String>,

    /// How to interpret a read that returned nil
    #[arg(long, value_name = "MEANING", default_value = "missing", help_heading = VERDICTS)]
    nil: Nil,

    /// How to interpret a cas that failed without an error, and without an explicit false
    #[arg(long, value_name = "MEANING", default_value = "dropped", help_heading = VERDICTS)]
    failed_cas: FailedCas,

    /// Fields that need no check; any other result that no model checks makes the verdict unknown
    #[arg(long, value_name = "NAME", value_delimiter = ',', help_heading = VERDICTS)]
    ignore_field: Vec<String>,

    /// The greatest difference between the clocks of two clients, such as 50ms, or a number in the
    /// unit of the file
    ///
    /// Operations of different clients are then ordered only if more than this time lies between
    /// them.
    #[arg(long, value_name = "DURATION", help_heading = VERDICTS)]
    clock_skew: Option<Skew>,

    /// Print one JSON object for each file
    #[arg(long)]
    json: bool,

    /// Write the proofs to this file, as one JSON object for each history
    #[arg(long, value_name = "PROOF")]
    proof: Option<PathBuf>,

    /// Draw the violations of all histories on this page, which works without a network
    #[arg(long, value_name = "FILE.html")]
    report: Option<PathBuf>,

    /// Maximum number of configurations to search for one key
    #[arg(long, value_name = "N", default_value_t = Bounds::default().configurations,
          help_heading = BOUNDS, value_parser = clap::value_parser!(u64).range(1..))]
    max_configurations: u64,

    /// Maximum memory of the search for one key or for one level of transactions, in MiB; the history
    /// itself does not count
    #[arg(long, value_name = "MIB", default_value_t = Bounds::default().memory_bytes >> 20,
          help_heading = BOUNDS, value_parser = clap::value_parser!(u64).range(1..1 << 40))]
    max_memory_mib: u64,

    /// Maximum time for one file, in seconds; 0 means no limit [default: 60 for each key, or for all
    /// transactions]
    #[arg(long, value_name = "TIME", help_heading = BOUNDS)]
    #[arg(value_parser = duration::whole(Unit::Seconds, 0..=u64::MAX))]
    max_time_s: Option<u64>,
}

#[derive(Clone)]
enum ModelChoice {
    BuiltIn(Model),
    Program(String),
}

/// Takes a value for a program if it is not the name of a built-in model, and is a file, a path or has
/// several words. So a misspelled name gets the list of names.
#[derive(Clone)]
struct ModelParser;

impl TypedValueParser for ModelParser {
    type Value = ModelChoice;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<ModelChoice, clap::Error> {
        let built_in = EnumValueParser::<Model>::new().parse_ref(command, argument, value);
        let is_program =
            |text: &&str| text.trim().contains(['/', '.', ' ']) || Path::new(text).is_file();
        match (built_in, value.to_str().filter(is_program)) {
            (Err(_), Some(program)) => Ok(ModelChoice::Program(program.to_string())),
            (Ok(model), _) => Ok(ModelChoice::BuiltIn(model)),
            (Err(mut error), None) => {
                let tip = "for your own model, give its path, or its whole command in quotes";
                error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
                Err(error)
            }
        }
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(Model::value_variants().iter().filter_map(Model::to_possible_value)))
    }
}

/// The options that interpret operations, as a program does itself.
const FOR_BUILT_IN_MODELS: [&str; 5] = ["consistency", "keyed", "initial", "nil", "failed-cas"];

const VERDICTS: &str = "Interpretation of histories";
const BOUNDS: &str = "Bounds (if one is exceeded, the verdict is unknown)";

impl VerifyLine {
    /// Converts the options to settings.
    pub(crate) fn settings(self, given: &Given) -> Result<Settings, clap::Error> {
        let twice = self.files.iter().filter(|file| file.as_os_str() == "-").count() > 1;
        if twice {
            return Err(usage("standard input can be read only once: give - only once"));
        }
        if self.proof.as_deref().is_some_and(|proof| self.files.iter().any(|file| file == proof)) {
            return Err(usage("--proof would overwrite a history: give another file"));
        }
        let initial = self.initial.as_deref().map(history::value).transpose();
        let initial = initial.map_err(|why| usage(&format!("--initial: {why}")))?;
        let (model, program) = match self.model {
            Some(ModelChoice::BuiltIn(model)) => (Some(model), None),
            Some(ModelChoice::Program(program)) => (None, Some(program)),
            None => (None, None),
        };
        if let Some(program) = &program {
            check_program(program, given)?;
        }
        if let Some(Model::Lacking(name)) = model {
            return Err(usage(&format!(
                "--model {name}: this check of elle-cli is not implemented; record the operations as \
                 transactions, and choose a level with --consistency"
            )));
        }
        let file_time = self.max_time_s.filter(|&seconds| seconds > 0).map(Duration::from_secs);
        Ok(Settings {
            switches: given.without(&["report", "json", "proof"]),
            model,
            program,
            format: self.format,
            initial,
            ignored_fields: self.ignore_field,
            client_mistake: None,
            consistency: self.consistency.or(model.and_then(Model::level)),
            pairing: Pairing { keyed: self.keyed, nil: self.nil, failed_cas: self.failed_cas },
            bounds: Bounds {
                configurations: self.max_configurations,
                memory_bytes: self.max_memory_mib << 20,
                time: self.max_time_s.map_or(Bounds::default().time, |_| file_time),
            },
            json: self.json,
            proof: self.proof,
            files: self.files,
            file_time,
            deadline: None,
            opening: None,
            final_phase: quorate_consistency::objects::FinalPhase::Unknown,
            notes: Vec::new(),
            clock_skew: self.clock_skew,
            report: self.report,
        })
    }
}

/// Fails if `program` is one word but not a file, or if an option would have no effect with it.
fn check_program(program: &str, given: &Given) -> Result<(), clap::Error> {
    if !program.contains(' ') && !Path::new(program).is_file() {
        let program = printable(program);
        return Err(usage(&format!(
            "--model {program}: there is no such file; give the path of your model, or a command in quotes"
        )));
    }
    match FOR_BUILT_IN_MODELS.iter().find(|name| given.has(name)) {
        Some(name) => Err(usage(&format!(
            "--{name} is for built-in models, and your model decides that itself; omit --{name}"
        ))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use super::super::{Command, Stop, parse};
    use super::*;
    use crate::exit_code::BAD_ARGUMENTS;

    /// Fails with the exit code.
    fn settings<'a>(options: impl IntoIterator<Item = &'a str>) -> Result<Settings, u8> {
        let words = ["checker", "verify"].into_iter().chain(options).chain(["FILE"]);
        let (command, given) = parse(words.map(OsString::from)).map_err(|stop| stop.code())?;
        let Command::Verify(line) = command else { unreachable!("the subcommand is verify") };
        line.settings(&given).map_err(|error| Stop::from(error).code())
    }

    #[test]
    fn switches_are_the_given_options_that_can_change_a_verdict() {
        let switches = |line: &str| settings(line.split(' ')).expect(line).switches.join(" ");
        assert_eq!(switches("--json --proof p"), "");
        let all = "--format log --model kv-append --consistency serializable --keyed no \
                   --initial 0 --nil any --failed-cas constraint --max-configurations 1 \
                   --max-memory-mib 2 --max-time-s 3";
        assert_eq!(switches(all), all);
    }

    #[test]
    fn initial_values_are_edn_or_json() {
        let initial = |text| Ok(settings(["--initial", text])?.initial.expect("it was given"));
        let value = |bytes: &[u8]| Ok(Some(bytes.to_vec()));
        assert_eq!(initial("nil"), Ok(None));
        assert_eq!(initial("null"), Ok(None));
        assert_eq!(initial("\"\""), value(b""));
        for word in ["word", "a.b", "a:b", "a/b", "-a", "user@host"] {
            assert_eq!(initial(word), value(word.as_bytes()));
        }
        assert_eq!(initial("{\"a\":1}"), value(b"\xff{\"a\" 1}"));
        assert_eq!(initial("\"4\""), value(b"4"));
        assert_eq!(initial("-4"), value(b"\xff-4"));
        for unreadable in ["[1", "", "a b", "007"] {
            assert_eq!(initial(unreadable), Err(BAD_ARGUMENTS));
        }
    }
}
