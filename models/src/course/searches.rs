//! The searches of the course: one for each of the protocol's three faults, then those of the repaired
//! protocol.

use super::process::{Pid, Repairs};
use super::{AGREEMENT, Course};
use crate::check::Control;
use crate::cluster::Budget;
use crate::overrides::Overrides;
use crate::search::{Search, Size};
use std::fmt;

const SUFFIX: &str = "\
This is a first implementation of the course's protocol, on links that are reliable and keep the order.
It passes every test that never kills a leader.
A follower's promise contains its entries after *its own* decided index, but returns the leader's
decided index. A new leader that lags joins the two, and loses the entries in between.";

const ROUND: &str = "\
With that fault repaired, the course's own text has another one: a leader that has collected its
promises does not record that it accepted the adopted sequence *in its own round*. At the next election,
the entries that it decided rank below entries that an earlier leader wrote alone.";

const ACCEPT: &str = "\
The report of 2021 mentions a \"tricky problem\" with datagrams, and leaves it open. It is this: an
Accept contains the command to append, but not its index. If two are reordered, both commands get the
wrong index, and a duplicate is appended twice.";

const REPAIRED: &str = "\
With all three faults repaired, no search finds a violation, on either kind of link.";

const AS_PUBLISHED: Repairs =
    Repairs { promise_suffix: false, accepted_round: false, indexed_accept: false };
const SUFFIX_REPAIRED: Repairs = Repairs { promise_suffix: true, ..AS_PUBLISHED };
const ROUND_REPAIRED: Repairs = Repairs { accepted_round: true, ..SUFFIX_REPAIRED };
const ALL_REPAIRED: Repairs = Repairs { indexed_accept: true, ..ROUND_REPAIRED };

/// Returns a search for each fault, with the earlier faults repaired, and then searches of the repaired
/// protocol. Overrides apply only to the latter, because each fault needs its own bounds.
pub fn searches(overrides: &Overrides) -> Vec<Search> {
    if !overrides.is_empty() {
        return overridden(overrides);
    }
    let fault = |introduction, course| Search {
        expected_violation: Some(AGREEMENT),
        introduction: Some(introduction),
        ..Search::new(Size::Small, None, course)
    };
    let repaired = |size, pinned, fifo, budget, leaders| {
        Search::new(size, Some(pinned), course(ALL_REPAIRED, fifo, budget, leaders))
    };
    let first = repaired(Size::Small, 282_448, true, budget(2, 1, 1, 0), &[]);
    vec![
        fault(SUFFIX, course(AS_PUBLISHED, true, budget(2, 2, 1, 0), &[])),
        fault(ROUND, course(SUFFIX_REPAIRED, true, budget(3, 2, 1, 0), &[3, 1, 3])),
        fault(ACCEPT, course(ROUND_REPAIRED, false, budget(1, 2, 0, 1), &[])),
        Search { introduction: Some(REPAIRED), ..first },
        repaired(Size::Small, 46_567, false, budget(1, 2, 0, 0), &[]),
        repaired(Size::Small, 451_237, false, budget(1, 2, 0, 1), &[]),
        repaired(Size::Small, 240_421, false, budget(2, 1, 0, 0), &[]),
        repaired(Size::Full, 2_925_103, true, budget(2, 2, 1, 0), &[]),
        repaired(Size::Full, 4_841_260, true, budget(3, 2, 1, 0), &[3, 1, 3]),
    ]
}

fn course(repairs: Repairs, fifo: bool, left: Budget, leaders: &'static [Pid]) -> Course {
    Course { repairs, fifo, left, leaders, control: Control::default() }
}

fn budget(elections: u8, entries: u8, crashes: u8, duplicates: u8) -> Budget {
    Budget { elections, entries, crashes, duplicates, ..Budget::default() }
}

/// Searches of the repaired protocol with overridden bounds, on both kinds of links.
fn overridden(overrides: &Overrides) -> Vec<Search> {
    let search = |fifo, own| {
        Search::new(Size::Small, None, course(ALL_REPAIRED, fifo, overrides.budget(own), &[]))
    };
    let datagrams = search(false, budget(1, 2, 0, 0));
    match overrides.duplicates {
        // On FIFO links, no message arrives twice.
        Some(1..) => vec![datagrams],
        _ => vec![search(true, budget(2, 1, 1, 0)), datagrams],
    }
}

impl fmt::Display for Course {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let links = if self.fifo { "FIFO links" } else { "datagrams" };
        let repaired = match self.repairs {
            AS_PUBLISHED => "as published",
            ALL_REPAIRED => "repaired",
            _ => "partly repaired",
        };
        write!(f, "{repaired}, {links}, {}", self.left)?;
        if !self.leaders.is_empty() {
            let leaders: Vec<String> = self.leaders.iter().map(|pid| format!("p{pid}")).collect();
            write!(f, " ({})", leaders.join(", "))?;
        }
        Ok(())
    }
}
