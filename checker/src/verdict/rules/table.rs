//! The rules of a run, the worst first, each with its remedy. `checker explain` prints them, and the
//! table of `docs/reference/verdicts.md` is generated from them.

use super::Rule;
use crate::exit_code::Verdict;
use crate::plan::VIOLATION_RULE;

/// Defines a constant for each rule, and the list of all.
macro_rules! rules {
    ($(
        $constant:ident, $name:expr, $verdict:ident, $(is_coverage: $is_coverage:literal,)?
        condition: $condition:literal, remedy: $remedy:literal $(, details: $details:literal)?;
    )*) => {
        $(pub(crate) const $constant: Rule = Rule {
            name: $name,
            verdict: Verdict::$verdict,
            condition: $condition,
            remedy: $remedy,
            details: concat!($($details)?),
            is_coverage: false $(|| $is_coverage)?,
        };)*

        pub(crate) const ALL: &[Rule] = &[$($constant),*];
    };
}

rules! {
    UNPROVEN, "unproven", Unproven,
        condition: "the checker cannot write or read its records, or its checks contradict each other",
        remedy: "remove the cause of the printed error; if there is none, report the run as a bug of the checker";

    VIOLATION, VIOLATION_RULE, Invalid,
        condition: "no correct system could have given the replies in the history",
        remedy: "open the report, and follow the operations that contradict each other into the logs of the nodes",
        details: "A client program can cause a violation, too: by reporting `fail` for an operation that may have \
            happened, or by repeating a write. `checker run --replay RUN --shrink` looks for a smaller run with the \
            same cause. If the system guarantees less than the checker assumes, state that in the field `promises` \
            of its description, or accept the cause in `documented`.";
    REPLICAS_DIFFER, "replicas-differ", Invalid,
        condition: "two replicas are at the same position, but their data differs",
        remedy: "compare the data of these nodes, which remains in the directory of the run",
        details: "A wrong `digest` in a description can cause this finding, too. The digest must leave out all \
            that is local to a node.";
    ALARM, "alarm", Invalid,
        condition: "a node's log contains a word of the description's `alarm`",
        remedy: "read the node's log around that line; if the line is harmless, make `alarm` more exact";
    ASSERTION, "assertion", Invalid,
        condition: "a node, a client or a command reported a failed assertion",
        remedy: "open the report, and see which faults came before the assertion failed";
    COMMAND, "command", Invalid,
        condition: "a test command failed",
        remedy: "read its output in nodes/commands.log; a command that runs during faults must allow for their errors",
        details: "Test commands are the files of the description's `commands`. The exit codes 126 and 127 mean that \
            a program could not start; they make the run vacuous instead.";
    EXPECTATION, "expectation", Invalid,
        condition: "an `expect` line of a schedule failed",
        remedy: "look for the cause in the report, at the time of that line; if the system may behave so, relax the line";
    UNAVAILABLE, "unavailable", Invalid,
        condition: "fewer operations succeeded than Maelstrom's `--availability` demands",
        remedy: "let nodes reply without waiting for others, or lower --availability";

    NODE_EXITED, "node-exited", Crashed,
        condition: "a node ended, although no fault killed it",
        remedy: "read the end of the node's log",
        details: "If a supervisor restarts the node after such an exit in production, state that in the field \
            `restart` of the description.";
    NODE_SILENT, "node-silent", Crashed,
        condition: "a node did not serve, or was not ready, for the recovery time without a fault",
        remedy: "look in the node's log for what it waits for",
        details: "If the system needs longer to recover, raise `start_timeout` in its description.\n\n\
            A node counts as serving if it replies to reads. All `clients` of a description must serve, except a \
            node that failed before the first fault and never served; the output names such a node. With \
            `only_leader_serves = true`, and in Quorate, no particular node must serve, and the final readers move \
            on until they find the leader. Of nodes for Maelstrom, those must serve that have served side by side \
            with others.\n\n\
            The checker waits for these nodes before each targeted fault, and at the end of the load. If a random \
            fault soon restarts a stuck node, the checker can miss that the node was stuck. The line `longest \
            outage without a fault` may still show it.\n\n\
            A node can look dead because the messages that it needs wait behind useless ones. In real time, this \
            finding and `writes-stalled` name a link that carried far more data than the load explains: `n2 flooded \
            n1 with 300 MB in 32 s`. The verdict stays crashed. Look for a large message that the sender repeats; \
            `--value-size 0` keeps the entries of a log small.";
    WRITES_STALLED, "writes-stalled", Crashed,
        condition: "an outage lasted for the recovery time while no node was lost, or an element of a set never showed",
        remedy: "look in the logs of the nodes for what they wait for",
        details: "Without a fault, this concerns writes. During a fault, it concerns each operation type on each \
            key. In a set whose writes may show late, an element gets three times the recovery time. If the system \
            needs longer, raise `start_timeout` in its description.";
    NO_FAILOVER, "no-failover", Crashed,
        condition: "an outage lasted for the recovery time while only a minority was down",
        remedy: "look in the logs of the remaining nodes for why none took over",
        details: "The rule applies only if the system claims to survive that fault; see the field `survives` of its \
            description.";
    OUTAGE, "long-outage", Crashed,
        condition: "an outage was longer than the description's `failover` allows",
        remedy: "look for the stall in the logs; if the system needs longer, raise `failover` in its description",
        details: "While the system claims to survive the active faults, an outage of an operation type, on any key, \
            may last 3 s plus 1.5 times `failover`. A valid run can still report a longer outage, for these reasons:\n\n\
            - Another set of nodes was lost during the outage. The measurement then starts again, because the system \
            may need another failover.\n\
            - The attempts do not prove its whole length: it counts only until the last attempt that was not served.\n\
            - A fault had just been healed. Its nodes get additional time to recover, as long as the limit.\n\
            - No fault was active, but a node had exited, or the last fault was not a single one that the system \
            claims to survive. Then the recovery time applies.\n\
            - Random faults overlapped. The run then repeats each alone, and only those repetitions count.";
    CONGESTION_COLLAPSE, "congestion-collapse", Crashed,
        condition: "no write succeeded for the recovery time during `bandwidth`, although the links sufficed",
        remedy: "look for a message that overflows the queue each time that it is repeated",
        details: "The links suffice if they had time for all data of the run.";
    WATCH_STALE, "watch-stale", Crashed,
        condition: "a node accepted watches that require a leader, but sent no new event",
        remedy: "let a node without a leader refuse or end such watches",
        details: "The limit is twice the allowed gap between writes.";
    FINAL_READ_FAILED, "final-read-failed", Crashed,
        condition: "a final read kept failing",
        remedy: "look in the node's log for why it does not serve after the faults and the final restart";
    FINAL_WRITE_FAILED, "final-write-failed", Crashed,
        condition: "a final write kept failing",
        remedy: "look in the logs of the nodes for why they refuse writes after the faults",
        details: "If several nodes accepted writes before the first fault, and none refused any, each of them must \
            accept the final writes itself. The first random fault waits up to 2 s for that evidence; a written \
            schedule does not wait.";
    REPLICA_BEHIND, "replica-behind", Crashed,
        condition: "after the healing, a replica did not catch up, vote or finish its change of membership",
        remedy: "look in that node's log for what it waits for";
    PROTOCOL_ERROR, "protocol-error", Crashed,
        condition: "a node broke Maelstrom's protocol, or did not start in `maelstrom test`",
        remedy: "let the node reply to `init`, and print only messages on standard output, one JSON object in each \
            line; logs belong on standard error";

    UNDECIDED, "undecided", Unknown,
        condition: "the check of the history reached its limit on time or memory, or the final reads of a bank disagree",
        remedy: "check the history again with `checker verify` and higher limits, or lower --concurrency";
    BUDGET_EXCEEDED, "budget-exceeded", Unknown,
        condition: "a node exceeded a budget, or a running cluster is nearly full",
        remedy: "look for a leak or a loop in the node; if it really needs more, raise the limit that the cause names";
    COMMAND_TIMEOUT, "command-timeout", Unknown,
        condition: "a test command did not end within `command_timeout` without a fault",
        remedy: "read nodes/commands.log; if the command needs longer, raise `command_timeout`";

    INCOMPLETE, "incomplete", Vacuous,
        condition: "the nodes or a command did not start, or the faults or the final checks ended early",
        remedy: "remove the cause of the printed error, and run again",
        details: "If the nodes do not start, the exit code is 255, or 254 for a missing program or a wrong \
            description; read their logs, and test the description with `checker try`.\n\n\
            If the checker cannot inject or heal a fault, it ends the load and still checks the \
            history. Such a run can show a violation, but cannot be valid. The faults also stop if an operation \
            type does not succeed for the recovery time without a fault. The replay of a finding is incomplete if \
            it has tested the files of another checkout than the one that you are in; name the system before --replay.";
    CLIENT_FAILED, "client-failed", Vacuous,
        condition: "the client recorded wrong results, lacks a final operation, or caused the failures",
        remedy: "correct the mistakes of the client that the output lists",
        details: "A client must implement all operations of its workload, such as `drain` for a queue. It seems to \
            lack a final operation if that fails, and no operation of its type has ever succeeded.";
    NEVER_SERVED, "never-served", Vacuous,
        condition: "no write succeeded for the recovery time after the start",
        remedy: "read the error, and check that the client and the system support the operation; `checker try` tests each";
    DESCRIPTION_WRONG, "description-wrong", Vacuous,
        condition: "several nodes claimed to lead before any fault, or nodes keep data outside their directories",
        remedy: "correct the description as the cause says, and test it with `checker try`",
        details: "The test in the field `leader` must succeed only on the leader, and the nodes must form one \
            cluster. Each node must keep its data in its working directory; otherwise clients read values of \
            earlier runs, and data survives a reset of the disks.";
    ASSERTION_UNREADABLE, "assertion-unreadable", Vacuous,
        condition: "a line of assertions could not be read, and may hide a failure",
        remedy: "write well-formed lines to the given file, and flush each; for long lines, raise the budget `line`",
        details: "The line may be malformed, too long, cut off, buffered, or in another file.";
    COMMAND_MISSPELT, "command-misspelt", Vacuous,
        condition: "a program in `commands` has nearly the name of a test command, and never runs",
        remedy: "give it the exact prefix, or helper_ if it is not a check";
    LINE_UNTESTED, "line-untested", Vacuous,
        condition: "a line of a schedule that expects or waits could not be decided",
        remedy: "state a longer time, raise --concurrency, or lower `timeout` in a description",
        details: "Too few operations were tried during an `expect` line, because all clients were waiting; or a wait \
            for writes reached its limit; or the load ended before the line.";
    OUTAGE_WITHOUT_FAILOVER, "long-outage", Vacuous,
        condition: "an outage was too long for a system that does not state its `failover`",
        remedy: "look for the stall in the logs of the nodes",
        details: "If the system may take that long, state `failover` in its description; if it need not survive the \
            fault, change `survives`.";
    OUTAGE_UNPROVEN, "aim-untested", Vacuous,
        condition: "an operation type or a key had no success for too long, but clients tried too seldom to blame the system",
        remedy: "set `client_reconnects` or lower `timeout` in a description, lower --keys, or raise `failover`";

    // The minimum coverage.
    NODE_STAYED_DOWN, "incomplete", Vacuous, is_coverage: true,
        condition: "a node refused to start after a failure of its disk, so its data was not checked",
        remedy: "to test the other faults, leave that kind out of --nemesis";
    FEW_SUCCESSES, "few-successes", Vacuous, is_coverage: true,
        condition: "fewer than five operations of some type succeeded",
        remedy: "read the errors in the history; if there are none, run for longer, or raise --rate",
        details: "The rule also applies if the history has too little for its data model, if no load command \
            (`driver`) succeeded, or, without a client, no test command at all. For those, read nodes/commands.log; \
            if the commands need longer, raise `command_timeout`.";
    NO_OVERLAP, "no-overlap", Vacuous, is_coverage: true,
        condition: "several clients ran, but fewer than five operations overlapped another",
        remedy: "raise --rate or --concurrency";
    UNWRITTEN_KEY, "unwritten-key", Vacuous, is_coverage: true,
        condition: "a key has no successful write, so it could not show a lost one",
        remedy: "lower --keys, raise --rate, or run for longer";
    FAULT_MISSING, "fault-missing", Vacuous, is_coverage: true,
        condition: "a requested fault had no effect, or all faults that targeted the leader missed it",
        remedy: "run for longer, or leave that kind out of --nemesis",
        details: "A run repeats such a fault up to three times. A disk fault can have no effect, because some \
            systems never sync, or rarely need more space. The run can be valid without such a kind, unless \
            --nemesis names it. A power loss has nothing to undo if no node writes to its data directory. In a \
            schedule, each line must have an effect: the kill of a node that is down has none. If faults miss the \
            leader, check the field `leader`; on a slow machine, the cluster may have had no leader at those times.";
    KIND_UNTESTED, "kind-untested", Vacuous, is_coverage: true,
        condition: "too few operations of some type succeeded before, during or after a kind of fault",
        remedy: "read the errors in the history; if there are none, raise --rate",
        details: "Each operation type must succeed just before and after a fault of that kind, and five times while \
            such faults leave a majority. If the system recovers slowly, raise `failover` in its description. \
            Without a client, a test command must succeed after the first fault.";
    AIM_UNTESTED, "aim-untested", Vacuous, is_coverage: true,
        condition: "no fault has shown that each operation type succeeds during a fault that the system claims to survive",
        remedy: "run for longer; if the system recovers slowly, raise `failover` in its description",
        details: "Operations must succeed until the end of a fault, for each kind and target (\"aim\") that the system \
            claims to survive. The checker adds these faults if a run lacks them:\n\n\
            - `kill`, `pause` and `partition` of the leader, if the test has these kinds. If the checker cannot \
            find the leader, the first of these kinds hits each node in turn. With five nodes or more, `kill` also \
            hits a whole minority.\n\
            - A fault for each further target that occurred in the run, and each link fault that --nemesis names.\n\n\
            Each added fault lasts at least 3 s. It ends soon after the service returns, or when an outage has \
            lasted for the recovery time. To find a stall that starts later, write a longer fault into a schedule. \
            The checker adds no faults to a written schedule, and prolongs none.";
    FINAL_CHECK_MISSING, "final-check-missing", Vacuous, is_coverage: true,
        condition: "the final reads, the final writes or the comparison of replicas did not take place",
        remedy: "look in the output for what ended the run or stopped the node",
        details: "For the comparison, `digest` must succeed on each replica, and print positions that the replicas \
            share. A run on one node or on a running cluster compares nothing. If the test has `eventually_` or \
            `finally_` commands, one must run to its end. After a killed command, only `eventually_` commands run.";
    ENDING_MISSING, "ending-missing", Vacuous, is_coverage: true,
        condition: "an `eventually_` or `finally_` command ran to its end in no seed",
        remedy: "run more seeds. After a killed command, only eventually_ commands run",
        details: "A single run adds a seed for each further one. A search counts only seeds with a fault.";
    COMMAND_MISSING, "command-missing", Vacuous, is_coverage: true,
        condition: "another test command ran to its end in no seed",
        remedy: "run more seeds, and let it end within `command_timeout`; if it is not a check, give it the prefix helper_";
    NOTHING_REACHED, "nothing-reached", Vacuous, is_coverage: true,
        condition: "some assertions must be reached, but none was",
        remedy: "check that the system serves, or run for longer";
    ALARM_UNTESTED, "alarm-untested", Vacuous, is_coverage: true,
        condition: "the description has an `alarm`, but no node has printed anything",
        remedy: "let the nodes log to standard output or standard error, or remove `alarm`";
    WORKLOAD_MISSING, "workload-missing", Vacuous, is_coverage: true,
        condition: "a workload of a search ran in no valid seed",
        remedy: "search for longer, or select one with --workload";
}
