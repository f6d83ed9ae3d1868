# Turns the results of compare.sh into a Markdown table. $etcd: its version, or "" to leave it out.

include "figures";

map(select(.system != "etcd" or $etcd != "")) as $results
| def runs($system; $load): $results | map(select(.system == $system and .load == $load));
  def rate($system; $load): runs($system; $load) | map(.per_second) | median;

  def middle($system; $load; value): runs($system; $load) | map(value) | median;
  def cell($system; $load):
      (rate($system; $load) | figure)
      + if $etcd == "" or $system == "etcd" then ""
        else " (\(rate($system; $load) / rate("etcd"; $load) | figure) ×)" end;

  [(select($etcd != "") | ["etcd", "etcd"], ["front", "quorate-etcd"]), ["quorate", "Rust client"],
   (select(any($results[]; .system == "before")) | ["before", "Rust client, before"])] as $columns
| "Three nodes; \(if $etcd == "" then "without etcd" else "etcd \($etcd)" end). "
  + "Medians of \(runs("quorate"; "put") | length) × \($seconds) s; "
  + "with 1,000,000 keys, of \(runs("quorate"; "many") | length) × \($seconds | tonumber * 5) s.",
  "",
  (["operations per second", $columns[][1]] | line),
  "|---|" + ($columns | map("---|") | add),
  ({single: "put, 1 in flight",
    put: "put, 256 in flight",
    get: "get, 256 in flight",
    "1kB": "put of 1 kB, 64 in flight",
    "16kB": "put of 16 kB, 64 in flight"}
   | to_entries[] as {key: $load, value: $work}
   | [$work, cell($columns[][0]; $load)]
   | line),
  "",
  ($columns[] | select(runs(.[0]; "many") != []) as [$system, $name]
   | "\($name): a single put takes \(middle($system; "single"; .p50_us) / 1000 | figure) ms, "
     + "\(middle($system; "single"; .p50_us / .minimum_us) | figure) times the hardware minimum. "
     + "With 1,000,000 keys: \(rate($system; "many") | figure) puts per second, "
     + "p99 \(middle($system; "many"; .p99_us) / 1000 | figure) ms, "
     + "\(middle($system; "many"; .key_bytes) | round) bytes of memory per key, "
     + "at most \(runs($system; "many") | map(.key_bytes_max) | max)."),
  "Operations that did not succeed: "
  + ($results | group_by(.system)
     | map("\(.[0].system | sub("^q"; "Q")) \(map(.not_ok) | add | commas)") | join("; ")) + "."
