//! `checker clean`: removes the data of a run from a running cluster.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use quorate_harness::load::COLD_KEYS;
use quorate_harness::nodes::subject::Subject;
use quorate_harness::workloads::key_number;
use quorate_terminal::stdio;
use serde_json::Value as Json;

use crate::error::Error;
use crate::exit_code::{BAD_ARGUMENTS, CHECKER_FAILED};
use crate::plan::Plan;
use crate::storage::{HISTORY, passwords};

/// More cold keys than the end of a history can lack.
const UNRECORDED_COLD_KEYS: usize = 64;

/// Removes the data of the run in `dir`, and prints what that was.
pub(crate) fn clean(dir: &Path) -> Result<(), Error> {
    let refused = |why: String| Error::WithCode(BAD_ARGUMENTS, format!("{}: {why}", dir.display()));
    let mut plan =
        Plan::read(dir).map_err(|error| Error::WithCode(error.code(), error.to_string()))?;
    // The client may work without those that are missing.
    let has_passwords = passwords::restore_plan(&mut plan);
    let Some(subject) = plan.running_subject() else {
        return Err(refused(String::from(
            "this run started its own nodes; name a run with --cluster or --endpoints",
        )));
    };
    subject.check().map_err(refused)?;

    let history = dir.join(HISTORY);
    let mut keys = keys_in(&history).map_err(Error::file(&history))?;
    // The history of a killed run lacks its last operations, which may have moved on to further keys.
    let next = (0..).find(|key| !keys.contains(key)).unwrap_or_default();
    keys.extend(0..next + 2 * plan.load.keys);
    let next_cold = (COLD_KEYS..).find(|key| !keys.contains(key)).unwrap_or_default();
    keys.extend(COLD_KEYS..next_cold + UNRECORDED_COLD_KEYS);

    let own_data = subject.own_data();
    let removed = subject.remove_data(&Vec::from_iter(keys));
    removed.map_err(|why| {
        let why = format!("cannot remove {own_data}: {why}");
        if has_passwords {
            return Error::WithCode(CHECKER_FAILED, why);
        }
        Error::WithCode(BAD_ARGUMENTS, format!("{why}; {}", passwords::MISSING))
    })?;
    stdio::print_error(format_args!("removed {own_data}"));
    Ok(())
}

/// The numbers of all keys in a history. A run that has not started has none.
fn keys_in(history: &Path) -> io::Result<BTreeSet<usize>> {
    let mut keys = BTreeSet::new();
    if !history.exists() {
        return Ok(keys);
    }
    for line in BufReader::new(File::open(history)?).split(b'\n') {
        let event: Json = serde_json::from_slice(&line?).unwrap_or_default();
        let of_steps = event["value"].as_array().into_iter().flatten().map(|step| &step[1]);
        let names = of_steps.chain([&event["value"][0]]).filter_map(Json::as_str);
        keys.extend(names.filter_map(key_number));
    }
    Ok(keys)
}
