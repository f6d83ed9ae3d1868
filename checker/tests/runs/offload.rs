//! The sizes of the TCP packets between the hosts of a sandbox, in real time.

use std::io::Write;
use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::{env, thread};

use quorate_client::wire::NodeId;
use quorate_lab::proxy::{Device, Endpoint, Link, LinkFaults, Proxy};
use quorate_lab::sandbox::{self, Host};

use crate::shared::Run;
use crate::shared::machine::{self, Feature};

/// Is set for the copy of the test that runs in namespaces of its own.
const IS_INSIDE: &str = "OFFLOAD_TEST_IS_INSIDE";

const SIZE_BYTES: usize = 1 << 20;
const LINK: Link = Link { from: Endpoint::Client(0), to: Endpoint::Node(NodeId(1)) };

#[test]
fn healthy_link_carries_large_packets_and_a_faulty_link_small_ones() {
    if env::var_os(IS_INSIDE).is_none() {
        return repeat_in_namespaces();
    }
    let (host, tun) = Host::create(1).expect("a host");
    let node = Device { end: LINK.to, address: sandbox::address(1), tun };
    let tun = sandbox::clients_device().expect("a device");
    let clients = Device { end: LINK.from, address: sandbox::clients_address(), tun };
    let proxy = Proxy::of_devices(vec![node, clients], 1, Default::default()).expect("a proxy");
    let small_count_min = SIZE_BYTES as u64 / 1_500;

    transfer(&host);
    let healthy = proxy.counters()[&LINK].received;
    assert!(healthy < small_count_min, "{healthy}");

    proxy.set(LINK, LinkFaults { delay_ms: 1, ..LinkFaults::NONE });
    transfer(&host);
    let delayed = proxy.counters()[&LINK].delayed;
    assert!(delayed > small_count_min, "{delayed}");
}

/// A process with threads cannot enter a user namespace.
fn repeat_in_namespaces() {
    if !machine::has(Feature::Sandbox) {
        return;
    }
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--net"]).arg(env::current_exe().expect("it has a path"));
    command.arg("offload::").env(IS_INSIDE, "1").expect(0, &["ok. 1 passed"]);
}

/// Sends random bytes to `host` over TCP, and asserts that they arrive intact.
fn transfer(host: &Host) {
    let address = sandbox::clients_address();
    let listener = TcpListener::bind((address, 0)).expect("a port");
    let port = listener.local_addr().expect("it is bound").port();
    let mut sent = vec![0; SIZE_BYTES];
    fastrand::Rng::with_seed(1).fill(&mut sent);
    let copy = sent.clone();
    thread::spawn(move || listener.accept()?.0.write_all(&copy));

    let mut command = Command::new("timeout");
    command.args(["120", "bash", "-c", &format!("cat </dev/tcp/{address}/{port}")]);
    let receiver = host.spawn(command.stdout(Stdio::piped())).expect("it starts");
    let output = receiver.wait_with_output().expect("it ends");
    assert!(output.stdout == sent, "{} bytes arrived", output.stdout.len());
}
