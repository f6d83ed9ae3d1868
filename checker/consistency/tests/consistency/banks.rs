//! Banks with opening balances, against all subsets of their indeterminate transfers.

use fastrand::Rng;
use quorate_consistency::Bounds;
use quorate_consistency::history::{self, Pairing};
use quorate_consistency::linearizability::Limit;
use quorate_consistency::objects::{
    Causes, FinalPhase, Opening, Verdict, check_opened, final_reads,
};

use crate::random;

/// The source, the destination and the amount.
type Transfer = (usize, usize, i64);

/// No account gets near 0.
const OPENING: i64 = 10_000;

/// A bank after its load.
struct Bank {
    /// The events so far.
    text: String,
    processes: usize,
    /// The balances after the acknowledged transfers, and the true ones.
    certain: Vec<i64>,
    balances: Vec<i64>,
    indeterminate: Vec<Transfer>,
    /// The true balances after each transfer.
    snapshots: Vec<Vec<i64>>,
}

fn apply(balances: &mut [i64], (from, to, amount): Transfer) {
    balances[from] -= amount;
    balances[to] += amount;
}

fn draw_transfer(accounts: usize, random: &mut Rng) -> Transfer {
    (random.usize(..accounts), random.usize(..accounts), random.i64(0..=5))
}

impl Bank {
    /// A sound bank with stale reads. A third of its transfers are indeterminate.
    fn draw(accounts: usize, transfers: usize, random: &mut Rng) -> Bank {
        let opening = vec![OPENING; accounts];
        let mut bank = Bank {
            text: String::new(),
            processes: 0,
            certain: opening.clone(),
            balances: opening.clone(),
            indeterminate: Vec::new(),
            snapshots: vec![opening],
        };
        for _ in 0..transfers {
            if random.u8(..4) == 0 {
                bank.read(&bank.snapshots[random.usize(..bank.snapshots.len())].clone(), false);
            }
            let transfer @ (from, to, amount) = draw_transfer(accounts, random);
            let outcome = ["ok", "ok", "ok", "fail", "info", "info"][random.usize(..6)];
            let value = format!(r#"{{"from":{from},"to":{to},"amount":{amount}}}"#);
            bank.record("transfer", [("invoke", &value), (outcome, &value)], false);
            match outcome {
                "ok" => apply(&mut bank.certain, transfer),
                "info" => bank.indeterminate.push(transfer),
                _ => {}
            }
            if outcome == "ok" || outcome == "info" && random.bool() {
                apply(&mut bank.balances, transfer);
                bank.snapshots.push(bank.balances.clone());
            }
        }

        // With this transfer, no stale read follows all others.
        let value = r#"{"from":0,"to":1,"amount":1}"#;
        bank.record("transfer", [("invoke", value), ("ok", value)], false);
        apply(&mut bank.certain, (0, 1, 1));
        apply(&mut bank.balances, (0, 1, 1));
        bank.snapshots.push(bank.balances.clone());
        bank
    }

    fn record(&mut self, function: &str, events: [(&str, &str); 2], is_final: bool) {
        self.processes += 1;
        let process = self.processes;
        let mark = if is_final { r#","final?":true"# } else { "" };
        for (kind, value) in events {
            self.text += &format!(
                r#"{{"process":{process},"type":"{kind}","f":"{function}","value":{value}{mark}}}"#
            );
            self.text.push('\n');
        }
    }

    fn read(&mut self, balances: &[i64], is_final: bool) {
        let fields =
            balances.iter().enumerate().map(|(at, balance)| format!(r#""{at}":{balance}"#));
        let value = format!("{{{}}}", Vec::from_iter(fields).join(","));
        self.record("read", [("invoke", "null"), ("ok", &value)], is_final);
    }

    fn fits(&self, found: &[i64]) -> bool {
        (0..1_u32 << self.indeterminate.len()).any(|subset| {
            let mut balances = self.certain.clone();
            for (index, transfer) in self.indeterminate.iter().enumerate() {
                if subset >> index & 1 == 1 {
                    apply(&mut balances, *transfer);
                }
            }
            balances == found
        })
    }

    fn verdict(&self, bounds: &Bounds) -> Verdict {
        let history = history::read(self.text.as_bytes(), None, &Pairing::default());
        let history = history.expect("it is a history");
        let (bank, opening) = (&history.objects[0], Opening::of(&self.snapshots[0]));
        let finals = final_reads(bank, &history, FinalPhase::Unknown);
        let verdict =
            check_opened(&opening, bank, &history.values, &finals, bounds, &mut Causes::new());
        verdict.expect("the calls fit").expect("its proof is right")
    }
}

#[test]
fn converged_final_reads_agree_with_all_subsets_of_indeterminate_transfers() {
    random::with_both_verdicts(2_000, |seed| {
        let random = &mut Rng::with_seed(seed);
        let accounts = [2, 3, 5, 10][random.usize(..4)];
        let mut bank = Bank::draw(accounts, random.usize(1..20), random);
        let mut found = bank.balances.clone();
        match random.u8(..3) {
            0 => {}
            1 => apply(&mut found, draw_transfer(accounts, random)),
            _ => found.clone_from(&bank.snapshots[random.usize(..bank.snapshots.len())]),
        }
        let is_marked = random.bool();
        for _ in 0..2 {
            bank.read(&found, is_marked);
        }

        match (bank.verdict(&Bounds::default()), bank.fits(&found)) {
            (Verdict::Valid { .. }, true) => Some(true),
            (Verdict::Invalid { .. }, false) => Some(false),
            (verdict, _) => panic!("SEED={seed}: {verdict:?}\n{}", bank.text),
        }
    });
}

#[test]
fn stale_last_read_beside_a_fresh_one_is_neither_accused_nor_passed() {
    random::with_both_verdicts(400, |seed| {
        let random = &mut Rng::with_seed(seed);
        let mut bank = Bank::draw(3, random.usize(1..12), random);
        let fresh = bank.balances.clone();
        let stale = bank.snapshots[random.usize(..bank.snapshots.len())].clone();
        let is_marked = random.bool();
        bank.read(&fresh, is_marked);
        bank.read(&stale, is_marked);

        let is_valid = if is_marked { stale == fresh } else { bank.fits(&stale) };
        match bank.verdict(&Bounds::default()) {
            Verdict::Valid { .. } if is_valid => Some(true),
            Verdict::Unknown(why) if !is_valid && why.limit == Limit::Unconverged => Some(false),
            verdict => panic!("SEED={seed}: {verdict:?}\n{}", bank.text),
        }
    });
}

#[test]
fn hundreds_of_indeterminate_transfers_are_decided_in_few_steps() {
    let first = random::seed(1);
    let bounds = Bounds { configurations: 200_000, ..Bounds::default() };
    for seed in first..first + 12 {
        let random = &mut Rng::with_seed(seed);
        let mut bank = Bank::draw(5, random.usize(60..900), random);
        let mut found = bank.balances.clone();
        let is_changed = seed % 2 == 1;
        if is_changed {
            apply(&mut found, (0, 4, random.i64(1..100)));
        }
        bank.read(&found, true);

        let verdict = bank.verdict(&bounds);
        let is_valid = matches!(verdict, Verdict::Valid { .. });
        assert!(
            is_valid || is_changed && !verdict.violations().is_empty(),
            "SEED={seed}: {verdict:?}"
        );
        let verdict = bank.verdict(&Bounds { configurations: 10, ..bounds });
        assert!(!matches!(verdict, Verdict::Valid { .. }), "SEED={seed}");
    }
}
