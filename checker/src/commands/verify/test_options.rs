//! Takes the workload and the consistency models of a test from its directory.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use clap::ValueEnum;
use quorate_consistency::history::ReadError;
use quorate_consistency::objects::FinalPhase;
use quorate_consistency::transactions::Level;
use quorate_harness::client::Mistake;
use serde::Deserialize;

use crate::checking::{Model, Settings};
use crate::plan::Plan;
use crate::storage::{LEADERS, Results, TEST};

/// Maelstrom logs the options of a test at its start.
const HEAD_BYTES: u64 = 256 << 10;

/// Returns the settings for the test in `dir`, if it has banks or an unreliable client, or if it has a workload of Maelstrom or
/// allows late writes, and the user has chosen no other model. Fails if `dir` is a run whose plan cannot be read, because the wrong model would give a wrong verdict.
pub(crate) fn of_test(settings: &Settings, dir: &Path) -> Result<Option<Settings>, ReadError> {
    if settings.program.is_some() {
        return Ok(None);
    }
    // Another tool may have a file of the same name.
    let is_run =
        || dir.join(TEST).exists() && (dir.join(LEADERS).exists() || Results::read(dir).is_ok());
    match Plan::read_checked(dir) {
        Err(error) if settings.model.is_none() && is_run() => {
            Err(ReadError::Io(io::Error::other(format!("{error}; or state its --model"))))
        }
        plan => {
            let of_test = with_model(settings, dir, plan.ok().as_ref());
            let Some(mistake) = client_mistake(dir) else { return Ok(of_test) };
            let settings = of_test.unwrap_or_else(|| settings.clone());
            Ok(Some(Settings { client_mistake: Some(mistake), ..settings }))
        }
    }
}

/// The first mistake of a client that has spoiled the history of the run in `dir`.
fn client_mistake(dir: &Path) -> Option<Mistake> {
    let results = Results::read_json(dir).ok()?;
    let mistakes = Vec::<Mistake>::deserialize(&results["client_mistakes"]).ok()?;
    mistakes.into_iter().find(|mistake| mistake.spoils_history)
}

fn with_model(settings: &Settings, dir: &Path, plan: Option<&Plan>) -> Option<Settings> {
    if let Some(Settings { opening: opening @ Some(_), final_phase, .. }) = plan.map(Plan::checking)
    {
        return Some(Settings { opening, final_phase, ..settings.clone() });
    }

    let of_jepsen = in_log(dir).map(|test| (test, FinalPhase::Certain));
    let of_run = plan.map(|plan| (plan.load.workload.name.to_string(), plan.load.consistency));
    let ((workload, level), final_phase) =
        of_jepsen.or(of_run.map(|test| (test, FinalPhase::Marked)))?;
    let model = Model::of_maelstrom(&workload).or_else(|| lagging_model(plan?))?;
    // The command that a run prints names its model, and must find the same final reads as the run.
    let repeats_run = final_phase == FinalPhase::Marked && settings.model == Some(model);
    if settings.model.is_some() && !repeats_run {
        return None;
    }

    let mut settings = Settings { model: Some(model), final_phase, ..settings.clone() };
    settings.notes.push(format!("workload {workload}, as in the test"));
    let has_transactions = matches!(model, Model::ListAppend | Model::RwRegister);
    if let Some(level) = level.filter(|_| has_transactions && settings.consistency.is_none()) {
        settings.consistency = Some(level);
        settings.notes.push(format!("checked as {}", level.name()));
    }
    settings.notes.push(String::from("the history alone, without availability and crashes"));
    Some(settings)
}

/// The level that implies all of these models of Elle. Fails with the reason if there is none.
pub(crate) fn strongest<'a>(models: impl IntoIterator<Item = &'a str>) -> Result<Level, String> {
    let level = |name: &str| match name {
        "strong-serializable" | "linearizable" => Ok(Level::StrictSerializable),
        name => Level::from_str(name, false).map_err(|_| {
            let known = Vec::from_iter(Level::all().map(Level::name)).join(", ");
            format!("the checker lacks the model {name:?}; use one of {known}")
        }),
    };
    let levels = models.into_iter().map(level).collect::<Result<Vec<Level>, String>>()?;
    let strongest = levels.iter().find(|one| levels.iter().all(|other| one.implies(*other)));
    strongest
        .copied()
        .ok_or_else(|| String::from("none of these models implies the others; test one at a time"))
}

fn in_log(dir: &Path) -> Option<(String, Option<Level>)> {
    let mut head = Vec::new();
    File::open(dir.join("jepsen.log")).ok()?.take(HEAD_BYTES).read_to_end(&mut head).ok()?;
    let head = String::from_utf8_lossy(&head);
    let after = |name: &str| head.split_once(name).map(|(_, rest)| rest.trim_start());
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || c == '-';
    let workload = after(":workload :")?.split(|c| !is_in_name(c)).next()?;
    let models = after(":consistency-models").and_then(|rest| rest.split([']', ')']).next());
    let models = models.map(|list| list.split(|c| !is_in_name(c)).filter(|name| !name.is_empty()));
    Some((workload.to_string(), models.and_then(|models| strongest(models).ok())))
}

fn lagging_model(plan: &Plan) -> Option<Model> {
    plan.target.description()?.check().ok()?;
    if plan.has_eventual_registers() {
        return Some(Model::EventualRegister);
    }
    plan.promised_model().filter(|model| model.allows_lag()).map(Model::Weak)
}
