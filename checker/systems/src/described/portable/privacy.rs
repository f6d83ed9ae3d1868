//! Recognises files that may contain secrets, which a bundle takes only at the user's request.
//!
//! A bundle leaves out:
//!
//! - hidden files and directories, such as `.env` and `.aws/config`;
//! - files that look like keys or passwords, such as `id_rsa`, `tls.key` and `credentials.json`,
//!   and any text with a private key beside the description;
//! - files and directories that not all users may read, as with mode 600 or 640;
//! - links to such files, or out of the directory;
//! - files that only a comment or a program mentions, such as a `settings.ini` that the client
//!   opens;
//! - `run/capture.pcapng`, `run/nodes/messages.jsonl`, and their bytes in the timeline;
//! - `run/calls.txt`, and the call in `results.json` at which a replay differed, because traced
//!   system calls can reveal any file.

use std::fmt;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

/// Words anywhere in the name of a file or directory with secrets.
const SECRET_WORDS: [&str; 22] = [
    "apikey",
    "credential",
    "credentials",
    "creds",
    "dsa",
    "ecdsa",
    "ed25519",
    "env",
    "htpasswd",
    "kubeconfig",
    "netrc",
    "passwd",
    "password",
    "passwords",
    "pgpass",
    "private",
    "privkey",
    "rsa",
    "secret",
    "secrets",
    "token",
    "tokens",
];

/// Words at the end of such a name, or before an extension: `tls.key` and `api_key.txt`, but not `key_value.py`.
const SECRET_ENDINGS: [&str; 11] =
    ["gpg", "jks", "kdbx", "key", "keyfile", "keytab", "p12", "pem", "pfx", "ppk", "tfvars"];

/// The bit of a mode that lets all users read.
pub const READABLE_BY_ALL: u32 = 0o004;

/// The reason why a bundle leaves out a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Omission {
    /// Its name, or that of one of its directories, starts with a dot.
    Hidden,
    /// Its name is usual for keys or passwords, or it contains a private key.
    Secret,
    /// Its mode, or that of one of its directories, keeps other users out.
    Mode,
    /// It is a link to a file that is private, missing, or outside the directory.
    Link,
    /// Nothing shows that the system needs it.
    Undeclared,
    /// `test.json` cannot hold it, even on request.
    NotText,
}

impl Omission {
    /// Checks each part of a relative path.
    pub fn of_name(path: &Path) -> Option<Omission> {
        path.iter().find_map(|part| {
            let part = part.to_string_lossy().to_lowercase();
            if part.starts_with('.') {
                return Some(Omission::Hidden);
            }
            is_name_of_secret(&part).then_some(Omission::Secret)
        })
    }

    /// Checks the file `name` below `root`, its directories, and the target of a link. `public_mode`: the
    /// bits that their modes must have.
    pub fn of_file(root: &Path, name: &Path, public_mode: u32) -> Option<Omission> {
        let is_restricted = |path: &Path| {
            let file = root.join(path).metadata();
            file.is_ok_and(|file| file.permissions().mode() & public_mode != public_mode)
        };
        let check = |name: &Path| {
            let mut paths = name.ancestors().filter(|path| *path != Path::new(""));
            Omission::of_name(name).or(paths.any(is_restricted).then_some(Omission::Mode))
        };
        if let Some(omission) = check(name) {
            return Some(omission);
        }

        let (Ok(root), Ok(target)) = (root.canonicalize(), root.join(name).canonicalize()) else {
            return Some(Omission::Link);
        };
        match target.strip_prefix(root) {
            Ok(target) if check(target).is_none() => None,
            _ => Some(Omission::Link),
        }
    }

    /// Looks for a private key of PEM, OpenSSH or PGP.
    pub(super) fn of_text(text: &str) -> Option<Omission> {
        let starts_key = |line: &str| line.contains("-----BEGIN ") && line.contains("PRIVATE KEY");
        text.lines().any(starts_key).then_some(Omission::Secret)
    }
}

impl fmt::Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Omission::Hidden => "hidden",
            Omission::Secret => "looks like a key or a password",
            Omission::Mode => "not readable by all users",
            Omission::Link => "links to a private file, or out of the directory",
            Omission::Undeclared => "neither named by the description nor imported",
            Omission::NotText => "not a readable text file below 1 MiB; send it separately",
        })
    }
}

fn is_name_of_secret(name: &str) -> bool {
    name.split('.').any(|part| {
        let words = Vec::from_iter(part.split(|c: char| !c.is_alphanumeric()));
        words.iter().any(|word| SECRET_WORDS.contains(word))
            || words.last().is_some_and(|word| SECRET_ENDINGS.contains(word))
    })
}
