//! The steps that replace the secret of a running cluster. Each changes only files.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::{Path, PathBuf};

use clap::ValueEnum;

use super::{CLIENT_SECRET_FILE, Error, Secret, create, secret_of_nodes};

/// A step of the change of a secret. All nodes must have loaded one step before any gets the next.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum Step {
    /// Append a new secret, which nodes accept but do not use yet
    Add,
    /// Exchange the two secrets, so that nodes use the other one; replace client.secret
    Switch,
    /// Remove the secret that is not in use
    Drop,
}

/// Changes the secrets of the cluster in `file`. Returns the paths of the changed files, and a line about the
/// secrets, so that a repeated or a skipped step does not go unnoticed.
pub fn rotate(file: &Path, step: Step) -> Result<(Vec<PathBuf>, String), Error> {
    let (path, secret) = secret_of_nodes(file, "this cluster has no secret to change")?;
    let next = match (step, secret.second()) {
        (Step::Add, None) => {
            let failed =
                |error| Error::new(&path, "", error, "check the random generator of the system");
            secret.with_second(Some(&Secret::fresh().map_err(failed)?))
        }
        (Step::Switch, Some(second)) => second.with_second(Some(&secret)),
        (Step::Drop, Some(_)) => secret.with_second(None),
        (Step::Add, Some(_)) => {
            // The file does not show which secret is the new one, and a second switch undoes the
            // first.
            let remedy = "finish that change first, one step at a time; kv status shows which \
                          secret the nodes use, and quorate-node secret --help the steps";
            return Err(Error::new(&path, "", "has two secrets already", remedy));
        }
        (_, None) => {
            return Err(Error::new(&path, "", "has only one secret", "start with `secret add`"));
        }
    };
    let mut files = vec![(path.clone(), next.text())];
    let of_clients = path.with_file_name(CLIENT_SECRET_FILE);
    if step == Step::Switch && of_clients.exists() {
        // First, so that the step can be repeated after a failure: nodes accept both secrets.
        files.insert(0, (of_clients, next.for_clients().text()));
    }
    for (path, text) in &files {
        let remedy = "run this as a user who may write to its directory";
        replace(path, text).map_err(|error| Error::new(path, "", error, remedy))?;
    }
    let [before, after] = [&secret, &next].map(|it| it.names().collect::<Vec<String>>());
    let done = match step {
        Step::Add => format!("added secret {}; {} stays in use", after[1], after[0]),
        Step::Switch => format!("secret {} is in use instead of {}", after[0], after[1]),
        Step::Drop => format!("dropped secret {}; {} stays in use", before[1], after[0]),
    };
    let line = format!(
        "{done}. Copy the changed files to all hosts that have them, and send the nodes SIGHUP"
    );
    Ok((files.into_iter().map(|(path, _)| path).collect(), line))
}

/// Replaces the contents of a file at once and durably. Keeps its owner and mode, and links to it.
fn replace(file: &Path, text: &str) -> io::Result<()> {
    let file = fs::canonicalize(file)?;
    let (before, draft) = (fs::metadata(&file)?, file.with_added_extension("new"));
    // An earlier attempt may have left it.
    let _ = fs::remove_file(&draft);
    create(&draft, 0o600, text)?;
    let replaced = chown(&draft, Some(before.uid()), Some(before.gid()))
        .and_then(|()| fs::set_permissions(&draft, before.permissions()))
        .and_then(|()| File::open(&draft)?.sync_all())
        .and_then(|()| fs::rename(&draft, &file));
    replaced.inspect_err(|_| drop(fs::remove_file(&draft)))?;
    File::open(file.parent().expect("a file is in a directory"))?.sync_all()
}
