//! Scrapes a node, and compares its metrics with the alert rules and with the lists that the manual
//! links: `node/metrics.txt` has the metrics of both programs, and `node/etcd/metrics.txt` those
//! that `quorate-etcd` adds. `REWRITE=1`, with `--include-ignored`, writes the lists again. Rewrite
//! that of `node` first, because the test of `quorate-etcd` is compiled with it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use crate::fixture::Process;

const OF_BOTH_PROGRAMS: &str = include_str!("../../metrics.txt");
const RULES: &str = include_str!("../../../scripts/alerts.yml");
const DEADLINE: Duration = Duration::from_secs(120);

/// A running node.
pub(crate) struct Node {
    _process: Process,
    /// The addresses in its log, up to that of the metrics.
    pub addresses: Vec<String>,
}

/// The text of `/metrics`.
pub(crate) struct Page(pub String);

/// The values of each label of each metric.
type Families<'a> = BTreeMap<&'a str, BTreeMap<&'a str, BTreeSet<&'a str>>>;

impl Node {
    /// Starts a node with `--metrics` at a free port.
    pub(crate) fn start(command: &mut Command) -> Node {
        let mut process = Process::launch(command.args(["--metrics", "127.0.0.1:0"]));
        let last = process.await_line("serves metrics");
        let log = process.log();
        let start = &log[..log.find(&last).expect("it is there") + last.len()];
        let urls = start.split_whitespace().filter_map(|word| word.strip_prefix("url=http://"));
        Node { addresses: urls.map(str::to_owned).collect(), _process: process }
    }

    /// Scrapes until `is_reached`.
    pub(crate) fn page_when(&self, is_reached: impl Fn(&Page) -> bool) -> Page {
        let deadline = Instant::now() + DEADLINE;
        loop {
            let address = self.addresses.last().expect("the log names it");
            let response = exchange(address, b"GET /metrics HTTP/1.0\r\n\r\n");
            let (head, body) = response.split_once("\r\n\r\n").expect("a response");
            let page = Page(body.to_owned());
            if head.contains(" 200 OK") && is_reached(&page) {
                assert!(head.contains(": text/plain; version=0.0.4; charset=utf-8"), "{head}");
                return page;
            }
            assert!(Instant::now() < deadline, "{response}");
            thread::sleep(Duration::from_millis(20));
        }
    }
}

impl Page {
    /// Returns the value of a series, which is written as on the page.
    pub(crate) fn value(&self, series: &str) -> f64 {
        let value = self.0.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
        value.unwrap_or_else(|| panic!("no {series} in:\n{}", self.0)).parse().expect("a number")
    }

    /// Checks the conventions, the lists and the rules. `has_front`: whether it is `quorate-etcd`.
    pub(crate) fn check(&self, has_front: bool) {
        let mut families = self.families();
        // A cluster of one node has no series of these metrics.
        for (name, label) in [
            ("quorate_peer_is_suspected", "peer"),
            ("etcd_network_peer_round_trip_time_seconds", "To"),
            ("etcd_network_peer_sent_failures_total", "To"),
        ] {
            families.entry(name).and_modify(|labels| _ = labels.entry(label).or_default());
        }

        let mut lines =
            Vec::from_iter(families.keys().map(|name| self.line_of_list(name, &families)));
        if has_front {
            for common in OF_BOTH_PROGRAMS.lines() {
                let index = lines.iter().position(|line| line == common);
                lines.remove(index.unwrap_or_else(|| panic!("not exported: {common}")));
            }
        }
        check_list(&lines);

        let rules: Vec<&str> = RULES.split("- alert: ").skip(1).collect();
        assert!(!rules.is_empty());
        for rule in rules.iter().filter(|rule| has_front || !rule.starts_with("QuorateEtcd")) {
            check_rule(rule, &families);
        }
        promtool(&["check", "metrics"], &self.0);
    }

    /// Returns the name, the labels, the type and the help of a metric.
    fn line_of_list(&self, name: &str, families: &Families<'_>) -> String {
        let comment = |keyword: &str| {
            let start = format!("# {keyword} {name} ");
            self.0.lines().find_map(|line| line.strip_prefix(&start)).expect("each metric has it")
        };
        let labels = Vec::from_iter(families[name].keys().copied().filter(|label| *label != "le"));
        let series = if labels.is_empty() {
            name.to_owned()
        } else {
            format!("{name}{{{}}}", labels.join(","))
        };
        format!("{series} ({}): {}", comment("TYPE"), comment("HELP"))
    }

    fn families(&self) -> Families<'_> {
        let (mut families, mut series) = (Families::new(), BTreeSet::new());
        for family in self.0.split("# HELP ").skip(1) {
            let (mut lines, name) =
                (family.lines().skip(1), family.split(' ').next().expect("a name"));
            let (kind, suffixes): (_, &[&str]) = match name {
                _ if name.ends_with("_total") => ("counter", &[""]),
                _ if ["_duration_seconds", "_trip_time_seconds", "_handling_seconds"]
                    .iter()
                    .any(|end| name.ends_with(end)) =>
                {
                    ("histogram", &["_bucket", "_sum", "_count"])
                }
                _ => ("gauge", &[""]),
            };
            assert_eq!(lines.next(), Some(&*format!("# TYPE {name} {kind}")));
            let mut labels = BTreeMap::<&str, BTreeSet<&str>>::new();
            for line in lines {
                let (id, value) = line.rsplit_once(' ').expect("a value");
                assert!(value.parse::<f64>().is_ok() && series.insert(id), "{line}");
                let (own, pairs) = id.split_once('{').unwrap_or((id, ""));
                assert!(own.strip_prefix(name).is_some_and(|it| suffixes.contains(&it)), "{line}");
                for (label, value) in pairs.split(',').filter_map(|pair| pair.split_once('=')) {
                    labels.entry(label).or_default().insert(value.trim_matches(['"', '}']));
                }
            }
            assert!(families.insert(name, labels).is_none(), "{name} is listed twice");
        }
        families
    }
}

/// Sends bytes, and returns all that arrives until the connection ends.
pub(crate) fn exchange(address: &str, request: &[u8]) -> String {
    let (mut stream, mut response) = (connect(address), String::new());
    stream.write_all(request).expect("the node reads");
    stream.read_to_string(&mut response).expect("the node responds");
    response
}

pub(crate) fn connect(address: &str) -> TcpStream {
    let stream = TcpStream::connect(address).expect("the node listens");
    stream.set_read_timeout(Some(DEADLINE)).expect("it is not zero");
    stream
}

/// Runs promtool, if it is installed.
pub(crate) fn promtool(arguments: &[&str], input: &str) {
    let Ok(mut child) = Command::new("promtool").args(arguments).stdin(Stdio::piped()).spawn()
    else {
        println!("skipped: promtool {} (apt-get install prometheus)", arguments[..2].join(" "));
        return;
    };
    child.stdin.take().expect("it is piped").write_all(input.as_bytes()).expect("it reads");
    assert!(child.wait().expect("it is our child").success(), "promtool {arguments:?}");
}

/// Compares `lines` with the file `metrics.txt` of the crate under test.
fn check_list(lines: &[String]) {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/metrics.txt");
    let exported = lines.join("\n") + "\n";
    if env::var_os("REWRITE").is_some() {
        fs::write(path, exported).expect("the list is writable");
        return;
    }
    let listed = fs::read_to_string(path).expect("the list exists");
    assert_eq!(listed, exported, "{path} (REWRITE=1 accepts this)");
}

/// Checks that each word in the expression of a rule is part of the language, an exported metric, or a
/// label of its metrics; and that the values of labels and the labels in the summary exist.
fn check_rule(rule: &str, families: &Families<'_>) {
    const LANGUAGE: &str = "and by count group_left histogram_quantile increase label_replace max offset on rate sum up without";
    let field =
        |name: &str| rule.lines().find_map(|line| line.trim().strip_prefix(name)).expect("a field");
    // Prometheus renames the label if the target has one of the same name.
    let renamed = r#", "group", "$1", "exported_group", "(.+)""#;
    let expression = field("expr: ").replace(renamed, "").replace("exported_group", "group");
    let pieces: Vec<&str> = expression.split('"').collect();
    let mut used: Vec<&str> = pieces.iter().copied().step_by(2).flat_map(words).collect();
    used.extend(field("summary: ").split("$labels.").skip(1).filter_map(|rest| words(rest).next()));
    let family = |word: &str| {
        let histogram = word.strip_suffix("_bucket").and_then(|name| families.get(name));
        families.get(word).or(histogram.filter(|labels| labels.contains_key("le")))
    };
    let metrics: Vec<_> = used.iter().filter_map(|word| family(word)).collect();
    assert!(!metrics.is_empty() || used.contains(&"up"), "no exported metric in {rule}");
    let is_of_target = |label: &str| label == "job" || label == "instance";
    for word in &used {
        let is_label =
            !metrics.is_empty() && metrics.iter().all(|labels| labels.contains_key(word));
        let is_known = words(LANGUAGE).any(|it| it == *word) || family(word).is_some();
        assert!(
            is_known || is_label || is_of_target(word),
            "{word} is not exported, but used by {rule}"
        );
    }
    for pair in pieces.chunks(2) {
        let [code, values] = pair else { break };
        let label = words(code).last().expect("a label precedes a value");
        for value in values.split('|').filter(|_| !is_of_target(label)) {
            let exists = metrics.iter().all(|labels| labels[label].contains(value));
            assert!(exists, "{label}={value} is not exported, but used by {rule}");
        }
    }
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    let words = code.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    words.filter(|word| word.starts_with(char::is_alphabetic))
}
