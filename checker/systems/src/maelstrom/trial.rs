//! `checker try maelstrom`: starts the nodes, and finds the workloads that they implement.

use std::path::Path;
use std::time::Duration;

use super::{Maelstrom, Options};
use crate::budget::Meter;
use crate::clients::Access;
use crate::nodes::Nodes;
use crate::stdio;
use crate::subject::Site;
use crate::workloads::{Generator, SeenValues, Workload, maelstrom};

const TIMEOUT: Duration = Duration::from_secs(1);

/// Number of operations for each workload. A node with an election may refuse the first ones.
const TRIES: u32 = 3;

/// Prints a line for each workload. Fails if none works. `dir`: for the files of the nodes.
pub(crate) fn try_node(options: &Options, dir: &Path) -> Result<(), String> {
    let mut works = false;
    for workload in maelstrom::ALL {
        let outcome = try_workload(options, workload, &dir.join(workload.name))?;
        works |= outcome.is_ok();
        let outcome = outcome.err().unwrap_or_else(|| String::from("ok"));
        stdio::print(format_args!("{}: {outcome}\n", workload.name))
            .map_err(|error| error.to_string())?;
    }
    works.then_some(()).ok_or_else(|| String::from("the node implements none of the workloads"))
}

/// Fails if a node that needs only `init` does not start. Otherwise returns why the workload does not work.
fn try_workload(
    options: &Options,
    workload: &'static Workload,
    dir: &Path,
) -> Result<Result<(), String>, String> {
    let (dir, name) = (dir.to_path_buf(), workload.name.to_string());
    let site = Site {
        dir,
        nodes: 1,
        clients: 1,
        has_disks: false,
        needs_sandbox: false,
        without_sandbox: false,
        seed: 0,
        workload: name,
        meter: Meter::default(),
        assertions: Default::default(),
        is_misdescribed: Default::default(),
    };
    let (system, proxy) =
        Maelstrom::install(options.clone(), &site).map_err(|error| error.to_string())?;
    let nodes = <Nodes>::new(Box::new(system), site.dir, None);
    let started = std::time::Instant::now();
    let is_optional = workload.name == "broadcast";
    match nodes.start_all_or_cancel(&|_, _| is_optional && started.elapsed() > TRIES * TIMEOUT) {
        Err(_) if is_optional => {
            return Ok(Err(String::from("the node does not accept its topology")));
        }
        started => started.map_err(|error| error.to_string())?,
    }
    let access = Access { client: 0, node: nodes.ids()[0], is_pinned: true, timeout: TIMEOUT };
    let mut client = nodes.system().client(&access, &proxy).map_err(|error| error.to_string())?;
    let (mut generator, seen) = (Generator::of(workload, 0, 0, 1, false), SeenValues::new(1));
    let mut last = String::new();
    for _ in 0..TRIES {
        let write = client.perform(0, &(workload.final_write)(0, String::new()));
        let reads = workload.hooks.settling.iter().flat_map(|settling| (settling.first)(1));
        let completion = reads.chain([generator.draw(&seen)]).fold(write, |last, operation| {
            if last.is_ok() { client.perform(0, &operation) } else { last }
        });
        match nodes.system().features().router.and_then(|router| router.protocol_error()) {
            Some(protocol_error) => return Ok(Err(protocol_error)),
            None if completion.is_ok() => return Ok(Ok(())),
            None => last = completion.to_string(),
        }
    }
    Ok(Err(last))
}
