//! The command line of `checker summary`.

use std::path::PathBuf;

use clap::Args;

use crate::campaign::{Conclusion, summary};
use crate::error::FileError;

/// Print a table of past runs, and merge the shards of campaigns
///
/// Prints one line for each run in the directory, and the cost of each kind of fault. For campaigns and
/// searches, counts each seed once, groups the findings by cause, names missing seeds, and writes
/// summary.html and summary.xml into the directory.
#[derive(Args)]
#[command(arg = super::json_output::option())]
pub(crate) struct Options {
    /// A store, a directory in a store, or a directory with several stores
    #[arg(value_name = "DIR", default_value = crate::plan::DEFAULT_STORE)]
    pub dir: PathBuf,

    /// Fail as vacuous if a seed or a shard is missing, which is the default; and if DIR has no campaign at all
    #[arg(long, overrides_with = "no_complete")]
    complete: bool,

    /// Let the seeds that are there decide
    #[arg(long)]
    no_complete: bool,

    /// Write the JUnit XML to this file [default: DIR/summary.xml]
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

pub(crate) fn run(options: &Options) -> Result<Conclusion, FileError> {
    let complete = (options.complete || options.no_complete).then_some(options.complete);
    let (_, conclusion) = summary::print(&options.dir, complete, options.junit.as_deref())?;
    Ok(conclusion)
}
