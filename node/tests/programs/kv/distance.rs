//! Backups over a long round trip.

use std::fs;
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;
use std::time::{Duration, Instant};

use node::backup::{BLOCK_BYTES, Reader};
use quorate_client::client::{Client, Cluster, Outcome};

use super::levels::succeeded;
use super::{Process, cluster, cluster_file, kv_of, serving};

const ROUND_TRIP: Duration = Duration::from_millis(50);

/// Runs a backup through a relay that passes the node's datagrams on in rounds. Returns the bytes of the
/// largest round.
fn back_up_in_rounds(dir: &Path, backup: &Path) -> usize {
    let (file, addresses) = cluster_file(dir);
    let node: SocketAddr = addresses[0].parse().expect("an address");
    let relay = UdpSocket::bind((node.ip(), 0)).expect("a socket");
    relay.set_read_timeout(Some(Duration::from_millis(1))).expect("it is not zero");
    let address = relay.local_addr().expect("it is bound").to_string();
    let relayed = dir.join("relayed.json");
    fs::write(&relayed, file.to_string().replace(&addresses[0], &address)).expect("written");
    let words = ["--timeout-ms", "60000", "backup", backup.to_str().expect("text")];
    let mut kv = Process::of(kv_of(&relayed, &words).spawn().expect("it starts"));

    let mut client = None;
    let mut buffer = [0; 1 << 16];
    let mut round_bytes_max = 0;
    while kv.child.try_wait().expect("a child").is_none() {
        let mut held = Vec::new();
        let started = Instant::now();
        while started.elapsed() < ROUND_TRIP {
            let Ok((size_bytes, source)) = relay.recv_from(&mut buffer) else { continue };
            if source == node {
                held.push(buffer[..size_bytes].to_vec());
            } else {
                client = Some(source);
                relay.send_to(&buffer[..size_bytes], node).expect("sent");
            }
        }
        round_bytes_max = round_bytes_max.max(held.iter().map(Vec::len).sum());
        for datagram in held {
            relay.send_to(&datagram, client.expect("it has asked")).expect("sent");
        }
    }
    round_bytes_max
}

#[test]
#[ignore = "slow"]
fn backup_gets_several_pages_in_a_round_trip_at_both_levels() {
    let dir = cluster(1);
    let dir = dir.path();
    let _node = serving(dir);
    let (cluster, secret) = Cluster::load(&dir.join("cluster.json")).expect("it is valid");
    let client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(60));
    let mut client = client.expect("a socket");
    // With these sizes, pages of level 1 end at each byte around their limit.
    let pair = |key: u8| (vec![key], vec![key; BLOCK_BYTES + 60 - usize::from(key)]);
    let written: Vec<_> = (0..100).map(pair).collect();
    for (key, value) in &written {
        assert_eq!(client.put(key, value), Outcome::Ok(()));
    }

    for name in ["level-1", "level-2"] {
        let backup = dir.join(name);
        let round_bytes = back_up_in_rounds(dir, &backup);
        assert!(round_bytes > BLOCK_BYTES * 5 / 2, "{name}: {round_bytes}");

        let mut read = Vec::new();
        Reader::verify(&backup, |key, value| read.push((key.to_vec(), value.to_vec())))
            .expect("intact");
        assert!(read == written, "{name}");
        succeeded(dir, &["upgrade"]);
    }
}
