//! `kv restore --from-etcd`. `kv` has neither gRPC nor TLS, so `quorate-etcd export` reads the keys, and
//! passes them on as a backup.

use std::io::ErrorKind;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::super::{Kv, Report, Stop};
use super::verified::Verified;
use node::internal::Etcd;

const PROGRAM: &str = "quorate-etcd";

impl Kv {
    /// Copies the keys and leases of a running etcd into the cluster, which must be empty.
    pub fn restore_from_etcd(&mut self, etcd: &Etcd) -> Result<Report, Stop> {
        // The copy may take long, so report first what can be known without it.
        self.check_one_group()?;
        self.check_empty()?;
        let backup = self.export(etcd)?;
        self.restore_verified(&backup)
    }

    fn export(&self, etcd: &Etcd) -> Result<Verified, Stop> {
        let program = program();
        let mut command = Command::new(&program);
        command.args(["export", "--timeout-ms", &self.timeout.as_millis().to_string()]);
        for (flag, file) in
            [("--cacert", &etcd.cacert), ("--cert", &etcd.cert), ("--key", &etcd.key)]
        {
            file.iter().for_each(|file| _ = command.arg(flag).arg(file));
        }
        command.envs(etcd.user.iter().map(|user| ("ETCDCTL_USER", user)));
        command.args(["--", &etcd.url]);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(|error| match error.kind() {
            ErrorKind::NotFound => Stop::failed(format!(
                "--from-etcd needs the program {PROGRAM}, which is neither beside kv nor in PATH; install \
                 the package {PROGRAM}"
            )),
            _ => Stop::failed(format!("{}: cannot be run: {error}", program.display())),
        })?;
        let stream = OwnedFd::from(child.stdout.take().expect("it is piped")).into();
        let name = format!("the output of {PROGRAM}");
        let backup = Verified::of_stream(stream, Path::new(&name), &self.cluster.limits);
        // The program ends without a message if its output was closed.
        let ended = child.wait_with_output().map_err(Stop::failed)?;
        match String::from_utf8_lossy(&ended.stderr).lines().next() {
            Some(why) if backup.is_err() => {
                let code = if ended.status.code() == Some(254) { 254 } else { 1 };
                Err(Stop { code, why: Some(why.trim_start_matches("error: ").to_owned()) })
            }
            _ => backup,
        }
    }
}

/// Returns the program beside this one, or else its name, for a search in `PATH`.
fn program() -> PathBuf {
    let beside = std::env::current_exe().map(|own| own.with_file_name(PROGRAM));
    beside.ok().filter(|path| path.is_file()).unwrap_or(PROGRAM.into())
}
