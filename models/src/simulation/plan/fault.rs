//! The kinds of faults of the simulator.

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Fault {
    /// Crashes a node, which restarts later from its disk.
    Crash,
    CrashLeader,
    /// Crashes a node just after its next write, which is often still unsynced.
    CrashAtWrite,
    /// Crashes all nodes at once.
    CrashAll,
    /// Pauses a node. Its messages wait.
    Pause,
    /// Pauses the leader until it is deposed. Then it receives the old messages.
    PauseLeader,
    /// Isolates one node.
    Isolate,
    /// Splits the cluster in two.
    Halves,
    /// Cuts some links, each in one direction.
    OneWay,
    /// Isolates the leader, alone or with a minority, and slows down its clock, so that it notices
    /// late that it is deposed.
    Depose,
    /// Isolates the leader until it is deposed, then inverts the partition: the old leader gets a
    /// quorum, whose other members have just restarted, and the new leader is isolated.
    InvertPartition,
    /// Leaves only a chain of links.
    Chain,
    /// Leaves only the links of one node.
    Hub,
    /// Loses many datagrams on all links.
    Loss,
    /// Delays datagrams on all links.
    Delay,
    /// Slows down one disk.
    SlowDisk,
    /// Changes the rate of one node's clock.
    Clock,
    /// Slows down the leader's clock, so that it notices late that replies are missing.
    SlowLeader,
    /// Crashes a node and flips a bit on its disk. The node must refuse to start.
    FlipBit,
    /// Crashes a node and formats its disk. The node restarts without its data, and must not vote.
    Wipe,
    /// While some nodes are down, wipes one of the others. Then isolates it together with the nodes
    /// that were down: if it votes, they are a quorum that lacks decided entries.
    WipeQuorum,
    /// A sync fails, so the node stops. After a restart the lost records are still in the cache.
    FailedSync,
    /// Requests a change to randomly drawn members. Those that are removed may be shut down forever
    /// as soon as the change is done.
    Change,
    /// Crashes a node and formats its disk. Its new disk is another member.
    Replace,
    /// Requests that the leader hands over to a certain node, or drains it.
    HandOver,
    /// Moves a node to another address, with its disk. Only some cluster files are corrected.
    Move,
    /// Stops a voter for the rest of the fault phase, so that it misses changes of members.
    Absence,
    /// Limits the rate and the queue of all links.
    Bandwidth,
    /// In the convergence phase: the same.
    NarrowLinks,
    /// In the convergence phase: one disk finishes no write.
    StuckDisk,
    /// In the convergence phase: some links are cut, in one or both directions.
    LinkGraph,
    /// In the convergence phase: some disks stay slow, also within the majority, and the leader crashes.
    SlowSyncs,
    /// In the convergence phase: one node finishes no snapshot.
    StuckSave,
    /// In the convergence phase: a node returns, and one of the entries that it has missed takes very long.
    Backlog,
    /// In the convergence phase: one node takes long for each snapshot, while clients write fast.
    SlowSaves,
    /// In the convergence phase: all nodes but a majority stay down.
    Majority,
    /// At the end: all members are exchanged while the clients keep running.
    MoveCluster,
    /// At the end: the founders are formatted again while other nodes and clients keep running.
    FormatAgain,
    /// Before that: some founders start, and are formatted once more. Their datagrams arrive late.
    AbandonedFounding,
    /// At the end: a backup is restored into such a cluster, twice.
    Restore,
    /// At the end: a node of the earlier cluster runs beside it, with a front that has clients.
    FormerFront,
    /// At the end: a node starts from an older copy of its data directory.
    OlderCopy,
    /// At the end: removed nodes run again, and new clients start.
    Return,
    /// An overload: clients write ten times as much as the links carry.
    WriteFlood,
    /// An overload: the same with reads.
    ReadFlood,
    /// An overload: many writes wait for slow disks, which then stall for seconds.
    StalledDisks,
    /// An overload: large writes cross links that reorder datagrams.
    Reordering,
    /// All links have a long, steady latency.
    SlowLinks,
    /// The links of one follower are slow, and the leader crashes.
    SlowPeer,
    /// The preferred node fails again and again.
    Flapping,
    /// Some links are cut, but the leader keeps a majority.
    BrokenLinks,
    /// All disks pause once, for less than the timeout of the clients.
    DiskPause,
    /// Clients send more at once than the window takes, but no more than their timeout allows.
    Burst,
    /// Some links lose all large datagrams, while heartbeats pass.
    BlackHole,
    /// The preferred node returns with longer links or a slower disk than the others have.
    WorseReturn,
    /// Operators request handovers while the best successor is away.
    AbsentSuccessor,
    /// The leader falls silent for a little longer than the election timeout, again and again.
    Silences,
    /// A node is away for long, or restarts several times. Later it leads, and crashes.
    Outage,
    /// The leader keeps running, but reaches no majority. Another node does.
    LostQuorum,
    /// The data and other programs fill small volumes, while nodes crash and start.
    FullDisks,
    /// A bit flips in an applied entry that a follower still needs.
    DamagedEntry,
}

impl Fault {
    pub(crate) const ALL: [Fault; 61] = [
        Fault::Crash,
        Fault::CrashLeader,
        Fault::CrashAtWrite,
        Fault::CrashAll,
        Fault::Pause,
        Fault::PauseLeader,
        Fault::Isolate,
        Fault::Halves,
        Fault::OneWay,
        Fault::Depose,
        Fault::InvertPartition,
        Fault::Chain,
        Fault::Hub,
        Fault::Loss,
        Fault::Delay,
        Fault::SlowDisk,
        Fault::Clock,
        Fault::SlowLeader,
        Fault::FlipBit,
        Fault::Wipe,
        Fault::WipeQuorum,
        Fault::FailedSync,
        Fault::Change,
        Fault::Replace,
        Fault::HandOver,
        Fault::Move,
        Fault::Absence,
        Fault::Bandwidth,
        Fault::NarrowLinks,
        Fault::StuckDisk,
        Fault::LinkGraph,
        Fault::SlowSyncs,
        Fault::StuckSave,
        Fault::Backlog,
        Fault::SlowSaves,
        Fault::Majority,
        Fault::MoveCluster,
        Fault::FormatAgain,
        Fault::AbandonedFounding,
        Fault::Restore,
        Fault::FormerFront,
        Fault::OlderCopy,
        Fault::Return,
        Fault::WriteFlood,
        Fault::ReadFlood,
        Fault::StalledDisks,
        Fault::Reordering,
        Fault::SlowLinks,
        Fault::SlowPeer,
        Fault::Flapping,
        Fault::BrokenLinks,
        Fault::DiskPause,
        Fault::Burst,
        Fault::BlackHole,
        Fault::WorseReturn,
        Fault::AbsentSuccessor,
        Fault::Silences,
        Fault::Outage,
        Fault::LostQuorum,
        Fault::FullDisks,
        Fault::DamagedEntry,
    ];

    /// The name in the printed table.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Fault::Crash => "crash",
            Fault::CrashLeader => "crash of the leader",
            Fault::CrashAtWrite => "crash at a write",
            Fault::CrashAll => "crash of all",
            Fault::Pause => "pause",
            Fault::PauseLeader => "pause of the leader",
            Fault::Isolate => "partition: one node",
            Fault::Halves => "partition: halves",
            Fault::OneWay => "partition: one way",
            Fault::Depose => "partition: the leader, its clock slow",
            Fault::InvertPartition => "partition: inverted",
            Fault::Chain => "partition: chain",
            Fault::Hub => "partition: hub",
            Fault::Loss => "loss burst",
            Fault::Delay => "delay burst",
            Fault::SlowDisk => "slow disk",
            Fault::Clock => "clock rate",
            Fault::SlowLeader => "slow clock of the leader",
            Fault::FlipBit => "bit flip on disk",
            Fault::Wipe => "wiped disk",
            Fault::WipeQuorum => "wiped disk while others are down",
            Fault::FailedSync => "failed sync",
            Fault::Change => "change of members",
            Fault::Replace => "replaced disk",
            Fault::HandOver => "leadership handed over",
            Fault::Bandwidth => "limited rate",
            Fault::NarrowLinks => "lasting: limited rate",
            Fault::StuckDisk => "lasting: stuck disk",
            Fault::LinkGraph => "lasting: links cut",
            Fault::SlowSyncs => "lasting: slow disks",
            Fault::Backlog => "lasting: backlog of entries",
            Fault::StuckSave => "lasting: snapshot never ends",
            Fault::SlowSaves => "lasting: slow snapshots",
            Fault::Move => "another address",
            Fault::Absence => "absence during changes",
            Fault::Majority => "lasting: only a majority",
            Fault::MoveCluster => "last: all members exchanged",
            Fault::Restore => "last: backup restored",
            Fault::FormerFront => "last: front of a former node",
            Fault::FormatAgain => "last: formatted again",
            Fault::AbandonedFounding => "last: abandoned founding",
            Fault::Return => "last: removed nodes return",
            Fault::OlderCopy => "last: older copy of a directory",
            Fault::WriteFlood => "overload: writes on narrow links",
            Fault::ReadFlood => "overload: reads on narrow links",
            Fault::StalledDisks => "overload: stalled disks",
            Fault::Reordering => "overload: links that reorder",
            Fault::SlowLinks => "steady: slow links",
            Fault::SlowPeer => "steady: one slow node",
            Fault::Flapping => "steady: flapping node",
            Fault::BrokenLinks => "steady: broken links",
            Fault::DiskPause => "steady: disks pause once",
            Fault::Burst => "steady: burst of writes",
            Fault::BlackHole => "steady: large datagrams lost",
            Fault::WorseReturn => "steady: worse preferred node",
            Fault::AbsentSuccessor => "steady: successor is away",
            Fault::Silences => "steady: recurring silences",
            Fault::Outage => "steady: outage, then the lead",
            Fault::LostQuorum => "steady: leader loses its quorum",
            Fault::FullDisks => "steady: full disks",
            Fault::DamagedEntry => "steady: damaged entry",
        }
    }
}

/// The ordinary troubles, during which a cluster must serve.
pub(super) const TROUBLES: [Fault; 8] = [
    Fault::SlowLinks,
    Fault::SlowPeer,
    Fault::Flapping,
    Fault::BrokenLinks,
    Fault::DiskPause,
    Fault::Burst,
    Fault::BlackHole,
    Fault::WorseReturn,
];

/// The ordinary troubles that test the failure detectors and the change of leaders.
pub(super) const ELECTION_TROUBLES: [Fault; 4] =
    [Fault::AbsentSuccessor, Fault::Silences, Fault::Outage, Fault::LostQuorum];

/// The troubles of volumes and files, each as often as it is drawn.
pub(super) const DISK_TROUBLES: [Fault; 4] =
    [Fault::FullDisks, Fault::FullDisks, Fault::FullDisks, Fault::DamagedEntry];

/// The overloads, each as often as it is drawn.
pub(crate) const OVERLOADS: [Fault; 5] = [
    Fault::WriteFlood,
    Fault::WriteFlood,
    Fault::ReadFlood,
    Fault::StalledDisks,
    Fault::Reordering,
];
