//! Single servers for the built-in clients.

use std::net::{IpAddr, Ipv4Addr, TcpListener, TcpStream};
use std::process::{Child, Stdio};

use crate::shared::machine;
use crate::shared::{Project, eventually};

/// A server that ends on drop.
pub(super) struct Server {
    process: Child,
    pub endpoint: String,
}

impl Server {
    /// Runs a shell script that ends with `exec`, and waits until it listens at `$ip` and `$port`.
    /// `port`: the usual one of a client that takes no other. The address belongs to this server alone.
    pub(super) fn start(project: &Project, script: &str, port: Option<u16>) -> Server {
        let ip = IpAddr::V4(Ipv4Addr::new(127, fastrand::u8(100..), fastrand::u8(..), 1));
        let free = || TcpListener::bind((ip, 0)).and_then(|listener| listener.local_addr());
        let port = port.unwrap_or_else(|| free().expect("a free port").port());

        let mut shell = project.bash();
        shell.args(["-ec", &format!("exec >server.log 2>&1; {script}")]).stdin(Stdio::null());
        shell.env("ip", ip.to_string()).env("port", port.to_string());
        let process = shell.spawn().expect("bash starts");
        let mut server = Server { process, endpoint: format!("{ip}:{port}") };
        eventually("the server listens", || {
            let status = server.process.try_wait().expect("it is our child");
            assert!(status.is_none(), "{}", project.read("server.log"));
            TcpStream::connect((ip, port)).is_ok()
        });
        server
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.process.kill().expect("it is our child");
        self.process.wait().expect("it is our child");
    }
}

/// Reports a skipped test unless this shell command succeeds, which looks for `what`.
pub(super) fn has(project: &Project, what: &str, test: &str) -> bool {
    let output = project.bash().args(["-c", test]).output().expect("bash starts");
    if !output.status.success() {
        machine::skip(&format!("changed results of {what}, which is not installed"));
    }
    output.status.success()
}
