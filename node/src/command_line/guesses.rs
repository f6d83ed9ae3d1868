//! The words that users of etcdctl, redis-cli and other servers try, each with its tip.

use quorate_terminal::usage::{DASHED_OPERAND, Guess, SURPLUS};

#[rustfmt::skip]
pub(crate) const OF_KV: &[Guess] = &[
    ("", "set write add insert update store create", "use `kv put KEY VALUE`"),
    ("", "read fetch show cat exists", "use `kv get KEY`"),
    ("", "rm remove unset erase", "use `kv delete KEY`"),
    ("", "setnx swap compare-and-swap compare-and-set", "use `kv cas`"),
    ("", "list ls keys scan range", "listing keys needs etcd's API: run quorate-etcd, and use \
        etcdctl; for the nodes, use `kv member list`"),
    ("", "watch txn lease lock elect compact compaction auth user role", NEEDS_ETCD),
    ("", "snapshot save dump export", "use `kv backup FILE`, or `kv restore FILE`"),
    ("", "import load", "use `kv restore FILE`"),
    ("", "endpoint info ping", "use `kv status`, or `kv health`"),
    ("", "nodes", "use `kv member list`"),
    ("", "move-leader", "use `kv leader move NODE`"),
    ("", "init start serve", "the program quorate-node creates and runs the nodes"),
    ("member", "ls", "use `kv member list`"),
    ("member", "rm delete del", "use `kv member remove NODE`"),
    ("member", "update", "use `kv member replace NODE --address HOST:PORT`"),
    ("leader", "transfer set", "use `kv leader move NODE`"),
    ("get, delete", "--prefix --from-key --rev --keys-only --limit", NEEDS_ETCD),
    ("put", "--lease --ttl", NEEDS_ETCD),
    ("status", "--id --node", "name the node without a flag, as in `kv status n2`"),
    ("*", "--endpoints --endpoint --host --port --server --url --config -c",
        "the cluster file has the addresses; name it with `--cluster FILE`"),
    ("*", "--write-out --output --format -w -o", "use `--json`"),
    ("*", "--command-timeout --dial-timeout", "use `--timeout-ms N`"),
    ("put, cas", SURPLUS, "put quotes around a key or value with spaces, as in 'hello world'"),
    ("get, delete, route", SURPLUS, "give one key, and put quotes around a key with spaces"),
    ("get, put, cas, delete, route", DASHED_OPERAND,
        "if it is a key that starts with a dash, put -- before it, after all flags"),
];

const NEEDS_ETCD: &str = "that needs etcd's API: run quorate-etcd, and use etcdctl";

#[rustfmt::skip]
pub(crate) const OF_NODE: &[Guess] = &[
    ("", "run start serve server",
        "a node needs no command: `quorate-node --id ID --cluster FILE --data DIR`"),
    ("", "new create setup bootstrap", "use `quorate-node init`"),
    ("", "join", "use `quorate-node format --join`"),
    ("", "get put status health member backup restore", "that is a command of the program kv"),
    (", format, salvage", "--data-dir --dir --datadir", "use `--data DIR`"),
    (", format", "--config --config-file --peers --initial-cluster -c", "use `--cluster FILE`"),
    (", format", "--node --node-id --name", "use `--id ID`"),
    ("", "--port --host --bind --address",
        "the cluster file has the address; to listen at another, use `--listen ADDRESS`"),
    ("", "--log-level --verbose --debug", "use `--log LEVEL`"),
    ("init", "--data --data-dir --out --output", "use `--dir DIR`"),
    ("init", "--port", "use `--base-port PORT`"),
    ("init", "--replicas", "use `--nodes N`, or `--replication R` for the nodes of each group"),
    ("init", SURPLUS, "use flags, as in `quorate-node init --nodes 3 --dir DIR`"),
];

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::command_line::kv::KvLine;
    use crate::command_line::{NodeLine, typos};

    #[test]
    fn typos_lead_to_their_origin() {
        typos::check(KvLine::command(), OF_KV);
        typos::check(NodeLine::command(), OF_NODE);
    }

    #[test]
    fn tips_name_only_what_could_be_meant() {
        let of_kv = [
            ("set a b", "tip: use `kv put KEY VALUE`; try"),
            ("--cluster set list", "etcd's API"),
            ("del a", "'delete'"),
            ("drain 2", "use `kv leader drain`"),
            ("put a hello world", "quotes"),
            ("get a --prefix", "etcd's API"),
            ("get -5", "put -- before it"),
            ("get a -5", ""),
            ("status --banana", ""),
            ("get a --wait", "is a flag of `kv member list`"),
            ("get a --json=yes", "write '--json' alone"),
            ("leader move 1 --group -1", "expected a whole number from 0 to 4294967295"),
        ];
        typos::check_tips(KvLine::command(), OF_KV, &of_kv);
        let of_node = [
            ("start", "needs no command"),
            ("--id 1 banana", "unexpected argument 'banana'"),
            ("--id one", "expected a whole number from 1 to 65534"),
            ("--sync allways", "a similar value exists: 'always'"),
            ("-pSecret", "unexpected argument '-p' found; try"),
        ];
        typos::check_tips(NodeLine::command(), OF_NODE, &of_node);
    }
}
