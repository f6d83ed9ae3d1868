//! Encryption between real programs, and the change of a secret.

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};

use super::addresses::{client, done};
use super::*;

fn node_command(dir: &Path, words: &[&str]) -> (Option<i32>, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    command.args(words).arg("--cluster").arg(dir.join("cluster.json"));
    ran(command)
}

fn hang_up(node: &Process) {
    node.signal(rustix::process::Signal::HUP);
}

/// Repeats `kv status` until its output satisfies `is_right`.
fn status_until(dir: &Path, is_right: impl Fn(&str) -> bool) {
    let deadline = Instant::now() + Duration::from_secs(120);
    loop {
        let (_, text, _) = ran(kv(dir, &["status"]));
        if is_right(&text) {
            return;
        }
        assert!(Instant::now() < deadline, "{text}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

#[test]
fn capture_has_no_key_or_value_whether_or_not_encryption_is_required() {
    for is_required in [true, false] {
        let temporary = cluster(1);
        let dir = temporary.path();
        if !is_required {
            edit(dir, |file| _ = file.as_object_mut().expect("an object").remove("encryption"));
        }
        let _node = serving(dir);
        let (mut file, addresses) = cluster_file(dir);
        let tap = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        tap.set_read_timeout(Some(Duration::from_millis(20))).expect("a timeout");
        file["nodes"][0]["address"] = json!(tap.local_addr().expect("it is bound"));
        fs::write(dir.join("tapped.json"), file.to_string()).expect("it is ours");
        let run = |words: &[&str]| {
            ran(kv_of(&dir.join("tapped.json"), &[&["--timeout-ms", "60000"], words].concat())).1
        };
        let (mut capture, node) = (Vec::new(), addresses[0].parse().expect("an address"));
        std::thread::scope(|scope| {
            let user = scope.spawn(|| run(&["put", "hidden", "hidden"]) + &run(&["get", "hidden"]));
            let (mut datagram, mut client) = ([0; 2_000], node);
            while !user.is_finished() {
                let Ok((size_bytes, from)) = tap.recv_from(&mut datagram) else { continue };
                client = if from == node { client } else { from };
                let to = if from == node { client } else { node };
                tap.send_to(&datagram[..size_bytes], to).expect("loopback");
                capture.push(datagram[..size_bytes].to_vec());
            }
            assert_eq!(user.join().expect("it ends"), "ok\nhidden\n");
        });
        assert!(!capture.concat().windows(6).any(|part| part == b"hidden"));
        assert!(capture.iter().all(|datagram| datagram.starts_with(b"QRT\x04")));
    }
}

#[test]
fn unencrypted_requests_get_no_reply_and_one_warning() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let mut node = serving(dir);
    let (cluster, _) = Cluster::load(&dir.join("cluster.json")).expect("valid");
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let request =
        [&b"QRT\x03\x02\0\0\0\x01\0"[..], &cluster.tag().to_le_bytes(), &[0; 100]].concat();
    for _ in 0..50 {
        socket.send_to(&request, cluster.nodes[0].address).expect("loopback");
    }
    let status: Value = serde_json::from_str(&done(dir, &["status", "--json"])).expect("JSON");
    assert_eq!(status["drops"]["version"], 50);
    socket.set_nonblocking(true).expect("sockets can");
    assert!(socket.recv(&mut [0]).is_err());

    node.await_line("one release at a time");
    assert_eq!(node.log().matches("one release at a time").count(), 1);
}

#[test]
#[ignore = "slow"]
fn secret_is_replaced_while_a_client_writes() {
    let temporary = cluster(3);
    let dir = temporary.path();
    let nodes = ["1", "2", "3"].map(|id| start(dir, id));
    done(dir, &["member", "list", "--wait"]);
    let before = cluster(1);
    for name in ["cluster.json", "client.secret"] {
        fs::copy(dir.join(name), before.path().join(name)).expect("it is ours");
    }
    let (mut writer, is_over) = (client(dir, 60_000), AtomicBool::new(false));
    std::thread::scope(|scope| {
        let writing = scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                assert_eq!(writer.put(b"k", b"v"), Outcome::Ok(()));
                std::thread::sleep(Duration::from_millis(2));
            }
            assert_eq!(writer.put(b"k", b"last"), Outcome::Ok(()));
        });
        let steps = scope.spawn(|| {
            let step = |name| assert_eq!(node_command(dir, &["secret", name]).0, Some(0));
            step("add");
            nodes.iter().for_each(hang_up);
            status_until(dir, |text| text.matches("which was not used").count() == 3);
            step("switch");
            hang_up(&nodes[0]);
            status_until(dir, |text| text.matches("n1 (").count() == 2);
            nodes.iter().for_each(hang_up);
            let has_all = |text: &str| text.matches("also accepts").count() == 3;
            status_until(dir, |text| {
                has_all(text) && (1..=3).all(|id| !text.contains(&format!("n{id} (")))
            });
            step("drop");
            nodes.iter().for_each(hang_up);
            status_until(dir, |text| !text.contains("also accepts") && !text.contains("no reply"));
        });
        let stepped = steps.join();
        is_over.store(true, Ordering::Relaxed);
        stepped.and(writing.join()).expect("nothing fails");
    });
    assert_eq!(done(dir, &["get", "k"]), "last\n");
    let old = || ran(kv(before.path(), &["get", "k", "--timeout-ms", "500"]));
    // A busy machine may take longer than the timeout.
    assert!((0..20).any(|_| old().2.contains("the nodes have another secret")));
    status_until(dir, |text| {
        text.contains("drops datagrams with a secret that it lacks from 127.0.0.1:")
    });
}

#[test]
#[ignore = "slow"]
fn running_client_keeps_its_secret_while_the_nodes_lack_the_new_one() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let node = serving(dir);
    let mut writer = client(dir, 60_000);
    for step in ["add", "switch"] {
        assert_eq!(node_command(dir, &["secret", step]).0, Some(0));
    }
    let until = Instant::now() + Duration::from_millis(5_500);
    while Instant::now() < until {
        assert_eq!(writer.put(b"k", b"v"), Outcome::Ok(()));
        std::thread::sleep(Duration::from_millis(100));
    }
    assert_eq!(node_command(dir, &["secret", "drop"]).0, Some(0));
    hang_up(&node);
    status_until(dir, |text| text.contains("1 of 1"));
    assert_eq!(writer.put(b"k", b"v"), Outcome::Ok(()));
}

#[test]
fn busy_client_follows_a_secret_that_arrives_only_after_the_old_one_is_gone() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let node = serving(dir);
    let (cluster, secret) = Cluster::load(&dir.join("cluster.json")).expect("valid");
    let timeout = Duration::from_secs(60);
    let mut pipeline =
        quorate_client::client::Pipeline::connect(&cluster, secret.as_ref(), timeout)
            .expect("a socket");
    let mut write_many = || {
        (0..64)
            .for_each(|tag| pipeline.submit(tag, Request::Put { key: b"k", value: &[7; 2_000] }));
        for _ in 0..64 {
            assert_eq!(
                pipeline.poll(2 * timeout).expect("it ends").outcome,
                Outcome::Ok(Done::Put)
            );
        }
    };
    write_many();
    for step in ["add", "switch", "drop"] {
        assert_eq!(node_command(dir, &["secret", step]).0, Some(0));
    }
    hang_up(&node);
    status_until(dir, |text| text.contains("1 of 1"));
    write_many();
}

#[test]
fn status_shows_secrets_that_were_added_on_each_host() {
    let temporary = cluster(2);
    let dir = temporary.path();
    let nodes = ["1", "2"].map(|id| start(dir, id));
    for (count, node) in (1..).zip(&nodes) {
        assert!(node_command(dir, &["secret", "add"]).2.starts_with("added secret "));
        hang_up(node);
        status_until(dir, |text| text.matches("also accepts").count() == count);
        assert!(node_command(dir, &["secret", "drop"]).2.starts_with("dropped secret "));
    }
    status_until(dir, |text| text.contains("the secrets of the nodes differ: n1 has "));
}

#[test]
fn steps_out_of_order_and_damaged_files_change_nothing() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let (node, secret) =
        (serving(dir), || fs::read(dir.join("cluster.secret")).expect("it is there"));
    let refused = |step, why| {
        let before = secret();
        let (code, _, error) = node_command(dir, &["secret", step]);
        assert!(code == Some(254) && error.contains(why) && error.lines().count() == 1, "{error}");
        assert_eq!(secret(), before);
    };
    refused("switch", "has only one secret; start with `secret add`");
    refused("drop", "has only one secret");
    assert_eq!(node_command(dir, &["secret", "add"]).0, Some(0));
    refused("add", "has two secrets already");
    fs::write(dir.join("cluster.secret"), secret().repeat(2)).expect("it is ours");
    refused("drop", "has 4 lines");
    hang_up(&node);
    assert_eq!(done(dir, &["put", "k", "v"]), "ok\n");
}
