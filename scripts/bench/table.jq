# Turns the results of compare.sh into a Markdown table. $etcd: its version, or "" to leave it out.

include "figures";

map(select(.system != "etcd" or $etcd != "")) as $results
| def runs($system; $load): $results | map(select(.system == $system and .load == $load));
  def rate($system; $load): runs($system; $load) | map(.per_second) | median;

  # The two cells of a build: its rate, and its ratios.
  def cells($system; $load):
      def middle(value): runs($system; $load) | map(value) | median;
      if $load == "memory" then
          runs($system; "many")
          | ["", "\(map(.key_bytes) | median | round | commas) bytes a key; at most \(map(.key_bytes_max) | max | commas)"]
      elif $load == "many" then
          ["\(middle(.per_second) | figure); p99 \(middle(.p99_us) / 1000 | figure) ms",
           "\(middle(.per_second) / rate($system; "put") | figure) of the rate with 10,000 keys"]
      else
          [(middle(.per_second) | figure),
           ([(select($etcd != "") | "\(middle(.per_second) / rate("etcd"; $load) | figure) times etcd"),
             (select($load == "single") | "\(middle(.p50_us / .minimum_us) | figure) times the hardware minimum")]
            | join("; "))]
      end;

  any($results[]; .system == "before") as $has_before
| ["work", (select($etcd != "") | "etcd, a second"), (select($has_before) | "before, a second", "ratio"),
   "Quorate, a second", "ratio"] as $header
| "Three nodes; \(if $etcd == "" then "without etcd" else "etcd \($etcd)" end). "
  + "Medians of \(runs("quorate"; "put") | length) × \($seconds) s; "
  + "with 1,000,000 keys, of \(runs("quorate"; "many") | length) × \($seconds | tonumber * 5) s.",
  "",
  ($header | line),
  "|" + ($header | map("---|") | add),
  ({single: "put, 1 in flight",
    put: "put, 256 in flight",
    get: "get, 256 in flight",
    "1kB": "put of 1 kB, 64 in flight",
    "16kB": "put of 16 kB, 64 in flight",
    many: "put, 256 in flight, 1,000,000 keys",
    memory: "memory, 1,000,000 keys of 16 + 32 bytes"}
   | to_entries[] as {key: $load, value: $work}
   | [$work,
      (select($etcd != "") | if runs("etcd"; $load) == [] then "" else rate("etcd"; $load) | figure end),
      (select($has_before) | cells("before"; $load)[]),
      cells("quorate"; $load)[]]
   | line),
  "",
  "Operations that did not succeed: "
  + ($results | group_by(.system)
     | map("\(.[0].system | sub("^q"; "Q")) \(map(.not_ok) | add | commas)") | join("; ")) + "."
