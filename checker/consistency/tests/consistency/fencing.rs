//! Locks with fencing tokens against their definition: small random histories, and each pair of their
//! holdings.

use fastrand::Rng;
use quorate_consistency::objects::{Kind, Verdict};

use crate::objects::verdict;
use crate::random;

/// The events of one holding, by their positions in the history.
#[derive(Clone, Default)]
struct Holding {
    token: i64,
    is_released: bool,
    events: Vec<usize>,
}

/// Returns a history in which each process acquires and releases once.
fn draw(random: &mut Rng) -> (String, Vec<Holding>) {
    let mut holdings = vec![Holding::default(); random.usize(2..=4)];
    let (mut text, mut granted, mut process) = (String::new(), 0, 0);
    for position in 0..4 * holdings.len() {
        while holdings[process].events.len() == 4 || random.u8(..3) == 0 {
            process = random.usize(..holdings.len());
        }
        let holding = &mut holdings[process];
        let (outcome, f, token) = match holding.events.len() {
            0 => ("invoke", "acquire", String::from("null")),
            1 => {
                granted += 2;
                holding.token = granted - random.choice([0, 0, 0, 0, 2, 3]).expect("some");
                ("ok", "acquire", holding.token.to_string())
            }
            2 => ("invoke", "release", String::from("null")),
            _ => {
                holding.is_released = random.bool();
                (if holding.is_released { "ok" } else { "info" }, "release", String::from("null"))
            }
        };
        holding.events.push(position);
        text += &format!(
            r#"{{"process":{process},"type":"{outcome}","f":"{f}","value":["k",{token}]}}"#
        );
        text += "\n";
    }
    (text, holdings)
}

#[test]
#[ignore = "slow"]
fn tokens_increase_and_old_ones_are_refused() {
    random::with_both_verdicts(1_000, |seed| {
        let (text, mut holdings) = draw(&mut Rng::with_seed(seed));
        holdings.sort_by_key(|holding| holding.token);
        let is_valid = holdings.iter().enumerate().all(|(at, one)| {
            let last_use = one.events[if one.is_released { 2 } else { 0 }];
            holdings[at + 1..]
                .iter()
                .all(|later| one.token < later.token && last_use < later.events[1])
        });
        match verdict(Kind::Mutex, &text, seed) {
            Verdict::Valid { .. } if is_valid => Some(true),
            Verdict::Invalid { .. } if !is_valid => Some(false),
            other => panic!("SEED={seed} is valid: {is_valid}, but {other:?}\n{text}"),
        }
    });
}

#[test]
fn lock_lasts_as_long_as_its_lease() {
    let history = |outcome: &str, result: &str| {
        let events =
            [("invoke", "acquire", "null"), ("ok", "acquire", "7"), ("invoke", "release", "null")];
        let line = |(outcome, f, value)| {
            format!(r#"{{"process":0,"type":"{outcome}","f":"{f}","value":["k",{value}]}}"#) + "\n"
        };
        events.into_iter().chain([(outcome, "release", result)]).map(line).collect::<String>()
    };
    let of = |outcome, result| verdict(Kind::Mutex, &history(outcome, result), 0);
    assert!(matches!(of("ok", r#""lost""#), Verdict::Invalid { .. }));
    assert!(matches!(of("ok", "null"), Verdict::Valid { .. }));
    assert!(matches!(of("info", r#""lost""#), Verdict::Valid { .. }));
}
