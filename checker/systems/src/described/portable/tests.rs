use std::os::unix::fs::{PermissionsExt, symlink};

use super::*;

/// A description in the subdirectory `db` of a temporary directory.
struct Project(tempfile::TempDir);

impl Project {
    fn with(files: &[(&str, &str)]) -> Project {
        let project = Project(tempfile::tempdir().expect("a directory"));
        for (name, text) in files {
            fs::create_dir_all(project.path(name).parent().expect("a directory")).expect("ours");
            fs::write(project.path(name), text).expect("ours");
            // The umask may be strict.
            for path in Path::new(name).ancestors() {
                project.chmod(path, 0o755);
            }
        }
        project
    }

    fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.0.path().join("db").join(name)
    }

    fn chmod(&self, name: impl AsRef<Path>, mode: u32) {
        fs::set_permissions(self.path(name), fs::Permissions::from_mode(mode)).expect("ours");
    }

    fn source(&self, description: &str) -> Source {
        fs::write(self.path("db.toml"), description).expect("ours");
        Source::read(&self.path("db.toml").to_string_lossy(), &[]).expect("valid")
    }
}

fn names<T>(files: &BTreeMap<String, T>) -> String {
    Vec::from_iter(files.keys().cloned()).join(" ")
}

#[test]
fn named_and_imported_files_are_selected_and_mentioned_ones_are_listed() {
    let project = Project::with(&[
        (
            "main.py",
            "import os, key_value as kv # import local\nfrom lib import log\nopen('prod.ini')",
        ),
        ("key_value.py", ""),
        ("lib/__init__.py", ""),
        ("lib/log.py", "from .crc import (\n  crc32,\n)"),
        ("lib/crc.py", ""),
        ("src/wipe.sh", "node $dir/wipe.js prod.ini"),
        ("src/wipe.js", "const files = require('../lib/files')"),
        ("lib/files.js", ""),
        ("db.conf", ""),
        ("local.py", ""),
        ("prod.ini", ""),
        ("notes.txt", ""),
        ("unrelated.txt", ""),
        ("../outside", ""),
    ]);
    let source = project.source(
        "store = ['python3', '-m', 'main', './db.conf'] # see notes.txt\n\
         faults.wipe.run = 'sh {{here}}/src/wipe.sh ../outside'",
    );
    let selection = source.select_files(&[]).expect("nothing is included");
    assert_eq!(
        names(&selection.files),
        "db.conf db.toml key_value.py lib/__init__.py lib/crc.py lib/files.js lib/log.py main.py \
         src/wipe.js src/wipe.sh"
    );
    assert_eq!(names(&selection.omitted), "local.py notes.txt prod.ini");

    let again = source.portable(&selection).select_files(&[]).expect("nothing is included");
    assert_eq!(again.files, selection.files);
}

#[test]
fn private_file_is_selected_only_on_request() {
    let plain = [
        ".env",
        ".aws/config",
        "id_rsa",
        "tls/Server.KEY",
        "api_key.txt",
        "mine",
        "closed/a",
        "../outside",
    ];
    let project = Project::with(&plain.map(|name| (name, "")));
    project.chmod("mine", 0o640);
    project.chmod("closed", 0o700);
    fs::write(project.path("account.json"), "\"-----BEGIN EC PRIVATE KEY-----").expect("ours");
    project.chmod("account.json", 0o644);
    for (link, target) in
        [("settings", ".env"), ("cloud", ".aws"), ("far", "../outside"), ("open", "closed/a")]
    {
        symlink(target, project.path(link)).expect("ours");
    }

    for (omission, private) in [
        (Omission::Hidden, ".env .aws/config"),
        (Omission::Secret, "id_rsa tls/Server.KEY api_key.txt account.json"),
        (Omission::Mode, "mine closed/a"),
        (Omission::Link, "settings cloud/config far open"),
    ] {
        for name in private.split(' ') {
            let source = project.source(&format!("store = ['cat', '{name}']"));
            let selection = source.select_files(&[]).expect("nothing is included");
            assert_eq!(names(&selection.files), "db.toml");
            assert_eq!(selection.omitted, [(name.to_string(), omission)].into());

            let selection = source.select_files(&[Path::new(name)]).expect("it is text");
            assert!(selection.files.contains_key(name) && selection.omitted.is_empty(), "{name}");
        }
    }
}

#[test]
fn only_text_files_below_the_description_can_be_included() {
    let project = Project::with(&[("lib/a", ""), ("../outside", "")]);
    fs::write(project.path("server"), [0xff]).expect("ours");
    let source = project.source("store = ['./server']");
    for path in ["missing", "lib", "../outside", "server"].map(Path::new) {
        assert_eq!(source.select_files(&[path]).err(), Some(path));
    }
    let selection = source.select_files(&[]).expect("nothing is included");
    assert_eq!(selection.omitted["server"], Omission::NotText);
}
