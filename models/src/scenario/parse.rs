//! Parses one command of a scenario. An error names the wrong word and the remedy.

use super::command::{
    Command, Delivery, NodeCommand, Options, Pattern, Request, Time, UNTIL_TICKS, View,
};
use super::language::{self, MESSAGES, OPTIONS};
use quorate_core::protocol::NodeId;
use quorate_terminal::printable::printable;
use quorate_terminal::shortened;
use std::ops::RangeInclusive;
use std::str::FromStr;

const NODES_MAX: u16 = 9;
/// The smallest log has room for the longest command, and the largest is the default.
const LOG_BYTES: RangeInclusive<u64> = 600..=512 << 20;
/// The longest key or value.
const WORD_BYTES_MAX: usize = 200;
/// The characters of a wrong word that an error repeats.
const SHOWN_CHARS_MAX: usize = 40;

/// Parses a command. Returns it with the number of times that it is executed. `nodes`: the number
/// of nodes; none before the command `cluster`.
pub(super) fn parse_command(text: &str, nodes: Option<u16>) -> Result<(Command, u32), String> {
    let words = Vec::from_iter(text.split_whitespace());
    let Some((verb, arguments)) = words.split_first() else {
        return Err("a command is missing; remove the `;` or `given`, or add one".into());
    };
    if *verb == "given" {
        return Err("write `given` at the start of the line".into());
    }
    let Some(forms) = language::forms(verb) else {
        return Err(format!(
            "unknown command {}; use one of {}",
            shown(&verb.escape_default().to_string()),
            language::verbs()
        ));
    };
    let parsed = match (*verb, nodes) {
        ("cluster", None) => {
            parse_cluster(arguments)?.map(|options| (Command::Cluster(options), 1))
        }
        ("cluster", Some(_)) => {
            return Err("the cluster exists already; remove this command".into());
        }
        ("repeat", _) => {
            return Err(format!("write {forms} at the start of a line, or after `given`"));
        }
        (_, None) => return Err("there is no cluster yet; start with `cluster 3`".into()),
        (_, Some(nodes)) => Parser { nodes }.command(&words)?,
    };
    parsed.ok_or_else(|| format!("wrong arguments in {}; write {forms}", shown(text.trim())))
}

/// Parses a whole number.
pub(super) fn number<N: FromStr>(word: &str) -> Result<N, String> {
    word.parse()
        .map_err(|_| format!("{} is not a possible number here; write one such as 2", shown(word)))
}

/// Each method returns none if the words have no form of its commands.
struct Parser {
    nodes: u16,
}

impl Parser {
    fn command(&self, words: &[&str]) -> Result<Option<(Command, u32)>, String> {
        let command = match words {
            ["play", count] => return Ok(Some((Command::Time(Time::Play), number(count)?))),
            ["wait", count] => return Ok(Some((Command::Time(Time::Wait), number(count)?))),
            ["wait", count, "slowly"] => {
                return Ok(Some((Command::Time(Time::WaitSlowly), number(count)?)));
            }
            ["play" | "wait" | "until" | "tick" | "retransmit", ..] => {
                self.time(words)?.map(Command::Time)
            }
            ["cut" | "isolate" | "heal", ..] => self.links(words)?,
            ["state" | "log" | "network", ..] => self.view(words)?.map(Command::Show),
            [
                "settle" | "deliver" | "release" | "drop" | "duplicate" | "hold" | "raise"
                | "damage",
                ..,
            ] => self.delivery(words)?.map(Command::Network),
            ["open" | "put" | "get" | "cas" | "delete" | "retry", ..] => self.request(words)?,
            [verb, node, rest @ ..] => match self.node_command(verb, rest)? {
                Some(command) => Some(Command::Node(self.node(node)?, command)),
                None => None,
            },
            _ => None,
        };
        Ok(command.map(|command| (command, 1)))
    }

    fn time(&self, words: &[&str]) -> Result<Option<Time>, String> {
        Ok(Some(match words {
            ["until", "agreed"] => Time::UntilAgreed,
            ["until", node, "leads"] => {
                Time::UntilLeads { node: self.node(node)?, ticks: UNTIL_TICKS }
            }
            ["until", node, "leads", "within", ticks] => {
                Time::UntilLeads { node: self.node(node)?, ticks: number(ticks)? }
            }
            ["tick", node] => Time::Tick(self.node_unless("all", node)?),
            ["tick", node, "slowly"] => Time::TickSlowly(self.node(node)?),
            ["retransmit", node] => Time::Retransmit(self.node_unless("all", node)?),
            _ => return Ok(None),
        }))
    }

    fn links(&self, words: &[&str]) -> Result<Option<Command>, String> {
        let all = || (1..=self.nodes).map(NodeId);
        let pairs = match words {
            ["heal"] => all().flat_map(|from| all().map(move |to| (from, to))).collect(),
            ["isolate", node] => {
                let node = self.node(node)?;
                let peers = all().filter(|peer| *peer != node);
                peers.flat_map(|peer| [(node, peer), (peer, node)]).collect()
            }
            ["cut" | "heal", link] if let Some((from, to)) = link.split_once("->") => {
                vec![self.pair(from, to)?]
            }
            ["cut" | "heal", one, other] => vec![self.pair(one, other)?, self.pair(other, one)?],
            _ => return Ok(None),
        };
        Ok(Some(Command::Links { pairs, is_cut: words[0] != "heal" }))
    }

    fn view(&self, words: &[&str]) -> Result<Option<View>, String> {
        Ok(Some(match words {
            ["state"] => View::State(None),
            ["state", node] => View::State(Some(self.node(node)?)),
            ["log", node] => View::Log(self.node(node)?),
            ["network"] => View::Network,
            _ => return Ok(None),
        }))
    }

    fn delivery(&self, words: &[&str]) -> Result<Option<Delivery>, String> {
        Ok(match words {
            ["settle"] => Some(Delivery::Settle),
            ["settle", "until", name] => Some(Delivery::SettleUntil(message_name(name)?)),
            ["deliver"] => Some(Delivery::DeliverAll),
            ["release"] => Some(Delivery::Release),
            ["deliver", pattern @ ..] => self.pattern(pattern)?.map(Delivery::Deliver),
            ["drop", pattern @ ..] => self.pattern(pattern)?.map(Delivery::Drop),
            ["duplicate", pattern @ ..] => self.pattern(pattern)?.map(Delivery::Duplicate),
            ["hold", pattern @ ..] => self.pattern(pattern)?.map(Delivery::Hold),
            ["damage", pattern @ ..] => self.pattern(pattern)?.map(Delivery::Damage),
            ["raise", round, pattern @ ..] => {
                let round = number(round)?;
                self.pattern(pattern)?.map(|pattern| Delivery::Raise(round, pattern))
            }
            _ => None,
        })
    }

    fn pattern(&self, words: &[&str]) -> Result<Option<Pattern>, String> {
        let ([link] | [link, _] | [link, _, _]) = words else { return Ok(None) };
        let Some((from, to)) = link.split_once("->") else { return Ok(None) };
        Ok(Some(Pattern {
            from: self.node_unless("*", from)?,
            to: self.node_unless("*", to)?,
            name: words.get(1).map(|name| message_name(name)).transpose()?,
            ordinal: words.get(2).map(|ordinal| positive(ordinal)).transpose()?,
        }))
    }

    fn node_command(&self, verb: &str, rest: &[&str]) -> Result<Option<NodeCommand>, String> {
        Ok(Some(match (verb, rest) {
            ("elect", []) => NodeCommand::Elect,
            ("crash", []) => NodeCommand::Crash { kept: 0 },
            ("crash", ["keep", kept]) => NodeCommand::Crash { kept: number(kept)? },
            ("restart", []) => NodeCommand::Restart,
            ("pause", []) => NodeCommand::Pause,
            ("resume", []) => NodeCommand::Resume,
            ("wipe", []) => NodeCommand::Wipe,
            ("replace", []) => NodeCommand::Replace,
            ("retire", []) => NodeCommand::Retire,
            ("disk", [speed @ ("slow" | "fast")]) => {
                NodeCommand::Disk { is_slow: *speed == "slow" }
            }
            ("saves", [speed @ ("slow" | "fast")]) => {
                NodeCommand::Saves { is_slow: *speed == "slow" }
            }
            ("sync", []) => NodeCommand::Sync { count: usize::MAX },
            ("sync", [count]) => NodeCommand::Sync { count: number(count)? },
            ("change", [voters]) => self.change(voters, None)?,
            ("change", [voters, "learn", learners]) => self.change(voters, Some(learners))?,
            ("lead", [to]) => NodeCommand::HandOver(Some(self.node(to)?)),
            ("drain", []) => NodeCommand::HandOver(None),
            _ => return Ok(None),
        }))
    }

    fn change(&self, voters: &str, learners: Option<&str>) -> Result<NodeCommand, String> {
        let list = |text: &str| -> Result<Vec<NodeId>, String> {
            let node = |id: &str| self.node(&format!("n{}", id.trim_start_matches('n')));
            text.split(',').map(node).collect()
        };
        let voters = list(voters)?;
        let learners = learners.map(list).transpose()?.unwrap_or_default();
        let all = [&voters[..], &learners].concat();
        if let Some(twice) = (0..all.len()).find(|at| all[..*at].contains(&all[*at])) {
            return Err(format!("{} is listed twice; name each node once", all[twice]));
        }
        Ok(NodeCommand::Change { voters, learners })
    }

    fn request(&self, words: &[&str]) -> Result<Option<Command>, String> {
        let [verb, client, node, rest @ ..] = words else { return Ok(None) };
        let Some(client) = client.strip_prefix('c').and_then(|id| id.parse::<u32>().ok()) else {
            return Ok(None);
        };
        if rest.iter().any(|word| word.len() > WORD_BYTES_MAX) {
            return Err(format!("a key or value has more than {WORD_BYTES_MAX} bytes; shorten it"));
        }
        let text = |word: &&str| (*word).to_owned();
        let request = match (*verb, rest) {
            ("open", []) => Request::Open,
            ("retry", []) => Request::Retry,
            ("get", [key]) => Request::Get { key: text(key) },
            ("delete", [key]) => Request::Delete { key: text(key) },
            ("put", [key, value]) => Request::Put { key: text(key), value: text(value) },
            ("cas", [key, old, new]) => Request::Cas {
                key: text(key),
                old: (*old != "-").then(|| text(old)),
                new: text(new),
            },
            _ => return Ok(None),
        };
        Ok(Some(Command::Request { client: client.into(), node: self.node(node)?, request }))
    }

    fn pair(&self, from: &str, to: &str) -> Result<(NodeId, NodeId), String> {
        let (from, to) = (self.node(from)?, self.node(to)?);
        if from == to {
            return Err(format!("{from} has no link to itself; name two different nodes"));
        }
        Ok((from, to))
    }

    /// Returns none for the word `wildcard`.
    fn node_unless(&self, wildcard: &str, word: &str) -> Result<Option<NodeId>, String> {
        if word == wildcard { Ok(None) } else { self.node(word).map(Some) }
    }

    fn node(&self, word: &str) -> Result<NodeId, String> {
        let known = (1..=self.nodes).map(NodeId).find(|node| node.to_string() == word);
        known.ok_or_else(|| format!("there is no node {}; use n1 to n{}", shown(word), self.nodes))
    }
}

fn parse_cluster(words: &[&str]) -> Result<Option<Options>, String> {
    let [founders, settings @ ..] = words else { return Ok(None) };
    let mut options = Options { founders: positive(founders)?, ..Options::default() };
    let mut priorities = Vec::new();
    for setting in settings {
        match setting.split_once('=') {
            Some(("spares", count)) => options.spares = number(count)?,
            Some(("priority", value)) if let Some(pair) = value.split_once(':') => {
                priorities.push(pair)
            }
            Some(("heartbeats", "shown")) => options.shows_heartbeats = true,
            Some(("sessions", count)) => options.sessions = Some(positive(count)?),
            Some(("snapshot-every", count)) => options.snapshot_every = number(count)?,
            Some(("snapshot-bytes", size)) => options.snapshot_bytes = Some(number(size)?),
            Some(("log-bytes", size)) => options.log_bytes = Some(positive(size)?),
            Some(("keep", count)) => options.keep = Some(number(count)?),
            Some(("message-bytes", size)) => options.message_bytes = Some(positive(size)?),
            Some(("window-bytes", size)) => options.window_bytes = Some(positive(size)?),
            _ => return Err(format!("unknown option {}; use {OPTIONS}", shown(setting))),
        }
    }

    let nodes = options.founders.saturating_add(options.spares);
    if nodes > NODES_MAX {
        return Err(format!("a cluster has at most {NODES_MAX} nodes, with its spares; use fewer"));
    }
    for (node, priority) in priorities {
        let priority =
            priority.parse().map_err(|_| "this priority is not possible; write 0 to 255")?;
        options.priorities.push((Parser { nodes }.node(node)?, priority));
    }
    let log_bytes = options.log_bytes.unwrap_or(*LOG_BYTES.end());
    if !LOG_BYTES.contains(&log_bytes) {
        return Err(format!(
            "this log-bytes is not possible; write {} to {}",
            LOG_BYTES.start(),
            LOG_BYTES.end()
        ));
    }
    if options.snapshot_bytes.is_some_and(|size| size > log_bytes / 4) {
        return Err(format!(
            "snapshot-bytes is above a quarter of log-bytes; write at most {}",
            log_bytes / 4
        ));
    }
    Ok(Some(options))
}

fn positive<N: FromStr + Default + PartialEq>(word: &str) -> Result<N, String> {
    let value = number(word)?;
    if value == N::default() { Err("0 is too small; write 1 or more".into()) } else { Ok(value) }
}

fn message_name(word: &str) -> Result<&'static str, String> {
    let known = MESSAGES.into_iter().find(|name| *name == word);
    known.ok_or_else(|| {
        format!("unknown message {}; use one of {}", shown(word), MESSAGES.join(", "))
    })
}

/// Quotes the start of a user's text.
fn shown(text: &str) -> String {
    format!("`{}`", printable(&shortened(text, SHOWN_CHARS_MAX)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_listed_form_parses_with_and_without_its_options() {
        for (form, _) in &language::COMMANDS[1..language::COMMANDS.len() - 1] {
            let first = |word: &str| word.split('|').next().unwrap().replace(['[', ']'], "");
            let long = Vec::from_iter(form.split(' ').map(first)).join(" ");
            let short = Vec::from_iter(form.split(" [").next().unwrap().split(' ').map(first));
            for text in [long, short.join(" ")] {
                assert!(
                    parse_command(&text, Some(5)).is_ok(),
                    "{text}: {:?}",
                    parse_command(&text, Some(5))
                );
            }
        }
    }

    #[test]
    fn each_listed_option_parses() {
        let options = OPTIONS.split([' ', ',']).filter(|word| word.contains('='));
        let text = format!("cluster 3 {}", Vec::from_iter(options).join(" "));
        assert!(parse_command(&text, None).is_ok(), "{text}");
    }
}
