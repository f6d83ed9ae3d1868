//! Large requests in fragments, as to an earlier release, over a link that loses and reorders datagrams.

use fastrand::Rng;
use quorate_client::wire::{
    CLIENT, DATAGRAM_BYTES, GroupId, Keys, NodeId, Packer, Packet, Reassembly, Received, Request,
    RequestBody, Window,
};

const NODE: NodeId = NodeId(1);

/// One end of the link.
struct End {
    keys: Keys,
    packer: Packer,
    reassembly: Reassembly,
    window: Window,
    completed: u32,
}

impl End {
    fn new(own: NodeId, peer: NodeId) -> End {
        let keys = Keys::new(b"", 0, own, [NODE]);
        let packer = Packer::new(&keys, peer, 1, 0, DATAGRAM_BYTES);
        End {
            keys,
            packer,
            reassembly: Reassembly::default(),
            window: Window::default(),
            completed: 0,
        }
    }

    fn receive(&mut self, datagram: &[u8]) {
        let packet = Packet::open(datagram, &self.keys).expect("it is authentic");
        if !self.window.admit(packet.boot, packet.number) {
            return;
        }
        for frame in packet.frames() {
            match self.reassembly.receive(packet.boot, frame).expect("it is sound") {
                Received::Whole(_) => self.completed += 1,
                Received::Fragment => {}
                Received::Gaps(missing) => self.packer.report(&missing),
                Received::Report(missing) => self.packer.repair(&missing),
            }
        }
    }
}

/// Sends requests of these sizes, one after another. Returns how often the node completes each, and the
/// number of all datagrams. `overtaken_max`: the most datagrams that one may overtake.
fn send(sizes: &[usize], lost_percent: u8, overtaken_max: usize) -> (Vec<u32>, usize) {
    let mut random = Rng::with_seed(1);
    let mut ends = [End::new(CLIENT, NODE), End::new(NODE, CLIENT)];
    let mut completions = Vec::new();
    let mut datagrams = 0;
    for (number, size_bytes) in sizes.iter().enumerate() {
        let body = RequestBody::Write(&vec![7; *size_bytes]);
        let request = Request { client: 1, number: number as u64, group: GroupId(0), body };
        ends[0].packer.request(&request).expect("it is within the limit");

        let mut in_flight: Vec<(usize, Vec<u8>)> = Vec::new();
        loop {
            for (from, end) in ends.iter_mut().enumerate() {
                in_flight.extend(end.packer.seal(1).map(|run| (1 - from, run.contents.to_vec())));
            }
            if in_flight.is_empty() {
                if ends[1].completed > 0 || lost_percent == 0 {
                    break;
                }
                // The timeout of the client.
                ends[0].packer.request(&request).expect("it is within the limit");
                continue;
            }
            let next = random.usize(..=overtaken_max.min(in_flight.len() - 1));
            let (to, datagram) = in_flight.remove(next);
            datagrams += 1;
            if random.u8(..100) >= lost_percent {
                ends[to].receive(&datagram);
            }
        }
        completions.push(std::mem::take(&mut ends[1].completed));
    }
    (completions, datagrams)
}

#[test]
#[ignore = "slow"]
fn large_requests_arrive_at_ten_percent_loss_with_few_more_datagrams() {
    let sizes = [60_000; 200];
    let (_, datagrams) = send(&sizes, 10, 0);

    let (_, without_loss) = send(&sizes, 0, 0);
    assert_eq!(without_loss, 200 * 55);
    assert!(2 * datagrams < 3 * without_loss, "{datagrams} datagrams");
}

#[test]
#[ignore = "slow"]
fn repairs_never_complete_a_request_twice() {
    let mut random = Rng::with_seed(2);
    let sizes: Vec<usize> = (0..3_000).map(|_| random.usize(1_200..5_000)).collect();
    let (completions, _) = send(&sizes, 0, 8);
    assert!(completions.iter().all(|count| *count == 1));
}
