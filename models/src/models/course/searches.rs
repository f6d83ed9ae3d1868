//! The searches of this model: one for each of the protocol's three faults, then those of the repaired
//! protocol.

use super::process::Pid;
use super::{AGREEMENT, Bug, Course};
use crate::cluster::Budget;
use crate::models::overrides::Overrides;
use crate::search::model::Control;
use crate::search::{Search, Size};
use std::fmt;

const SUFFIX: &str = "\
The bug \"suffix\": a follower's promise contains its entries after its own decided index, but names the
leader's decided index. A new leader that lags joins the two, and loses the entries in between.
That happens even on reliable links, but in no test that keeps one leader.";

const ROUND: &str = "\
The bug \"round\": a leader that has collected its promises does not record that it accepted the adopted
log in its own round. At the next election, the entries that it decided rank below entries that an
earlier leader wrote alone.";

const ACCEPT: &str = "\
The bug \"index\": an Accept contains the command to append, but not its index. That is safe only on
links that keep the order, unlike UDP. If two Accepts are reordered, both commands get the wrong
index, and a duplicate is appended twice.";

const REPAIRED: &str = "\
With all three faults repaired, no search finds a violation, on either kind of link.";

/// Returns a search for each fault, with the earlier faults repaired, and then searches of the repaired
/// protocol. With `--bug`, returns one search with those bugs.
pub(crate) fn searches(overrides: &Overrides) -> Vec<Search> {
    if let Some(first) = overrides.bug.first() {
        let names = Vec::from_iter(overrides.bug.iter().map(|bug| bug.name())).join(" and ");
        return vec![fault(*first, &format!("with the bug {names}"), &overrides.bug, overrides)];
    }
    let mut searches = vec![
        fault(Bug::Suffix, "as published", &Bug::ALL, overrides),
        fault(Bug::Round, "partly repaired", &Bug::ALL[1..], overrides),
        fault(Bug::Index, "partly repaired", &Bug::ALL[2..], overrides),
    ];
    let mut repaired = if overrides.is_empty() { repaired() } else { overridden(overrides) };
    repaired[0].introduction = Some(REPAIRED);
    searches.extend(repaired);
    searches
}

/// The search of a protocol with `bugs`, by default within bounds that are just large enough for `shown`.
fn fault(shown: Bug, version: &str, bugs: &[Bug], overrides: &Overrides) -> Search {
    let (introduction, fifo, own, leaders): (_, _, _, &[Pid]) = match shown {
        Bug::Suffix => (SUFFIX, true, budget(2, 2, 1, 0), &[]),
        Bug::Round => (ROUND, true, budget(3, 2, 1, 0), &[3, 1, 3]),
        Bug::Index => (ACCEPT, false, budget(1, 2, 0, 1), &[]),
    };
    let left = overrides.budget(own);
    // On FIFO links, no message arrives twice.
    let left = if fifo { Budget { duplicates: 0, ..left } } else { left };
    let leaders = &leaders[..leaders.len().min(left.elections.into())];
    let course =
        Course { version: version.to_string(), bugs: bugs.to_vec(), ..course(fifo, left, leaders) };
    Search {
        expected_violation: Some(AGREEMENT),
        may_miss_fault: left != own,
        introduction: Some(introduction),
        ..Search::new(Size::Small, course)
    }
}

fn repaired() -> Vec<Search> {
    let search = |size, fifo, budget, leaders| Search::new(size, course(fifo, budget, leaders));
    vec![
        search(Size::Small, true, budget(2, 1, 1, 0), &[]),
        search(Size::Small, false, budget(1, 2, 0, 0), &[]),
        search(Size::Small, false, budget(1, 2, 0, 1), &[]),
        search(Size::Small, false, budget(2, 1, 0, 0), &[]),
        search(Size::Full, true, budget(2, 2, 1, 0), &[]),
        search(Size::Full, true, budget(3, 2, 1, 0), &[3, 1, 3]),
    ]
}

/// The repaired protocol.
fn course(fifo: bool, left: Budget, leaders: &'static [Pid]) -> Course {
    Course {
        version: String::from("repaired"),
        bugs: Vec::new(),
        fifo,
        left,
        leaders,
        control: Control::default(),
        reductions: Default::default(),
    }
}

fn budget(elections: u16, entries: u16, crashes: u16, duplicates: u16) -> Budget {
    Budget { elections, entries, crashes, duplicates, ..Budget::default() }
}

/// Searches of the repaired protocol with overridden bounds, on both kinds of links.
fn overridden(overrides: &Overrides) -> Vec<Search> {
    let search = |fifo, own| Search::new(Size::Small, course(fifo, overrides.budget(own), &[]));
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
        write!(f, "{}, {links}, {}", self.version, self.left)?;
        if !self.leaders.is_empty() {
            let leaders: Vec<String> = self.leaders.iter().map(|pid| format!("p{pid}")).collect();
            write!(f, " ({})", leaders.join(", "))?;
        }
        Ok(())
    }
}
