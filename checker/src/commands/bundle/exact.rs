//! Makes the bundle of a deterministic run repeat for its reader. The original run had the user's variables
//! and directory, so the finding is repeated with only what the bundle contains.

use std::path::{Path, PathBuf};

use quorate_systems::described::Source;

use crate::campaign::{find_again, plan_replay, replay_quietly};
use crate::exit_code::Verdict;
use crate::plan::{Derived, Replay};
use crate::run::RunOptions;
use crate::storage::variables;

/// The most orders of threads with which a finding is tried in its new environment.
const ORDERS_MAX: u64 = 20;

/// Repeats the finding of the run in `dir` in a clean environment, with `system` in place of its own.
/// Returns the directory of the new run in `store`. Fails with the reason.
pub(super) fn repeat(
    dir: &Path,
    system: Option<Source>,
    verdict: Verdict,
    store: &Path,
) -> Result<PathBuf, String> {
    let plan = plan_replay(&Replay::of(dir)).map_err(|error| error.to_string())?;
    let variables = variables::clean_values(system.as_ref());
    let plan = plan.derive(Derived::Portable { system, variables });
    let mut options = RunOptions::new(store).map_err(|error| error.to_string())?;
    options.captures = true;
    options.replay_command = Some(super::REPLAY.to_string());
    match find_again(&crate::storage::passwords::mask_plan(plan), verdict, ORDERS_MAX, &options) {
        Ok(Some(dir)) => Ok(dir),
        Ok(None) => Err(format!(
            "with only the files of the bundle and a clean environment, none of {ORDERS_MAX} orders of threads is {}",
            verdict.name()
        )),
        Err(error) => Err(format!(
            "with only the files of the bundle and a clean environment, the run fails: {}",
            error.to_string().lines().next().unwrap_or_default()
        )),
    }
}

/// Replays the run of a bundle, which is in `dir`. Fails with the reason unless it repeats exactly.
pub(super) fn check(dir: &Path, store: &Path) -> Result<(), String> {
    let calls = plan_replay(&Replay::of(dir))
        .and_then(|plan| replay_quietly(plan, store))
        .map_err(|error| error.to_string())?;
    match calls {
        Some(calls) if calls.repeated == Some(true) => Ok(()),
        Some(calls) if !calls.caveats.is_empty() => {
            Err(format!("its replay differs: {}", calls.caveats[0]))
        }
        // The call that differs may show the contents of a private file.
        _ => Err(format!("its replay differs; to see where, run `{}` in it", super::REPLAY)),
    }
}
