# Turns the results of grpc.sh into a Markdown table. $etcd: its version.

include "figures";

. as $results
| def runs($system; $load): $results | map(select(.system == $system and .load == $load));
  def both(value): [("etcd", "quorate") as $system | $system | value];
  def row($work; $load; value):
      both(runs(.; $load) | map(value) | median) | [$work, (.[] | figure), (.[1] / .[0] | figure)] | line;
  def memory($load): runs("quorate"; $load)[0] | "\(.with_mb) MB, and one without them \(.without_mb) MB";

  "Three nodes; etcd \($etcd). Medians of \(runs("quorate"; "put") | length) × \($seconds) s.",
  "",
  (["work", "etcd", "quorate-etcd", "ratio"] | line),
  "|---|---|---|---|",
  row("puts a second, 256 in flight"; "put"; .per_second),
  row("processor time of the servers for a put, µs"; "put"; .processor_us),
  row("gets a second, 256 in flight"; "get"; .per_second),
  row("processor time of the servers for a get, µs"; "get"; .processor_us),
  row("a list of 100,000 keys in pages of 500, ms"; "list"; .time_us / 1000),
  row("restart of a follower with 1,000,000 keys, s"; "restart-one"; .time_us / 1e6),
  row("restart of all members with 1,000,000 keys, s"; "restart-all"; .time_us / 1e6),
  row("p99 from a put to its event at 1,000 watchers, ms"; "watch"; .p99_us / 1000),
  (["failed writes in \(runs("quorate"; "kill") | length) kills of the leader"]
   + both(runs(.; "kill") | "\(map(.not_ok) | add | commas) of \(map(.ok + .not_ok) | add | commas)") + [""] | line),
  (["longest write that succeeded then, s"] + both(runs(.; "kill") | map(.max_us) | max / 1e6 | figure) + [""] | line),
  "",
  "After 1.6 GB of puts, a node with 100,000 watches has \(memory("watches")).",
  "A node with watchers that never read has \(memory("stuck")).",
  (runs("quorate"; "delete")[0]
   | "Deleting \(.deleted | commas) keys with one request took \(.time_us / 1e6 | figure) s. Elections: \(.elections)."),
  "Other operations that did not succeed: \($results | map(select(.load != "kill") | .not_ok // 0) | add)."
