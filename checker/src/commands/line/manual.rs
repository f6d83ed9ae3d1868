//! Text at the end of `--help`: examples, the page of the manual, and exit codes.

pub(super) const CHECKER: &str = "\
Examples:
  checker run                       test Quorate for 30 seconds
  checker run etcd                  test another built-in system
  checker search etcd               hunt for its bugs for five minutes
  checker new mydb                  describe your own system
  checker verify history.edn        check a history that another tool recorded
  checker maelstrom test -w echo --bin ./node     test a node for Maelstrom
  checker explain store/latest      explain the verdict of the last run
  checker bench --reads 0           measure write throughput

The manual is in docs/ of the repository. Start with its guide, docs/README.md;
docs/reference/glossary.md defines the terms.

";

/// The exit codes. `checker -h` prints them, too.
pub(super) const CODES: &str = "\
Exit codes (each command uses some of them):
  0    valid, or done
  1    invalid: found a violation, which is printed
  2    unknown: the check, a node or a test command reached a limit
  3    vacuous: too few results to prove anything
  4    crashed: a node ended unexpectedly, or the system did not recover
  254  bad arguments or files, or something is missing; the message has the remedy
  255  the checker or the machine failed, or the nodes did not start for an unknown reason";

pub(super) const RUN_SHORT: &str = "--help shows all options, with examples and exit codes.";

pub(super) const RUN: &str = "\
Examples:
  checker run
  checker run --nodes 5 --nemesis kill:leader,partition --time-limit 60
  checker run --schedule scripts/schedules/leader-crashes.txt
  checker run etcd --set reads=serializable
  checker run --cluster cluster.json
  checker run etcd --endpoints db1:2379,db2:2379,db3:2379 --faults faults.toml
  checker run mydb.toml --seeds 20 --shard 1/4 --junit junit.xml
  checker run --replay store/latest --shrink

After a run, open store/latest/report.html. `checker doctor` lists the faults
that work on this machine.

Manual:
  docs/tasks/runs.md           the output
  docs/reference/results.md    the files of a run, and their JSON
  docs/tasks/chaos.md          schedules of faults
  docs/tasks/replay.md         replay, shrinking, the timeline
  docs/tasks/systems.md        built-in systems
  docs/tasks/own-system.md     how to test your own system
  docs/tasks/ci.md             many seeds in a CI system
  docs/reference/faults.md     kinds of faults
  docs/reference/workloads.md  the operations of each workload
  docs/reference/verdicts.md   the rules for each verdict, with their remedies

";

pub(super) const SEARCH: &str = "\
Examples:
  checker search
  checker search etcd --for 20m
  checker search mydb.toml --for 10m --shard 1/4 --junit junit.xml
  checker search maelstrom --set program=./node --workload lin-kv

Manual:
  docs/tasks/search.md        the output, and its findings
  docs/reference/searches.md  what a search covers
  docs/reference/storms.md    the faults of a search

";

pub(super) const MAELSTROM: &str = "\
Examples:
  checker maelstrom test -w echo --bin ./node --node-count 1 --time-limit 10
  checker maelstrom test -w broadcast --bin ./node --nemesis partition --deterministic
  checker maelstrom serve

Manual:
  docs/tasks/maelstrom.md  the challenges, and the differences from Maelstrom

";

pub(super) const VERIFY: &str = "\
Examples:
  checker verify store/latest
  checker verify --report violation.html history.edn
  checker verify --consistency snapshot-isolation transactions.jsonl
  checker verify --clock-skew 50ms calls.csv

A history in JSON has two lines for each operation, such as:
  {\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":[\"door\",\"open\"]}
  {\"process\":0,\"type\":\"ok\",\"f\":\"write\",\"value\":[\"door\",\"open\"]}

Manual:
  docs/tasks/verify.md               examples, reports, limits
  docs/reference/results.md          the keys of --json
  docs/reference/events.md           events and timestamps
  docs/reference/history-formats.md  formats
  docs/reference/data-models.md      the values of --model
  docs/tasks/own-model.md            your own model, in any language
  docs/reference/isolation.md        isolation levels and anomalies

Exit codes (for several files, the first in this list that applies):
  255  the checker failed, or the proof of a verdict is wrong; please report
       the history
  1    invalid: a history has a violation, which is printed
  254  bad arguments, or a file that is not a history
  2    unknown: a check reached a limit, or no model checks a result; the remedy
       is printed
  3    vacuous: too few results to prove anything
  0    valid: every history satisfies its model or isolation level";

pub(super) const BENCH: &str = "\
Method:
  Every key is written before the warm-up, so every read finds a value. The
  measurement includes no operation of the warm-up.

  With --rate, latency counts from the time at which an operation was due, so
  a stall of the cluster delays every operation that is due meanwhile. The
  output also shows how late the clients were, and how many operations they
  never sent. Without --rate, latency counts from sending.

  Clients and nodes share this machine's processors. Compare two consecutive
  measurements with each other, not with figures from another machine.

Examples:
  checker bench --in-flight 256 --reads 0
  checker bench --rate 20000 --reads 90 --duration 60
  checker bench --cluster cluster.json --json

Manual:
  docs/internals/performance.md  measured figures, and their commands

Exit codes:
  0    measured; the output includes failed operations
  3    vacuous: no operation succeeded
  254  bad arguments
  255  the checker failed, or a node ended unexpectedly";

pub(super) const REPORT: &str = "\
Examples:
  checker report store/latest

Manual:
  docs/reference/results.md  the files of a run

Exit codes:
  0    written, whatever the verdict is
  254  bad arguments, or not the directory of a run of this version
  255  the checker failed";

pub(super) const SUMMARY: &str = "\
Examples:
  checker summary
  checker summary store/latest
  checker summary shards

Manual:
  docs/tasks/many-machines.md  merge shards
  docs/reference/results.md    the columns, and the keys of --json

Exit codes (the first in this list that applies to a run):
  255  the checker failed
  1    invalid
  4    no verdict, a node ended unexpectedly, or the system did not recover
  254  a result cannot be read; also for bad arguments, or no runs in the directory
  2    unknown
  3    vacuous
  0    valid";
