//! Text at the end of `--help`: examples, formats and exit codes.

pub(super) const CHECKER: &str = "\
Examples:
  checker run                                     test Quorate for 30 seconds
  checker run --nodes 5 --nemesis all --partitions 4 --time-limit 300
  checker run etcd                                or another built-in system
  checker new mydb                                describe your own system
  checker run --replay store/latest               repeat the latest run
  checker verify store/latest/history.jsonl       or a history of another tool
  checker bench --in-flight 256 --reads 0         measure write throughput

";

/// The exit codes. `checker -h` prints them, too.
pub(super) const CODES: &str = "\
Exit codes (each command uses some of them):
  0    valid, or done
  1    invalid: found a violation, which is printed
  2    unknown: not decided within the bounds
  3    vacuous: too few results to prove anything
  4    crashed: a node ended unexpectedly, or the system did not recover
  254  bad arguments
  255  the checker failed";

pub(super) const RUN: &str = "\
Kinds of faults:
  kill         kill nodes, and restart them later
  restart-all  kill all nodes at once, and restart them
  pause        stop nodes, and resume them later
  cpu          give nodes a tenth of the processor time
  memory       kill the largest process of nodes; not for Quorate
  partition    cut links between nodes
  loss, delay, duplicate, reorder, corrupt
               do this to packets of nodes and clients
  reset        reset TCP connections; not for Quorate
  clock        Quorate: change the rate of the monotonic clock, or let it jump
               ahead; needs faketime. Other systems: set the time of day
  power-loss   kill nodes, and undo their writes that were not synced
  disk-full    let writes that need more space fail
  disk-slow    delay each sync
  member       replace the disk of a member, or remove a member and add it
               again; only for Quorate and quorate-etcd
  `checker doctor` lists the features that work on this machine.
  KIND:leader, KIND:one, KIND:minority and KIND:all aim a fault at these nodes;
  a partition takes a shape, as in partition:bridge. all,-KIND leaves a kind
  out. For other systems than Quorate, all leaves out corrupt, which changes
  bytes that TCP would protect.
  A run is valid only if every requested fault happened and had an effect, and
  operations succeeded around it. It lasts longer for that, if necessary.

Results in the store:
  latest/report.html    the report: verdict, operations, leaders, faults
  latest/results.json   the same as JSON
  latest/history.jsonl  operations and results, for `checker verify`
  latest/leaders.jsonl  the nodes that claimed to lead, and when
  latest/test.json      the configuration, for --replay
  latest/nodes/         logs of the nodes; their data if the run is not valid

Repetition:
  The seed determines the operations and the faults, but not the timing of
  threads, sockets and disks: the same seed repeats the test, not the exact
  run. --replay also starts each operation at its recorded time. The expected
  value of a cas depends on the values that clients have seen.
  --shrink removes half of the faults, then fewer, and shortens the load, as
  long as the run stays invalid. It leaves the smallest plan in the store,
  ready for --replay.

Examples:
  checker run
  checker run --nodes 5 --nemesis kill,partition --time-limit 60
  checker run etcd --set reads=serializable
  checker run mariadb --workload append --set isolation=repeatable-read
  checker run mydb.toml --nemesis power-loss
  checker run mydb.toml --seeds 20 --shard 1/4 --junit junit.xml
  checker run --replay store/latest
  checker run --replay store/latest --shrink --tries 5

";

pub(super) const VERIFY: &str = "\
Formats:
  jsonl  one JSON object per line, as `checker run` records it, or an array
         {\"process\":3,\"type\":\"invoke\",\"f\":\"cas\",\"value\":[\"k7\",[\"old\",\"new\"]]}
  edn    one collection of maps, or a sequence of maps
         {:process 3, :type :invoke, :f :cas, :value [1 2]}
  log    the whole log of one test of Jepsen or Maelstrom
         INFO  jepsen.util - 3<TAB>:invoke<TAB>:cas<TAB>[1 2]
  text   Jepsen's history.txt
         3<TAB>:invoke<TAB>:cas<TAB>[1 2]
  csv    a table with a header; as in jsonl and edn, a row may be a whole
         operation with the times of its call and return
         client,op,key,value,call,return
  etcd   the operations.json of etcd's robustness tests, or their directory
  sessions
         one step of a transaction on registers per line, as in Plume and
         PolySI; r or w, with key, value, session and transaction
         w(3,17,0,42)
  Any file may be compressed with gzip. The directory of a test stands for its
  history.edn, history.jsonl, history.json, history.txt or jepsen.log.

Events:
  f is read (or get), write (or put), cas, delete or append. process is a
  number, or nemesis for faults. The recorded order counts, not the times. An
  `ok` repeats the argument of its invocation. A `fail` did not happen; a
  cas that fails with the error [\"mismatch\", CURRENT] or [\"missing\"] is an
  observation. An operation with `info`, or without a completion, is
  indeterminate: it may take effect at any later time, and its process must
  not continue. An invalid line is an error; no line is skipped.

Values:
  Values are equal if their types and parts are equal, as in Clojure: 1, 1.0
  and \"1\" differ, but 1.0 and 1.00 are equal. All digits of a number count.

Examples:
  checker verify store/latest
  checker verify --model kv-append --initial '\"\"' first.txt second.txt
  checker verify --report violation.html history.edn
  checker verify --json --proof proof.json jepsen/store/latest/history.edn
  checker verify --failed-cas constraint jepsen.log.gz

Other objects:
  Sets have add and read, counters too; what reads return shows which it is.
  Queues have enqueue, dequeue and drain, locks acquire and release, accounts
  transfer {from, to, amount} and read, watched ranges change and watch.
  Maelstrom's broadcast and generate are detected, too. For objects that promise
  less than linearizability, such as set-full and total-queue, see --model; it
  accepts the names of elle-cli.

Transactions:
  A transaction is one operation whose value is a list of steps: append to a
  list and read it, or write a register and read it.
    {\"process\":0,\"type\":\"ok\",\"f\":\"txn\",\"value\":[[\"append\",\"x\",1],[\"r\",\"y\",[3]]]}
  Each written value of a key must be unique. All levels are checked at once.
  --consistency decides the exit code; the verdict line names the strongest
  levels that hold.

Exit codes (for several files, the first in this list that applies):
  255  the checker failed, or the proof of a verdict is wrong; please report
       the history
  1    invalid: a history is not linearizable; the violation is printed
  254  bad arguments, or a file that is not a history
  2    unknown: a key is not decided within the bounds; the bound to raise is
       printed
  3    vacuous: no operation returned a result, so nothing is proven
  0    valid: every key of every history is linearizable, or its transactions
       are possible at the requested level";

pub(super) const BENCH: &str = "\
Method:
  All keys get a value first, so every read finds one. The operations of the
  warm-up end before the measurement starts, and the counters are read while
  no operation is in flight.

  With --rate, latency counts from the scheduled time of an operation, so a
  stall of the cluster delays every operation that is due meanwhile. The
  output states the delay of the clients and the number of operations that
  were never sent. Without --rate, latency counts from sending, so a stall
  affects only the operations in flight.

  Clients and nodes share the processors of this machine; the output shows the
  use of each. Compare ratios of two runs in sequence, not absolute numbers.

Examples:
  checker bench --in-flight 256 --reads 0
  checker bench --rate 20000 --reads 90 --duration 60
  checker bench --baseline --reads 0 --sync os
  checker bench --cluster cluster.json --json

Exit codes:
  0    measured; the output includes failed operations
  3    vacuous: no operation succeeded
  254  bad arguments
  255  the checker failed, or a node ended unexpectedly";

pub(super) const REPORT: &str = "\
Examples:
  checker report store/latest

Exit codes:
  0    written, whatever the verdict is
  254  bad arguments, or not the directory of a run of this version
  255  the checker failed";

pub(super) const SUMMARY: &str = "\
Examples:
  checker summary
  checker summary store/latest

Exit codes (the first in this list that applies to a run):
  1    invalid
  4    no verdict, a node ended unexpectedly, or the system did not recover
  2    unknown
  3    vacuous
  0    valid
  254  bad arguments, or no runs in the directory";
