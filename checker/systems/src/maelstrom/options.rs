//! The settings of a description with `maelstrom = true`.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use fastrand::Rng;
use quorate_terminal::duration::{self, Unit};

use super::topology::Topology;
use crate::workloads::maelstrom::Shape;

/// The settings, which `maelstrom.toml` explains.
#[derive(Clone, Debug)]
pub struct Options {
    /// The program of a node.
    pub program: PathBuf,
    pub(super) arguments: String,
    pub(crate) first_id: u16,
    pub(super) latency: Duration,
    distribution: Distribution,
    pub(super) topology: Topology,
    /// The share of the operations that must succeed.
    pub availability: Option<f64>,
    /// The limits of transactions and logs.
    pub shape: Shape,
    /// The time between the end of the faults and the final reads.
    pub final_wait: Duration,
    pub(super) logs_stderr: bool,
    pub(super) logs_sent: bool,
    pub(super) logs_delivered: bool,
}

#[derive(Clone, Copy, Debug)]
enum Distribution {
    Constant,
    Uniform,
    Exponential,
}

struct Settings<'a>(&'a BTreeMap<String, String>);

impl Options {
    /// All that can change a verdict. The contents of the program count elsewhere, and its path does not.
    pub(crate) fn values(self) -> String {
        let program = PathBuf::new();
        format!(
            "{:?}",
            Options {
                program,
                logs_stderr: false,
                logs_sent: false,
                logs_delivered: false,
                ..self
            }
        )
    }

    /// `cwd`: the directory at which a relative path of the program starts. Errors are one line.
    pub(crate) fn parse(set: &BTreeMap<String, String>, cwd: &Path) -> Result<Options, String> {
        use Distribution::{Constant, Exponential, Uniform};
        let set = Settings(set);
        let is_on = |name| set.choice(name, &[("no", false), ("yes", true)]);
        let availability = match set.text("availability")? {
            "" => None,
            "total" => Some(1.0),
            _ => Some(set.number("availability", 0.0..=1.0).map_err(|why| why + ", or total")?),
        };
        let distributions =
            [("constant", Constant), ("uniform", Uniform), ("exponential", Exponential)];
        Ok(Options {
            program: cwd.join(set.text("program")?),
            arguments: set.text("arguments")?.to_string(),
            first_id: set.number("first_id", 0..=1)?,
            latency: Duration::from_millis(
                set.parsed("latency", duration::whole(Unit::Milliseconds, 0..=60_000))?,
            ),
            distribution: set.choice("latency_dist", &distributions)?,
            topology: set.choice("topology", &Topology::NAMED)?,
            availability,
            shape: Shape {
                steps_max: set.number("max_txn_length", 1..=1_000)?,
                writes_max: set.number("max_writes_per_key", 1..=100_000)?,
            },
            final_wait: set.parsed("final_wait", |text| duration::seconds(text, 0.0..=3_600.0))?,
            logs_stderr: is_on("log_stderr")?,
            logs_sent: is_on("log_net_send")?,
            logs_delivered: is_on("log_net_recv")?,
        })
    }

    /// Draws the latency of one message.
    pub(super) fn draw_latency(&self, random: &mut Rng) -> Duration {
        match self.distribution {
            Distribution::Constant => self.latency,
            Distribution::Uniform => self.latency.mul_f64(2.0 * random.f64()),
            Distribution::Exponential => self.latency.mul_f64((1.0 - random.f64()).ln().abs()),
        }
    }
}

impl Settings<'_> {
    fn text(&self, name: &str) -> Result<&str, String> {
        let missing =
            || format!("the setting {name} is missing; `checker new maelstrom` writes all");
        self.0.get(name).map(String::as_str).ok_or_else(missing)
    }

    fn parsed<T>(
        &self,
        name: &str,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Result<T, String> {
        let text = self.text(name)?;
        parse(text).map_err(|why| format!("{name} is {text:?}; {why}"))
    }

    fn number<T: FromStr + PartialOrd + ToString>(
        &self,
        name: &str,
        range: RangeInclusive<T>,
    ) -> Result<T, String> {
        let (text, [least, most]) =
            (self.text(name)?, [range.start(), range.end()].map(T::to_string));
        let number = text.parse().ok().filter(|number| range.contains(number));
        number
            .ok_or_else(|| format!("{name} is {text:?}; expected a number from {least} to {most}"))
    }

    fn choice<T: Copy>(&self, name: &str, all: &[(&str, T)]) -> Result<T, String> {
        let (text, names) =
            (self.text(name)?, Vec::from_iter(all.iter().map(|it| it.0)).join(", "));
        let found = all.iter().find(|it| it.0 == text).map(|it| it.1);
        found.ok_or_else(|| format!("{name} is {text:?}; expected one of {names}"))
    }
}

#[cfg(test)]
mod tests {
    use crate::described::Source;

    #[test]
    fn latencies_have_their_mean_and_their_spread() {
        for (name, most_ms) in
            [("constant", 100..101), ("uniform", 190..200), ("exponential", 500..3_000)]
        {
            let set = ["latency=100".into(), format!("latency_dist={name}")];
            let options =
                Source::read("maelstrom", &set).expect("valid").maelstrom().expect("it is one");
            let random = &mut fastrand::Rng::with_seed(1);
            let all = Vec::from_iter((0..10_000).map(|_| options.draw_latency(random).as_millis()));
            assert!((95..105).contains(&(all.iter().sum::<u128>() / 10_000)), "{name}");
            assert!(most_ms.contains(all.iter().max().expect("some")), "{name}");
        }
    }
}
