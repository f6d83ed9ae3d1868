//! The last part of `--help`: examples, pointers to the manual, and exit codes.

/// The exit codes of `quorate-node`, which `-h` prints, too.
pub(super) const NODE_CODES: &str = "\
Exit codes:
  0    stopped by SIGTERM or SIGINT, or the files were created
  1    stopped by a failure: disk, damaged log, address in use, not formatted
  254  bad arguments or a bad cluster file";

pub(super) const NODE: &str = "\
Examples:
  quorate-node init --nodes 3 --dir c
  quorate-node format --id 1 --cluster c/cluster.json --data c/node-1
  quorate-node --id 1 --cluster c/cluster.json --data c/node-1

Manual, in Quorate's repository:
  docs/tasks/operating.md          create, check and restart a cluster
  docs/tasks/deploy.md             several machines
  docs/reference/configuration.md  every field of the cluster file

";

pub(super) const FORMAT: &str = "\
Examples:
  quorate-node format --id 1 --cluster c/cluster.json --data c/node-1

Exit codes:
  0    the directory is ready
  1    refused, without changes: the directory is in use, or the cluster is not
       new
  254  bad arguments or a bad cluster file";

pub(super) const SALVAGE: &str = "\
Examples:
  quorate-node salvage --data copy-of-n2 --data copy-of-n5 --to orders.backup

Exit codes:
  0    the backup was written
  1    nothing was written: a directory is damaged or in use, or the name that
       you typed is not the cluster's
  254  bad arguments";

pub(super) const CLIENT_SECRET: &str = "\
Examples:
  quorate-node client-secret --cluster c/cluster.json

Exit codes:
  0    client.secret is ready
  254  bad arguments, a bad cluster file, or the file could not be created";

pub(super) const SECRET: &str = "\
Examples:
  quorate-node secret add --cluster c/cluster.json
  quorate-node secret switch --cluster c/cluster.json
  quorate-node secret drop --cluster c/cluster.json

After each step, copy cluster.secret to all nodes, and send them SIGHUP. After
`switch`, also give clients the new client.secret. Run `drop` when `kv status`
shows no user of the old secret.
See \"Change the secrets\" in docs/tasks/operating.md.

Exit codes:
  0    the files were changed
  254  bad arguments, a step out of order, or a file could not be written";

pub(super) const INIT: &str = "\
Examples:
  quorate-node init --nodes 3 --dir c
  quorate-node init --nodes 6 --groups 4 --base-port 7001 --name orders --dir c

Exit codes:
  0    the files were created
  254  bad arguments, or a file could not be created";

/// The exit codes of `kv`, which `-h` prints, too.
pub(super) const KV_CODES: &str = "\
Exit codes:
  0    ok
  1    failed: the key is missing, cas found another value, or the write could
       not be sent because no leader replied
  2    outcome unknown: timed out. A write may still take effect
  254  bad arguments, a bad cluster file, or a value that could not be printed";

pub(super) const MEMBER_LIST_CODES: &str = "\
Exit codes:
  0    the members were listed, even if some do not reply or there is no leader;
       `kv health` checks that the cluster serves
  2    no node replied within --timeout-ms; with --wait, no leader replied
  254  bad arguments or a bad cluster file";

pub(super) const MEMBER_CODES: &str = "\
Exit codes:
  0    the change is in force
  1    refused: nothing has changed
  2    outcome unknown, because no leader replied in time; or a part of the command
       has taken effect. See `kv member list`; the command can be repeated
  254  bad arguments or a bad cluster file

The command waits until the nodes have caught up, and prints what it waits for.
It fails if a node does not reply: `add` and `replace` after --start-timeout-s,
`promote` after --timeout-ms. You can interrupt and repeat it.
See docs/tasks/members.md.";

pub(super) const KV: &str = "\
Examples:
  kv put greeting hello
  kv get greeting
  kv cas greeting hello goodbye
  kv cas --absent lock mine
  kv --cluster /etc/quorate/cluster.json --json status
  kv put -- \"$key\" \"$value\"   -- lets keys and values look like flags
  kv put logo --file logo.png
  kv backup orders.backup

kv finds the leader, and retries until it gets a reply or --timeout-ms expires.
These retries take effect once. But if the outcome is unknown, running the command
again can apply a write twice. Results go to standard output, and errors to
standard error.

Without a command, kv runs each line of standard input, and stops at the first
error. A missing key and a cas that does not swap are not errors there.

Manual, in Quorate's repository:
  docs/tasks/store.md      outcomes, JSON output, piped commands
  docs/tasks/operating.md  health, restarts, leaders
  docs/tasks/members.md    replace, add and remove nodes
  docs/tasks/backup.md     back up and restore

";

pub(super) const CAS: &str = "\
Examples:
  kv cas k old new            set k to new if its value is old
  kv cas --absent k new       set k to new if it does not exist

Exit codes:
  0    swapped: the value is NEW
  1    not swapped: prints the current value, or that no leader replied
  2    outcome unknown: timed out. The swap may still take effect
  254  bad arguments or a bad cluster file";

pub(super) const OPERATION: &str = "\
Exit codes:
  0    done
  1    refused or not completed; prints the reason
  254  bad arguments or a bad cluster file";

pub(super) const RESTORE: &str = "\
Exit codes:
  0    all keys were restored; with --unlock, the cluster is not locked
  1    refused: nothing was written
  2    stopped: the cluster may refuse clients until you run this again
  254  bad arguments or a bad cluster file";

pub(super) const STATUS: &str = "\
Columns:
  leading  \"1 of 4\": the node belongs to 4 groups, and leads 1 with a majority
  dropped  received datagrams that were discarded, by reason; \"unverified\" is
           normal: the first packet of every new client
  lag      the node that is furthest behind in applying the log, among the nodes
           that replied, and how many entries it lacks

docs/reference/configuration.md lists the fields of --json.

Exit codes:
  0    every requested node has replied; `kv health` checks that the
       cluster serves
  2    a node has not replied within --timeout-ms (at most one second if the
       status of all nodes is requested)
  254  bad arguments, a bad cluster file, or no such node";

pub(super) const HEALTH: &str = "\
Reads one key in each group. The leader replies only after a majority has
confirmed it, so a cluster with a minority down is healthy; `kv status` shows
which nodes are down. Nothing is written.

Exit codes:
  0    every group serves
  1    a group has not served the read within --timeout-ms, or its leader has
       decided no waiting write for 3 s, or a voter has no room to keep up
  254  bad arguments or a bad cluster file";

pub(super) const UPGRADE: &str = "\
Level 2 adds what quorate-etcd needs: revisions, transactions, watches and leases.
The keys stay, and the cluster continues to serve. It must have one group, and all
members, learners too, must reply.

There is no way back to level 1. Run
`kv backup` first. To repeat the command does no harm.

Exit codes:
  0    the cluster is at level 2
  1    refused: nothing has changed; names each member that prevents it
  2    outcome unknown, because the leader did not reply in time; repeat the command
  254  bad arguments or a bad cluster file";
