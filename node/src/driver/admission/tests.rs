//! Tests of admission: members in memory, with links that fail.

use super::*;
use crate::identity::Identity;
use crate::random::Random;

struct Member {
    node: NodeId,
    /// The identity file.
    file: Stored,
    admission: Admission,
    takes_part: bool,
}

impl Member {
    fn new(node: NodeId) -> Member {
        let disk = crate::identity::random_disk().expect("a number");
        let file = Stored::new(Record::founder(Identity::new("test", node, "some nodes"), disk));
        let admission =
            Admission::new(file.clone(), [].into_iter(), Duration::ZERO, Instant::now());
        Member { node, file, admission, takes_part: false }
    }
}

fn random_bits() -> u32 {
    getrandom::u32().expect("a number")
}

/// Members, and the links that work, in one direction each.
struct Cluster {
    nodes: Vec<NodeId>,
    members: Vec<Member>,
    links: BTreeSet<(NodeId, NodeId)>,
    /// The members of the only group.
    listed: Members,
    /// The clock of each member.
    now: Vec<Instant>,
}

impl Cluster {
    /// Nodes that have never run.
    fn new(count: u16) -> Cluster {
        let nodes: Vec<NodeId> = (1..=count).map(NodeId).collect();
        let members = nodes.iter().map(|node| Member::new(*node)).collect();
        let (links, listed) = (BTreeSet::new(), Members::new(nodes.clone()));
        let mut cluster =
            Cluster { now: vec![Instant::now(); nodes.len()], nodes, members, links, listed };
        cluster.link_all();
        (0..usize::from(count)).for_each(|at| cluster.restart(at));
        cluster
    }

    fn link_all(&mut self) {
        let nodes = &self.nodes;
        self.links = nodes.iter().flat_map(|a| nodes.iter().map(|b| (*a, *b))).collect();
    }

    /// Draws a leader and a majority that it reaches. All other links between these members work
    /// at random, in one direction or both, and none to the rest. Returns the majority.
    fn draw_links(&mut self, random: &mut Random) -> Vec<usize> {
        let mut majority: Vec<usize> = (0..self.nodes.len()).collect();
        while majority.len() > self.nodes.len() / 2 + 1 {
            majority.remove(random.below(majority.len() as u64) as usize);
        }
        let leader = majority[random.below(majority.len() as u64) as usize];
        self.links.clear();
        for (a, b) in majority.iter().flat_map(|a| majority.iter().map(|b| (*a, *b))) {
            if [a, b].contains(&leader) || random.below(3) == 0 {
                self.links.insert((self.nodes[a], self.nodes[b]));
            }
        }
        majority
    }

    fn restart(&mut self, at: usize) {
        let (member, nodes) = (&mut self.members[at], self.nodes.iter().copied());
        member.file.record.renew().expect("a number");
        let peers = nodes.clone().filter(|node| *node != member.node);
        member.admission =
            Admission::new(member.file.clone(), peers, Duration::ZERO, Instant::now());
        member.admission.set_members(vec![self.listed.clone()]);
        member.takes_part = false;
    }

    /// Runs one turn of a member. `arrives`: whether its next datagram is not lost.
    fn turn(&mut self, at: usize, mut arrives: impl FnMut() -> bool) {
        let Member { node, file, admission, takes_part } = &mut self.members[at];
        self.now[at] = self.now[at].max(Instant::now()) + REPEAT;
        let (node, now) = (*node, self.now[at]);
        admission.act(now, random_bits);
        *takes_part |= admission.takes_part_in(&self.listed);
        *takes_part &= !admission.is_superseded();
        if let Some(record) = admission.take_write() {
            *file = record.clone();
            admission.written(record);
        }
        let mut sent = Vec::new();
        let (boot, cluster_id) = (admission.disk().boot(1), admission.cluster_id());
        admission.send(now, |to, introduction| sent.push((to, introduction)));
        for (to, introduction) in sent {
            let admission = &mut self.members[usize::from(to.0) - 1].admission;
            let is_ours = !ClusterId::differ(cluster_id, admission.cluster_id());
            if self.links.contains(&(node, to)) && arrives() && is_ours {
                admission.receive((node, boot, cluster_id), introduction);
            }
        }
    }

    /// Runs some turns of these members.
    fn run(&mut self, members: &[usize], turns: usize) {
        for at in (0..turns).flat_map(|_| members) {
            self.turn(*at, || true);
        }
    }

    /// Changes the members of the group: all current disks, of which `voters` vote. Another group still
    /// has the members before.
    fn list(&mut self, voters: &[usize]) {
        let listed = self.members.iter().enumerate().map(|(at, Member { node, file, .. })| {
            let (node, disk, votes) = (*node, file.record.disk, voters.contains(&at));
            crate::protocol::Member { node, disk, votes, address: None }
        });
        let listed = Members::of(listed.collect()).expect("sorted");
        let before = mem::replace(&mut self.listed, listed);
        for Member { admission, .. } in &mut self.members {
            admission.set_members(vec![self.listed.clone(), before.clone()]);
        }
    }

    /// Gives a member a new disk.
    fn replace(&mut self, at: usize) {
        let Member { node, file, .. } = &mut self.members[at];
        let disk = crate::identity::random_disk().expect("a number");
        *file = Stored::new(Record::joining(Identity::new("test", *node, "some nodes"), disk));
        self.restart(at);
    }

    /// Links and runs all members until all take part.
    fn form(&mut self) {
        self.link_all();
        let all: Vec<usize> = (0..self.nodes.len()).collect();
        self.run(&all, 10);
        assert!(self.members.iter().all(|member| member.takes_part));
    }
}

#[test]
#[ignore = "slow"]
fn once_a_majority_takes_part_any_majority_that_a_leader_reaches_suffices() {
    let mut random = Random::seeded();
    for run in 0..1_000 {
        let mut cluster = Cluster::new(3 + 2 * (run % 2));
        let count = cluster.nodes.len();
        while cluster.members.iter().filter(|member| member.takes_part).count() <= count / 2 {
            let at = random.below(count as u64) as usize;
            if random.below(10) == 0 {
                cluster.restart(at);
            }
            cluster.turn(at, || random.below(3) > 0);
        }
        for _ in 0..3 {
            let majority = cluster.draw_links(&mut random);
            for at in 0..count {
                if random.below(2) == 0 {
                    cluster.restart(at);
                }
            }
            cluster.run(&majority, 20);
            let waiting = majority.iter().filter(|at| !cluster.members[**at].takes_part);
            assert_eq!(waiting.count(), 0, "{majority:?} with {:?}", cluster.links);
        }
    }
}

#[test]
fn founder_restarts_with_the_help_of_a_replaced_member_alone() {
    let mut cluster = Cluster::new(3);
    cluster.form();
    cluster.replace(2);
    cluster.list(&[0, 1, 2]);
    cluster.form();
    cluster.restart(0);
    cluster.run(&[0, 2], 20);
    assert!(cluster.members[0].takes_part);
}

#[test]
fn replaced_member_restarts_while_another_group_lists_the_disk_before() {
    let mut cluster = Cluster::new(3);
    cluster.form();
    for _ in 0..3 {
        cluster.replace(2);
        cluster.list(&[0, 1, 2]);
        cluster.restart(2);
        cluster.form();
    }
}

#[test]
fn new_disk_is_not_rejected_by_a_founder_that_starts_with_it() {
    let mut cluster = Cluster::new(3);
    cluster.form();
    cluster.replace(2);
    (0..2).for_each(|_| cluster.list(&[0, 1, 2]));
    cluster.form();
    (0..3).for_each(|at| cluster.restart(at));
    cluster.turn(0, || true);
    assert_eq!(cluster.members[2].admission.rejecting(), []);
    cluster.form();
}

#[test]
fn replaced_disk_that_runs_again_does_not_disturb_the_new_one() {
    let mut cluster = Cluster::new(3);
    cluster.form();
    let mut old = Member::new(NodeId(3));
    old.file = cluster.members[2].file.clone();
    cluster.replace(2);
    // In all groups.
    (0..2).for_each(|_| cluster.list(&[0, 1, 2]));
    cluster.form();
    mem::swap(&mut cluster.members[2], &mut old);
    cluster.restart(2);
    mem::swap(&mut cluster.members[2], &mut old);
    cluster.restart(2);
    for _ in 0..20 {
        // Its datagrams arrive, and the replies go to the address of the new one.
        mem::swap(&mut cluster.members[2], &mut old);
        cluster.turn(2, || true);
        mem::swap(&mut cluster.members[2], &mut old);
        cluster.run(&[0, 1], 1);
        assert_eq!(cluster.members[2].admission.rejecting(), []);
        cluster.run(&[2], 1);
    }
    assert!(cluster.members[2].takes_part && !old.takes_part);
}

#[test]
fn founders_agree_on_an_id_that_no_other_life_has() {
    let id = |old: Option<usize>| {
        let mut cluster = Cluster::new(3);
        if let Some(old) = old {
            cluster.members[old].file.cluster_id = Some(ClusterId::UNNAMED);
            cluster.restart(old);
        }
        cluster.form();
        let id = cluster.members[0].file.cluster_id;
        assert!(cluster.members.iter().all(|member| member.file.cluster_id == id));
        id.expect("the cluster has formed")
    };
    assert!(ClusterId::differ(Some(id(None)), Some(id(None))));
    assert_eq!([0, 2].map(|old| id(Some(old))), [ClusterId::UNNAMED; 2]);
}

#[test]
fn founder_of_an_earlier_life_does_not_keep_a_new_cluster_from_forming() {
    let (mut earlier, mut cluster) = (Cluster::new(3), Cluster::new(3));
    earlier.form();
    earlier.restart(2);
    mem::swap(&mut cluster.members[2], &mut earlier.members[2]);
    cluster.run(&[0, 1, 2], 10);
    assert_eq!(cluster.members[0].admission.rejecting(), [NodeId(3)]);
    assert!(cluster.members.iter().all(|member| !member.takes_part));
    mem::swap(&mut cluster.members[2], &mut earlier.members[2]);
    cluster.form();
    assert_eq!(cluster.members[0].admission.rejecting(), []);
}

#[test]
fn late_introduction_of_an_earlier_founding_does_not_keep_a_new_cluster_from_forming() {
    for (relay, sender, restarts) in [(false, 2, false), (true, 1, false), (false, 2, true)] {
        let mut earlier = Cluster::new(3);
        earlier.run(&[1], 1);
        let old = &mut earlier.members[1].admission;
        let mut late = Vec::new();
        old.introduce_at_once();
        old.send(Instant::now(), |_, introduction| late.push(introduction));
        let relay = relay.then_some(Relay::From(NodeId(2), old.disk()));

        let mut cluster = Cluster::new(3);
        let header = (NodeId(sender), old.disk().boot(1), None);
        cluster.members[2].admission.receive(header, Introduction { relay, ..late[0] });
        cluster.run(&[2], 2);
        if restarts {
            cluster.restart(2);
        }

        cluster.form();
        let id = cluster.members[0].file.cluster_id;
        assert!(cluster.members.iter().all(|member| member.file.cluster_id == id));
        assert!(cluster.members.iter().all(|member| member.admission.rejecting().is_empty()));
    }
}

#[test]
#[ignore = "slow"]
fn at_most_one_of_two_disks_of_a_founder_takes_part() {
    let mut random = Random::seeded();
    let mut formed = 0;
    for _ in 0..500 {
        let mut cluster = Cluster::new(3);
        let mut other = Member::new(NodeId(2));
        mem::swap(&mut cluster.members[1], &mut other);
        cluster.restart(1);
        let mut admitted = BTreeSet::new();
        for _ in 0..150 {
            let at = random.below(3) as usize;
            match random.below(40) {
                0 => mem::swap(&mut cluster.members[1], &mut other),
                1 => cluster.restart(at),
                _ => cluster.turn(at, || random.below(4) > 0),
            }
            let record = &cluster.members[1].file.record;
            admitted.extend(record.is_admitted.then_some(record.disk));
        }
        assert!(admitted.len() <= 1, "{admitted:?}");
        formed += admitted.len();
    }
    assert!(formed > 100, "only {formed} clusters have formed");
}

#[test]
#[ignore = "slow"]
fn older_copy_stops_when_the_only_member_that_knew_the_original_replies_late() {
    // The random bits of the two versions compare either way.
    for turns_alone in (0..40).map(|run| [3, 2_000][run % 2]) {
        let mut cluster = Cluster::new(3);
        cluster.form();
        let copy = cluster.members[2].file.clone();
        cluster.links.retain(|(a, b)| ![a.0, b.0].contains(&2));
        cluster.restart(2);
        cluster.run(&[0, 2], 10);
        cluster.members[2].file = copy;
        cluster.link_all();
        cluster.links.retain(|(a, b)| ![a.0, b.0].contains(&1));
        cluster.restart(2);
        cluster.run(&[1, 2], turns_alone);
        cluster.link_all();
        cluster.run(&[2, 0, 1], 10);
        assert!(!cluster.members[2].takes_part);
        assert_eq!(cluster.members[2].admission.rejecting(), [NodeId(1)]);
    }
}

#[test]
fn learners_are_not_needed_for_the_restart_of_a_voter() {
    let mut cluster = Cluster::new(5);
    cluster.form();
    cluster.list(&[0, 1, 2]);
    cluster.form();
    cluster.restart(0);
    cluster.run(&[0, 1], 20);
    assert!(cluster.members[0].takes_part);
}

#[test]
#[ignore = "slow"]
fn older_copy_is_refused_by_a_member_that_was_in_contact_with_the_original() {
    const MINUTE: usize = RENEWAL.as_millis().div_ceil(REPEAT.as_millis()) as usize;
    let mut random = Random::seeded();
    for run in 0..300 {
        let mut cluster = Cluster::new(3 + 2 * (run % 2));
        cluster.form();
        // The original is started again, or runs on, with a majority of the nodes.
        let majority = cluster.draw_links(&mut random);
        let at = majority[random.below(majority.len() as u64) as usize];
        let copy = cluster.members[at].file.clone();
        if random.below(2) == 0 {
            cluster.restart(at);
            cluster.run(&majority, 20);
        } else {
            cluster.run(&majority, MINUTE + 20);
        }
        assert!(cluster.members[at].takes_part);

        let latest = mem::replace(&mut cluster.members[at].file, copy);
        for _ in 0..1 + random.below(5) {
            // Another majority with the copy and some member that knows the original.
            let others = loop {
                let others = cluster.draw_links(&mut random);
                let common = others.iter().filter(|other| majority.contains(other)).count();
                if others.contains(&at) && common > 1 {
                    break others;
                }
            };
            cluster.restart(at);
            cluster.run(&others, 20);
            assert!(!cluster.members[at].takes_part);
            assert!(!cluster.members[at].admission.rejecting().is_empty());
        }
        // The other members accept it, but do not help.
        cluster.link_all();
        let all: Vec<usize> = (0..cluster.nodes.len()).collect();
        cluster.run(&all, 10);
        assert!(!cluster.members[at].takes_part);
        cluster.members[at].file = latest;
        cluster.restart(at);
        cluster.run(&majority, 20);
        assert!(cluster.members[at].takes_part);
    }
}

#[test]
fn cluster_id_is_not_taken_from_a_node_that_passes_an_introduction_on() {
    let mut cluster = Cluster::new(3);
    let (origin, former) = (cluster.members[0].admission.disk(), ClusterId::new(7));
    let admission = &mut cluster.members[2].admission;
    let introduction = Introduction {
        recorded: Some(Known { disk: admission.disk(), version: Version(0) }),
        version: Version(0),
        next: Version(0),
        wants_reply: false,
        is_known: true,
        takes_part: false,
        is_founder: true,
        relay: Some(Relay::From(NodeId(1), origin)),
    };
    admission.receive((NodeId(6), DiskId(6).boot(1), former), introduction);
    assert_eq!(admission.cluster_id(), None);
    admission
        .receive((NodeId(1), origin.boot(1), former), Introduction { relay: None, ..introduction });
    assert_eq!(admission.cluster_id(), former);
}

#[test]
fn only_voter_waits_once_for_all_nodes_that_it_meets() {
    let mut cluster = Cluster::new(1);
    cluster.run(&[0], 5);
    cluster.restart(0);
    let (started, admission) = (Instant::now(), &mut cluster.members[0].admission);
    let mut takes_part_after = |tenths: u32| {
        admission.meet(NodeId(2 + tenths as u16));
        for _ in 0..2 {
            admission.act(started + REPLY_MAX * tenths / 10, random_bits);
            admission.take_write().into_iter().for_each(|stored| admission.written(stored));
        }
        admission.takes_part_in(&cluster.listed)
    };
    assert_eq!([0, 6, 11].map(&mut takes_part_after), [false, false, true]);
}
