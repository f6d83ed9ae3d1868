//! Gives the commands of a host another root directory, such as an unpacked image.
//!
//! The directory is the lower layer of an overlay, so it never changes. What a command writes outside the
//! directories of the run is in memory, and ends with that start, as in a new container.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use quorate_scheduler::{guest, isolation};
use rustix::mount::{MountFlags, UnmountFlags, mount, mount_bind_recursive, unmount};
use rustix::process::pivot_root;
use serde::{Deserialize, Serialize};

/// The variable with which process 1 gets its [`Root`], as JSON.
pub(super) const VARIABLE: &str = "CHECKER_ROOT";

/// The place of the layers. Each start has its own file system there.
const LAYERS: &str = "/dev/shm";

/// Where the root of the machine is, until all mounts are made.
const OLD_ROOT: &str = "/.old-root";

const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The root directory of a host. All paths are absolute.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Root {
    /// The directory of the machine that becomes `/`.
    pub dir: PathBuf,
    /// The directories of the machine that keep their paths, outer ones first.
    pub shared: Vec<PathBuf>,
    /// A further path for the working directory.
    pub volume: Option<PathBuf>,
}

/// Enters the root that [`VARIABLE`] names, if any. Needs a mount namespace of its own.
pub(super) fn enter_if_given() -> io::Result<()> {
    let Ok(json) = std::env::var(VARIABLE) else { return Ok(()) };
    let root: Root = serde_json::from_str(&json)?;
    root.enter().map_err(|error| io::Error::other(format!("root {}: {error}", root.dir.display())))
}

/// Returns the process that runs a shell command. An image may have no shell.
pub(super) fn shell(text: &str) -> io::Result<Command> {
    let has_root = std::env::var_os(VARIABLE).is_some();
    let words = if has_root && !Path::new("/bin/sh").exists() {
        plain_words(text).ok_or_else(|| {
            io::Error::other(
                "`root` has no /bin/sh; add one, or make the command one program with its arguments",
            )
        })?
    } else {
        ["sh", "-c", text].map(String::from).to_vec()
    };

    let mut command = Command::new(&words[0]);
    command.args(&words[1..]);
    if has_root {
        command.env_remove(VARIABLE).env("PATH", PATH);
    }
    Ok(command)
}

/// The words of a command that needs no shell; at least one.
fn plain_words(text: &str) -> Option<Vec<String>> {
    let text = text.replace("\\\n", " ");
    if text.trim().contains([';', '&', '|', '<', '>', '$', '`', '\n']) {
        return None;
    }
    let mut words = shlex::split(&text)?;
    if words.first()? == "exec" {
        words.remove(0);
    }
    (!words.first()?.contains('=')).then_some(words)
}

impl Root {
    fn enter(&self) -> io::Result<()> {
        let cwd = std::env::current_dir()?;
        let mut mounts: Vec<(PathBuf, PathBuf)> = Vec::new();
        let mut shared = Vec::from_iter(["/dev", "/proc", "/sys", "/etc/hosts"].map(PathBuf::from));
        shared.extend(self.shared.iter().cloned());
        if guest::is_scheduled() {
            shared.push(isolation::CLOCK_FILE.into());
        }
        for path in shared {
            mounts.push((path.canonicalize()?, path));
        }
        mounts.extend(self.volume.clone().map(|volume| (cwd.clone(), volume)));

        let merged = self.mount_overlay()?;
        let old_root = merged.join(OLD_ROOT.trim_start_matches('/'));
        fs::create_dir(&old_root)?;
        // From now on, a link in the image cannot lead out of it.
        pivot_root(&merged, &old_root)?;
        for (source, target) in mounts {
            let source = Path::new(OLD_ROOT).join(source.strip_prefix("/").unwrap_or(&source));
            bind(&source, &target)
                .map_err(|error| io::Error::other(format!("{}: {error}", target.display())))?;
        }
        if self.shared.iter().any(|dir| self.dir.starts_with(dir) && self.dir != *dir) {
            // Otherwise a command could change the image through that shared directory.
            mount("tmpfs", &self.dir, "tmpfs", MountFlags::RDONLY, None)?;
        }
        unmount(OLD_ROOT, UnmountFlags::DETACH)?;
        fs::remove_dir(OLD_ROOT)?;

        mount("tmpfs", LAYERS, "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, None)?;
        fs::create_dir_all("/tmp")?;
        std::env::set_current_dir(cwd)
    }

    /// Returns the path of the overlay.
    fn mount_overlay(&self) -> io::Result<PathBuf> {
        // Relative paths need no escapes in the options.
        std::env::set_current_dir(&self.dir)?;
        mount("tmpfs", LAYERS, "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, c"size=1g")?;
        for name in ["upper", "work", "merged"] {
            fs::create_dir(Path::new(LAYERS).join(name))?;
        }
        let merged = Path::new(LAYERS).join("merged");
        let options = c"lowerdir=.,upperdir=/dev/shm/upper,workdir=/dev/shm/work,userxattr,xino=on";
        mount("overlay", &merged, "overlay", MountFlags::empty(), options).map_err(|error| {
            io::Error::other(format!(
                "cannot mount an overlay: {error}; that needs Linux 5.11, and no mounts below the directory"
            ))
        })?;
        Ok(merged)
    }
}

fn bind(source: &Path, target: &Path) -> io::Result<()> {
    if source.is_dir() {
        fs::create_dir_all(target)?;
    } else if !target.exists() {
        fs::create_dir_all(target.parent().unwrap_or(target))?;
        // It may be a link to a file that only a container has.
        let _ = fs::remove_file(target);
        File::create_new(target)?;
    }
    Ok(mount_bind_recursive(source, target)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_program_with_its_arguments_needs_no_shell() {
        let words = plain_words("exec db --name 'n 1' \\\n  --peers a=b\n").expect("it is plain");
        assert_eq!(words, ["db", "--name", "n 1", "--peers", "a=b"]);
        for text in ["", "exec", "a && b", "a\nb", "A=1 db", "db $HOME", "db 'open"] {
            assert_eq!(plain_words(text), None, "{text}");
        }
    }
}
