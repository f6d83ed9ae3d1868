//! Marks each message between two nodes that has arrived after a later one.

use std::collections::HashMap;

use super::{Kind, Row};
use crate::capture::Fate;

/// `rows`: with the messages in the order of their sending. `services`: a column that, as that of the
/// clients, stands for several senders.
pub(super) fn mark(rows: &mut [Row], services: Option<usize>) {
    // For each link, the two later messages that have arrived first, of different connections.
    let mut earliest: HashMap<_, Vec<usize>> = HashMap::new();
    for at in (0..rows.len()).rev() {
        let row = &rows[at];
        let has_arrived = matches!(row.fate(), Some(Fate::Delivered | Fate::Late | Fate::Damaged));
        let is_of_nodes = !row.has_client() && row.from != services && row.to != services;
        if row.kind != Kind::Message || row.payload.is_empty() || !has_arrived || !is_of_nodes {
            continue;
        }

        let later = earliest.entry((row.from, row.to)).or_default();
        let first = later.iter().map(|later| &rows[*later]).find(|later| overtakes(later, row));
        let overtaken_by = first.map(|first| first.number);
        later.insert(0, at);
        later.sort_by_key(|later| arrival_us(&rows[*later]));
        later.dedup_by_key(|later| rows[*later].connection);
        later.truncate(2);

        rows[at].overtaken_by = overtaken_by;
        if let Some(arrival) = rows[..at].last_mut().filter(|row| row.kind == Kind::Arrival) {
            arrival.overtaken_by = overtaken_by;
        }
    }
}

/// TCP restores the order within a connection.
fn overtakes(later: &Row, row: &Row) -> bool {
    let is_ordered = row.connection.is_some() && row.connection == later.connection;
    !is_ordered && arrival_us(later) < arrival_us(row)
}

/// A delay has only whole microseconds.
fn arrival_us(row: &Row) -> i64 {
    row.decided_ns().div_euclid(1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_is_overtaken_if_a_later_one_of_its_link_but_not_of_its_connection_arrives_first() {
        let mut random = fastrand::Rng::with_seed(1);
        let message = |number: u64| Row {
            number,
            to: Some(random.usize(2..4)),
            fate: Some(([Fate::Delivered, Fate::Dropped][random.usize(..5) / 4], random.u64(..20))),
            connection: [None, Some((1, 2)), Some((1, 3))][random.usize(..3)],
            payload: vec![1],
            ..Row::new(number as i64 * 1_000, Kind::Message, Some(1), String::new())
        };
        let mut rows = Vec::from_iter((0..500).map(message));
        mark(&mut rows, None);

        for (at, row) in rows.iter().enumerate() {
            let is_faster = |later: &Row| {
                [row.fate(), later.fate()] == [Some(Fate::Delivered); 2]
                    && later.to == row.to
                    && (row.connection.is_none() || later.connection != row.connection)
                    && later.decided_ns() < row.decided_ns()
            };
            assert_eq!(row.label().contains(", overtaken by #"), rows[at..].iter().any(is_faster));
            assert!(row.overtaken_by.is_none_or(|number| is_faster(&rows[number as usize])));
        }
    }
}
