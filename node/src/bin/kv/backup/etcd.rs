//! `kv restore` from a running etcd, or from its snapshot. `kv` has neither gRPC, TLS nor bbolt, so
//! `quorate-etcd export` reads the keys, and passes them on as a backup.

use std::fs::File;
use std::io::ErrorKind;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::super::{Kv, Report, Stop};
use super::verified::Verified;
use node::command_line::Etcd;

const PROGRAM: &str = "quorate-etcd";

/// The bytes by which a file of bbolt is recognized, and their position.
const BOLT_MAGIC: ([u8; 4], u64) = (0xED0C_DAED_u32.to_le_bytes(), 16);

/// Whether this seems to be a snapshot of etcd.
pub(super) fn is_snapshot(file: &Path) -> bool {
    let mut magic = [0; 4];
    file.is_file()
        && File::open(file).and_then(|file| file.read_exact_at(&mut magic, BOLT_MAGIC.1)).is_ok()
        && magic == BOLT_MAGIC.0
}

impl Kv {
    /// Copies the keys and leases of a running etcd into the cluster, which must be empty.
    pub(crate) fn restore_from_etcd(&mut self, etcd: &Etcd) -> Result<Report, Stop> {
        let mut command = Command::new(program());
        command.args(["export", "--timeout-ms", &self.timeout.as_millis().to_string()]);
        for (flag, file) in
            [("--cacert", &etcd.cacert), ("--cert", &etcd.cert), ("--key", &etcd.key)]
        {
            file.iter().for_each(|file| _ = command.arg(flag).arg(file));
        }
        command.args(etcd.without_users.then_some("--without-users"));
        command.envs(etcd.user.iter().map(|user| ("ETCDCTL_USER", user)));
        self.restore_export(command.args(["--", &etcd.url]), "--from-etcd")
    }

    pub(super) fn restore_snapshot(
        &mut self,
        file: &Path,
        skips_hash: bool,
    ) -> Result<Report, Stop> {
        let mut command = Command::new(program());
        command.args(["export", "--snapshot"]).arg(Path::new(".").join(file));
        command.args(skips_hash.then_some("--skip-hash-check"));
        self.restore_export(&mut command, "a snapshot of etcd")
    }

    /// `source`: the words for what `command` reads.
    fn restore_export(&mut self, command: &mut Command, source: &str) -> Result<Report, Stop> {
        // The copy may take long, so report first what can be known without it.
        self.check_one_group()?;
        self.check_target()?;
        let backup = self.export(command, source)?;
        self.restore_verified(&backup)
    }

    fn export(&self, command: &mut Command, source: &str) -> Result<Verified, Stop> {
        let program = PathBuf::from(command.get_program());
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(|error| match error.kind() {
            ErrorKind::NotFound => Stop::failed(format!(
                "{source} needs the program {PROGRAM}, which is neither beside kv nor in PATH; install \
                 the package {PROGRAM}"
            )),
            _ => Stop::failed(format!("{}: cannot be run: {error}", program.display())),
        })?;
        let stream = OwnedFd::from(child.stdout.take().expect("it is piped")).into();
        let name = format!("the output of {PROGRAM}");
        let backup = Verified::of_stream(stream, Path::new(&name), &self.cluster.limits);
        // The program ends without a message if its output was closed.
        let ended = child.wait_with_output().map_err(Stop::failed)?;
        let printed = String::from_utf8_lossy(&ended.stderr);
        if backup.is_err()
            && !ended.status.success()
            && let Some(error) = printed.lines().last()
        {
            let code = if ended.status.code() == Some(254) { 254 } else { 1 };
            return Err(Stop { code, why: Some(error.trim_start_matches("error: ").to_owned()) });
        }
        backup
    }
}

/// Returns the program beside this one, or else its name, for a search in `PATH`.
fn program() -> PathBuf {
    let beside = std::env::current_exe().map(|own| own.with_file_name(PROGRAM));
    beside.ok().filter(|path| path.is_file()).unwrap_or(PROGRAM.into())
}
