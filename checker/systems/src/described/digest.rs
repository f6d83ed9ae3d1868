//! The field `digest`: how far a replica has come, and a hash of its data at that point.
//!
//! A position must never recur with other data. With etcd's `HashKV`, a compacted node without keys
//! has the digest `empty`, because its hash depends on the progress of the compaction.

use std::time::Duration;

use quorate_client::wire::NodeId;

use super::commands::Hook;
use super::description::{ClientName, Description};
use super::{Config, Source};
use crate::clients::{BuiltIn, DigestCall};
use crate::nodes::{Digest, Digests};

/// The value of the field that selects the call of a built-in client.
const BUILT_IN: &str = "built-in";

/// The timeout of that call, which reads all data.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The most characters of a command's output.
const OUTPUT_MAX: usize = 200;

impl Source {
    /// Whether the description names a digest.
    pub fn has_digest(&self) -> bool {
        self.description().digest.is_some()
    }
}

impl Description {
    pub(super) fn check_digest(&self) -> Result<(), String> {
        let is_built_in = self.digest.as_ref().is_some_and(|digest| digest.get_ref() == BUILT_IN);
        if is_built_in && self.built_in_digest().is_none() {
            return Err(format!(
                "digest is {BUILT_IN:?}, which only the client \"etcd\" has; give a command"
            ));
        }
        Ok(())
    }

    fn built_in_digest(&self) -> Option<DigestCall> {
        match self.client {
            ClientName::BuiltIn(BuiltIn { digest, .. }) => *digest,
            _ => None,
        }
    }
}

impl Digests for Config {
    /// `None` if the description names no digest, or its command is empty on this node.
    fn digest(&self, id: NodeId) -> Option<Result<Digest, String>> {
        let command = self.description.digest.as_ref()?.get_ref();
        let node = id.0;
        if command == BUILT_IN {
            let digest = self.description.built_in_digest()?(&self.target(id, TIMEOUT));
            return Some(digest.map_err(|why| format!("`digest` fails on n{node}: {why}")));
        }

        if self.shell(command, id) == Ok(None) {
            return None;
        }
        // A warning must not become a part of the digest, but it may explain a failure.
        let quiet = format!(
            "exec 3>&1; errors=$( (\n{command}\n) 2>&1 >&3) && exit; code=$?; echo \"$errors\"; exit $code"
        );
        let output = self.run(Hook::Digest, id, &quiet).map_err(|failure| failure.to_string());
        Some(output.and_then(|output| {
            parse(&output).map_err(|what| {
                format!("`digest` prints {what} on n{node}; expected a position and a hash, as in \"17 9f3a\"")
            })
        }))
    }
}

/// The last word is the hash, and those before it are the position.
fn parse(output: &str) -> Result<Digest, &'static str> {
    if output.chars().count() > OUTPUT_MAX {
        return Err("too much");
    }
    // The lines of a command arrive joined.
    if output.contains("; ") {
        return Err("several lines");
    }
    let words = Vec::from_iter(output.split_whitespace());
    match words.split_last() {
        None => Err("nothing"),
        Some((_, [])) => Err("only one word"),
        Some((value, position)) => {
            Ok(Digest { position: position.join(" "), value: value.to_string() })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn position_may_have_several_words() {
        let digest = parse(" 17  3 9f3a ").expect("it has both");
        assert_eq!([digest.position, digest.value], ["17 3", "9f3a"]);
        assert_eq!(parse("9f3a"), Err("only one word"));
        assert_eq!(parse("17 9f3a; took 1ms"), Err("several lines"));
        assert_eq!(parse(""), Err("nothing"));
        assert_eq!(parse(&"17 ".repeat(100)), Err("too much"));
    }
}
