//! Searches the logs of the nodes for the alarm words of their description, while the logs grow.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::PathBuf;

use super::context::RunContext;
use crate::verdict::record::Fact;

/// Longer lines are searched in parts.
const LINE_BYTES_MAX: u64 = 1 << 20;

/// The logs in which no alarm was found yet.
pub(super) struct Alarms(Vec<Log>);

struct Log {
    node: u16,
    path: PathBuf,
    searched_bytes: u64,
}

impl Alarms {
    pub fn new(context: &RunContext<'_>) -> Alarms {
        if context.profile.alarms.is_empty() {
            return Alarms(Vec::new());
        }
        let nodes = context.nodes.processes().into_iter();
        Alarms(
            nodes.map(|node| Log { node: node.id.0, path: node.log, searched_bytes: 0 }).collect(),
        )
    }

    /// Searches the new lines, and records the first alarm of each node.
    pub fn search(&mut self, context: &RunContext<'_>) {
        self.0.retain_mut(|log| {
            // A node may have removed its log.
            let Ok(Some(line)) = log.find(&context.profile.alarms) else { return true };
            context.facts.add(Fact::Alarm { node: log.node, line });
            false
        });
    }
}

impl Log {
    fn find(&mut self, words: &[String]) -> io::Result<Option<String>> {
        let mut file = BufReader::new(File::open(&self.path)?);
        file.seek(SeekFrom::Start(self.searched_bytes))?;
        loop {
            let mut bytes = Vec::new();
            let size_bytes =
                file.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes)? as u64;
            let line = String::from_utf8_lossy(&bytes);
            if words.iter().any(|word| line.contains(word)) {
                return Ok(Some(line.trim_end().to_string()));
            }
            // The rest of an incomplete line may still come.
            if !line.ends_with('\n') && size_bytes < LINE_BYTES_MAX {
                return Ok(None);
            }
            self.searched_bytes += size_bytes;
        }
    }
}
