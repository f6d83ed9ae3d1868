//! The words that users of Jepsen, Maelstrom and other tools try, each with its tip.

use quorate_terminal::usage::{DASHED_OPERAND, Guess, SURPLUS};

#[rustfmt::skip]
pub(super) const GUESSES: &[Guess] = &[
    ("", "test test-all", "use `checker run`, or `checker maelstrom test`"),
    ("", "check analyze analyse validate", "use `checker verify FILE` for a history, or \
        `checker run` to test a system"),
    ("", "replay rerun repeat reproduce", "use `checker run --replay DIR`"),
    ("", "shrink minimize minimise reduce", "use `checker run --replay DIR --shrink`"),
    ("", "start chaos", "use `checker run`"),
    ("", "fuzz hunt find explore", "use `checker search`"),
    ("", "init create", "use `checker new NAME`"),
    ("", "list ls runs results status", "use `checker summary` for past runs; \
        `checker run --help` lists the systems"),
    ("", "show view open web", "use `checker serve`, or `checker report DIR`"),
    ("", "benchmark perf", "use `checker bench`"),
    ("", "etcd redis postgres quorate", "name the command first, as in `checker run etcd`"),
    ("maelstrom", "run", "use `checker maelstrom test`"),

    ("run", "--duration --time --timeout --seconds --length -t -d",
        "use `--time-limit TIME` for one run, or `--for TIME` for many seeds"),
    ("search", "--duration --time --timeout --seconds --length -t -d",
        "use `--for TIME` for the whole search, or `--time-limit TIME` for each seed"),
    ("maelstrom test", "--duration --time --timeout -t", "use `--time-limit TIME`"),
    ("bench", "--time-limit --time --for -t -d", "use `--duration TIME`"),
    ("verify", "--time-limit --time --timeout", "use `--max-time-s TIME`"),
    ("run, search, maelstrom test", "--fault --chaos --kill --pause --crash --partition",
        "faults are values of `--nemesis`, as in `--nemesis kill,partition`"),
    ("search, maelstrom test", "--faults", "use `--nemesis KINDS`"),
    ("run, search, maelstrom test", "--no-faults --no-nemesis", "use `--nemesis none`"),
    ("run, maelstrom test", "--interval", "use `--nemesis-interval TIME`"),
    ("run, search, bench", "--node-count --replicas --servers -n", "use `--nodes N`"),
    ("run, search", "--test-count --runs --count --iterations --repeat", "use `--seeds N`"),
    ("maelstrom test", "--seeds --runs", "use `--test-count N`"),
    ("run, search, maelstrom test", "--clients --threads --workers -c", "use `--concurrency C`"),
    ("bench", "--concurrency --threads -c", "use `--clients C`"),
    ("run, search", "--parallel -j", "use `--jobs N`"),
    ("run, search", "--key-count", "use `--keys K`"),
    ("maelstrom test", "--keys", "use `--key-count K`"),
    ("run, search", "--model --test -w", "use `--workload WORKLOAD`"),
    ("run, search, maelstrom test", "--out --output --dir --data --data-dir --results -o",
        "use `--store DIR`"),
    ("run, search, try", "--system --db --config --file --description",
        "name the system or its description without a flag, as in mydb.toml"),
    ("run, search", "--bin", "use `checker maelstrom test --bin FILE` for a node of Maelstrom, \
        or `--node-bin PROGRAM` for one of Quorate"),
    ("run", "--host --hosts --port --url --nodes-file",
        "for a cluster that already runs, use `--endpoints HOST:PORT`"),
    ("run", "--leave-db-running", "use `--stop-at-first`, or `--keep-data`"),
    ("search", "--deterministic", "a search is always deterministic; leave it out"),
    ("search", "--shrink", "a search shrinks its findings by itself; leave it out"),
    ("run, search, summary, verify, bench", "--logging-json", "use `--json`"),
    ("run, search, summary", "--format", "use `--json`, or `--junit FILE`"),
    ("maelstrom test", "--json", "read store/latest/results.json afterwards"),
    ("verify", "--consistency-models --level --isolation", "use `--consistency LEVEL`"),
    ("verify", "--workload -w", "use `--model MODEL`"),
    ("verify", "--file --history", "name the file without a flag, as in `checker verify FILE`"),
    ("summary", "--store --dir", "name the directory without a flag, as in `checker summary DIR`"),
    ("bundle", "--out --output --dir -o", "use `--to DIR`"),
    ("serve, maelstrom serve", SURPLUS, "use `--store DIR`, or `--port PORT`"),
    ("run, search", SURPLUS, "name one system; separate the values of a flag by commas, and put \
        `--set` before each setting"),
    ("maelstrom test", DASHED_OPERAND, "if it is for the node, put it at the end, after --"),
];

#[cfg(test)]
#[path = "../../../../node/terminal/tests/shared/typos.rs"]
mod typos;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::line::grammar;

    #[test]
    fn typos_lead_to_their_origin() {
        typos::check(grammar(), GUESSES);
    }

    #[test]
    fn tips_name_only_what_could_be_meant() {
        let cases = [
            ("run --duration 10", "`--time-limit TIME`"),
            ("run -time-limit 10", "'-time-limit' found; tip: a similar argument exists: '--time"),
            ("run --determ", "'--deterministic'"),
            ("run --proof p", "tip: '--proof' is a flag of `checker verify`; try"),
            ("run --banana", ""),
            ("try x --json", "is a flag of `checker run`"),
            ("check history.edn", "`checker verify FILE`"),
            ("version", "'--version'"),
            ("maelstrom -w echo", "`checker maelstrom test`, so put the command before it"),
            ("maelstrom test --bin node --verbose", "after --"),
            ("run --rate fast", "'--rate <R>': expected a whole number from 0 to 4294967295;"),
            ("run --nodes 33", "expected a whole number from 1 to 32;"),
            ("run --nodes -1", "expected a whole number from 1 to 32;"),
            ("run --seed x", "expected a whole number from 0;"),
            ("run --seed 99999999999999999999", "expected a smaller number;"),
            ("run --store -1", "write --store=-1"),
        ];
        typos::check_tips(grammar(), GUESSES, &cases);
    }
}
