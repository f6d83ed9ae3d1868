//! The commands of scenarios, for the help, the explorer and the remedies of errors.

/// The lines of a scenario.
pub(crate) const LINES: &str = "\
A line that starts with # is a comment, which the explorer shows as a caption. The expected trace of a \
command is indented below it. `;` separates commands. `given` \
at the start of a line hides its trace, and `repeat 5:` executes the line five times.";

/// Each form of a command, with its meaning. The first word is its verb.
pub(crate) const COMMANDS: [(&str, &str); 47] = [
    ("cluster 3 [OPTION=VALUE]...", "the first command: creates the nodes n1 to n3"),
    (
        "play 6",
        "lets 6 steps of time pass: in each, the messages in transit arrive; every second one is a tick",
    ),
    (
        "wait 5",
        "lets 5 ticks pass: in each, all timers fire, and all messages and their replies arrive",
    ),
    ("wait 5 slowly", "the same, but the messages that these cause arrive a tick later"),
    ("until n2 leads [within 16]", "waits until n2 leads; fails if that takes more ticks"),
    ("until agreed", "waits until one node leads, and all running members have the same state"),
    ("tick n1|all", "fires the heartbeat timer; heartbeats and their replies arrive at once"),
    ("tick n1 slowly", "the same, but the replies stay in transit"),
    ("retransmit n1|all", "fires the retransmission timer, if it runs"),
    (
        "elect n2",
        "n2 takes a new ballot at once, as if its peers had replied that they see no leader",
    ),
    ("cut n1 n2", "cuts a link; its messages are lost"),
    ("cut n1->n2", "cuts one direction of a link"),
    ("isolate n1", "cuts all links of n1"),
    ("heal [n1 n2]", "restores all links, or one"),
    ("crash n1 [keep 1]", "stops n1, which loses all unsynced records, or all but 1"),
    ("restart n1", "starts n1 from its disk"),
    ("pause n1", "n1 keeps its memory, but its timers, messages and requests wait"),
    ("resume n1", "ends the pause"),
    ("open c1 n1", "the client c1 opens the session that its writes need, at n1"),
    ("put c1 n1 KEY VALUE", "c1 sends a write to n1"),
    ("get c1 n1 KEY", "c1 sends a read to n1"),
    ("cas c1 n1 KEY OLD NEW", "compares and swaps; OLD is - for a missing key"),
    ("delete c1 n1 KEY", "deletes the key"),
    ("retry c1 n2", "c1 repeats its latest write at n2"),
    ("change n1 1,2,4 [learn 5]", "requests from n1 that these nodes vote, and that n5 learns"),
    ("lead n1 n2", "n1 hands over to n2, which no preferred node replaces"),
    ("drain n1", "n1 hands over, and leads only if no other node can"),
    ("settle [until promise]", "delivers until no message, or a promise, is in transit"),
    ("deliver", "delivers the messages in transit, but not those that they cause"),
    ("deliver n1->n2 [accept [2]]", "delivers only these, or the second accept; * is any node"),
    ("drop n1->n2 [accept [2]]", "loses these messages"),
    ("duplicate n1->n2 [accept [2]]", "repeats them"),
    ("hold n1->n2 [accept [2]]", "holds them back"),
    ("release", "lets all held messages go"),
    ("raise 9 n1->n2 prepare", "damages a prepare in transit: its ballot gets round 9"),
    ("damage n1->n2 snapshot-piece", "changes the bytes of a piece in transit"),
    ("damage n1->n2 accept-sync", "moves the adopted ballot of an offer in transit to roster 0"),
    ("disk n1 slow|fast", "whether the writes of n1 wait for `sync`"),
    ("sync n1 [2]", "makes all its writes durable, or the first 2"),
    ("saves n1 slow|fast", "whether its snapshots do not become durable"),
    ("wipe n1", "empties the disk of a crashed node"),
    ("replace n1", "starts a crashed node as another member, on an empty disk"),
    ("retire n1", "stops n1 forever"),
    ("state [n1]", "shows all nodes in the trace, or one"),
    ("log n1", "shows its entries"),
    ("network", "shows the messages in transit"),
    ("repeat 5: COMMANDS", "executes the rest of the line 5 times"),
];

/// The options of `cluster`, each with an example value.
pub(crate) const OPTIONS: &str = "spares=2 (nodes that are not members yet), priority=n1:5, heartbeats=shown, \
sessions=2, snapshot-every=4, snapshot-bytes=150, log-bytes=600, keep=0, message-bytes=60, window-bytes=60";

/// The names of all messages.
pub(crate) const MESSAGES: [&str; 17] = [
    "prepare",
    "promise",
    "hello",
    "nack",
    "accept-sync",
    "accept",
    "accepted",
    "decide",
    "lead",
    "pull",
    "pulled",
    "snapshot-pull",
    "snapshot-piece",
    "confirm",
    "confirmed",
    "heartbeat",
    "heartbeat-reply",
];

/// The forms of a verb, as in "`cut n1 n2` or `cut n1->n2`"; none if there is no such verb.
pub(crate) fn forms(verb: &str) -> Option<String> {
    let forms = COMMANDS.iter().filter(|(form, _)| verb_of(form) == verb);
    let quoted = Vec::from_iter(forms.map(|(form, _)| format!("`{form}`")));
    (!quoted.is_empty()).then(|| quoted.join(" or "))
}

/// All verbs, separated by commas.
pub(crate) fn verbs() -> String {
    let mut verbs = Vec::from_iter(COMMANDS.iter().map(|(form, _)| verb_of(form)));
    verbs.dedup();
    verbs.join(", ")
}

fn verb_of(form: &str) -> &str {
    form.split(' ').next().unwrap_or_default()
}
