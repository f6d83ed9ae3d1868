//! Selects the operations and faults that the lanes of a history show.

use quorate_consistency::history::{Fault, History, Rank};
use quorate_consistency::objects::Row;
use quorate_consistency::page::{self, Entry, Lanes, Role};

use super::operation_list::{self, Recorded};
use super::violations::ROWS_MAX;
use crate::checking::Violation;

/// The width up to which the first picture of a violation gains neighbours: that of a laptop.
const CLOSE_PX_MAX: u32 = 1_120;

/// Maximum numbers of neighbours, and of lanes that they add, in the first picture.
const CLOSE_OPERATIONS_MAX: usize = 40;
const CLOSE_LANES_MAX: usize = 6;

/// Maximum number of faults in the first picture.
const CLOSE_FAULTS_MAX: usize = 6;

/// Maximum numbers of neighbours and faults in a picture that scrolls.
const WIDE_OPERATIONS_MAX: usize = 200;
const WIDE_FAULTS_MAX: usize = 40;

/// The first operations of a history. `None` if it has none.
pub(super) fn start(history: &History, all: &[Recorded<'_>]) -> Option<Lanes> {
    let entries = all.iter().take(WIDE_OPERATIONS_MAX).map(|one| neighbour(one, history));
    let entries: Vec<Entry> = entries.collect();
    let end = all.get(WIDE_OPERATIONS_MAX).map_or(Rank::NEVER, |next| next.invoke);
    let faults = history.faults.iter().take_while(|fault| fault.before <= end);
    let faults: Vec<&Fault> = faults.take(WIDE_FAULTS_MAX).collect();
    (!entries.is_empty()).then(|| Lanes::of(&entries, &faults, &invocations(all), &history.events))
}

/// Two pictures of a violation: one with as many neighbours on its keys as fit a screen, and a wide
/// one with neighbours on all keys, unless it would add nothing.
pub(super) fn around(
    violation: &Violation,
    history: &History,
    all: &[Recorded<'_>],
) -> (Lanes, Option<Lanes>) {
    let Violation { operations, offending, .. } = violation;
    let shown =
        quorate_consistency::explain::shown(operations.len(), offending.unwrap_or(0), ROWS_MAX);
    let core = shown.clone().map(|index| {
        let mut row = operations[index].clone();
        let found = all.binary_search_by_key(&row.invoke, |one| one.invoke).ok().map(|at| all[at]);
        row.call.insert_str(0, &found.map_or(String::new(), |one| one.prefix(history)));
        let role = if Some(index) == *offending { Role::Offending } else { Role::Core };
        Entry { row, role, has_failed: found.is_some_and(|one| one.has_failed) }
    });
    let mut entries: Vec<Entry> = core.collect();
    let rows = &operations[shown];
    let mut marked = quorate_consistency::explain::row_ranks(rows);
    marked.retain(|&rank| rank != Rank::NEVER);

    let related = operation_list::on_keys_of(rows, all, history);
    let draw = |entries: &[Entry], among: &[Rank], faults_max: usize| {
        Lanes::of(entries, &faults(history, entries, &marked, faults_max), among, &history.events)
    };
    let close = if let Some(explanation) = &violation.explanation {
        let faults = faults(history, &entries, &marked, CLOSE_FAULTS_MAX);
        page::lanes(explanation, &faults, &invocations(all), &history.events)
    } else {
        let among = invocations(&related);
        let near = nearest(&related, &marked, CLOSE_OPERATIONS_MAX);
        let neighbours = near.into_iter().map(|one| neighbour(one, history));
        fill_screen(entries.clone(), neighbours, |entries| draw(entries, &among, CLOSE_FAULTS_MAX))
    };

    let mut near = nearest(&related, &marked, WIDE_OPERATIONS_MAX / 2);
    near.extend(nearest(all, &marked, WIDE_OPERATIONS_MAX));
    let mut seen = hashbrown::HashSet::new();
    near.retain(|one| seen.insert(one.invoke));
    entries.extend(near.iter().take(WIDE_OPERATIONS_MAX).map(|one| neighbour(one, history)));
    let wide = (entries.len() > close.operations)
        .then(|| draw(&entries, &invocations(all), WIDE_FAULTS_MAX));
    (close, wide)
}

/// Draws `entries` with as many of `neighbours` as fit a screen.
fn fill_screen(
    mut entries: Vec<Entry>,
    neighbours: impl Iterator<Item = Entry>,
    draw: impl Fn(&[Entry]) -> Lanes,
) -> Lanes {
    let mut drawn = draw(&entries);
    let lanes_max = drawn.lanes.len() + CLOSE_LANES_MAX;
    for neighbour in neighbours {
        entries.push(neighbour);
        let larger = draw(&entries);
        if larger.width > CLOSE_PX_MAX || larger.lanes.len() > lanes_max {
            break;
        }
        drawn = larger;
    }
    drawn
}

/// Of the faults around `entries`, the `count` that are nearest to one of the events `marked`, in
/// their order.
fn faults<'a>(
    history: &'a History,
    entries: &[Entry],
    marked: &[Rank],
    count: usize,
) -> Vec<&'a Fault> {
    let rows: Vec<Row> = entries.iter().map(|entry| entry.row.clone()).collect();
    let mut faults: Vec<_> = quorate_consistency::explain::faults_around(history, &rows)
        .into_iter()
        .enumerate()
        .collect();
    faults.sort_by_key(|(_, fault)| distance(fault.before, marked));
    faults.truncate(count);
    faults.sort_by_key(|&(index, _)| index);
    faults.into_iter().map(|(_, fault)| fault).collect()
}

/// Number of events from `rank` to the nearest of `marked`, which are ascending.
fn distance(rank: Rank, marked: &[Rank]) -> u32 {
    let next = marked.partition_point(|&one| one < rank);
    let around = marked.iter().skip(next.saturating_sub(1)).take(2);
    around.map(|one| one.0.abs_diff(rank.0)).min().unwrap_or(u32::MAX)
}

fn invocations(operations: &[Recorded<'_>]) -> Vec<Rank> {
    operations.iter().map(|one| one.invoke).collect()
}

fn neighbour(one: &Recorded<'_>, history: &History) -> Entry {
    Entry { row: one.row(history), role: Role::Neighbour, has_failed: one.has_failed }
}

/// The `count` operations that are nearest to one of the events `marked`, the nearest first, without
/// those of these events. `marked`: ascending.
fn nearest<'a, 'b>(
    operations: &'a [Recorded<'b>],
    marked: &[Rank],
    count: usize,
) -> Vec<&'a Recorded<'b>> {
    // Completions do not count, or a long operation would be chosen without the short ones beside it.
    let distance =
        |one: &Recorded<'_>| match marked.get(marked.partition_point(|&rank| rank < one.invoke)) {
            Some(&next) if next == one.invoke => None,
            Some(&next) if next <= one.complete && one.complete != Rank::NEVER => Some(0),
            _ => Some(distance(one.invoke, marked)),
        };
    let all = operations.iter().enumerate();
    let mut order: Vec<(u32, usize)> =
        all.filter_map(|(index, one)| Some((distance(one)?, index))).collect();
    if order.len() > count {
        order.select_nth_unstable(count);
        order.truncate(count);
    }
    order.sort_unstable();
    order.into_iter().map(|(_, index)| &operations[index]).collect()
}
