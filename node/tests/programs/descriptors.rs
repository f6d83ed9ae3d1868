//! Closed sockets and pipes. A child that another test is starting has a copy of every descriptor
//! until it calls `exec`, so `drop` may return before one is closed.

use std::io::{self, PipeWriter};
use std::net::{SocketAddr, UdpSocket};
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, thread};

/// Returns a pipe that has no reader in any process.
pub(crate) fn closed_pipe() -> PipeWriter {
    let (reader, mut writer) = io::pipe().expect("a pipe");
    drop(reader);
    let error = io::copy(&mut io::repeat(0), &mut writer).expect_err("the input has no end");
    assert_eq!(error.kind(), io::ErrorKind::BrokenPipe);
    writer
}

/// Waits until no UDP socket has this address. To try `bind` would occupy it again.
pub(crate) fn wait_until_free(address: SocketAddr) {
    let SocketAddr::V4(address) = address else { panic!("{address} is not IPv4") };
    let ip = u32::from_ne_bytes(address.ip().octets());
    let entry = format!(": {ip:08X}:{:04X} ", address.port());
    let deadline = Instant::now() + Duration::from_secs(60);
    while fs::read_to_string("/proc/net/udp").expect("Linux").contains(&entry) {
        assert!(Instant::now() < deadline, "{address} stays in use");
        thread::sleep(Duration::from_millis(5));
    }
}

#[test]
fn free_addresses_can_be_bound_while_another_thread_starts_programs() {
    let starter = thread::spawn(|| {
        for _ in 0..100 {
            Command::new("true").status().expect("it runs");
        }
    });
    while !starter.is_finished() {
        let address = quorate_client::loopback::free_addresses(1).expect("an address")[0];
        UdpSocket::bind(address).expect("it is free");
    }
    starter.join().expect("all programs ran");
}
