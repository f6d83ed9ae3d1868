//! The systems that are built into this program: their descriptions, and the files beside them.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::{fs, io};

use super::Source;
use crate::nodes::Error;

/// The directory with the files beside a built-in description, in that of the nodes.
pub const UNPACKED: &str = "description";

/// A description that is part of this program.
pub(super) struct Entry {
    pub name: &'static str,
    pub text: &'static str,
    /// The names and contents of the files that the description expects in its directory.
    pub companions: &'static [(&'static str, &'static str)],
}

macro_rules! entry {
    ($name:literal $(, $companion:literal)*) => {
        Entry {
            name: $name,
            text: include_str!(concat!("catalogue/", $name, ".toml")),
            companions: &[$(($companion, include_str!(concat!("catalogue/", $companion)))),*],
        }
    };
}

pub(super) const ALL: &[Entry] = &[
    Entry { name: "etcd", text: include_str!("etcd.toml"), companions: &[] },
    Entry { name: "redis", text: include_str!("redis.toml"), companions: &[] },
    Entry { name: "postgres", text: include_str!("postgres.toml"), companions: &[] },
    entry!("quorate-etcd"),
    entry!("postgres-replica"),
    entry!("valkey"),
    entry!("consul", "checker_protocol.py", "consul_client.py"),
    entry!("galera", "checker_protocol.py", "mariadb_client.py", "mariadb.sql"),
    entry!("mariadb", "checker_protocol.py", "mariadb_client.py", "mariadb.sql"),
    entry!("mongodb", "checker_protocol.py", "mongodb_client.py"),
    entry!("nats", "checker_protocol.py", "nats_client.py"),
    entry!("zookeeper", "checker_protocol.py", "zookeeper_client.py"),
    entry!("rabbitmq", "rabbitmq_client.py"),
    entry!("pysyncobj", "embedded.py", "pysyncobj_store.py"),
    entry!("sqlite", "embedded.py", "sqlite_store.py"),
    entry!("leveldb", "embedded.py", "leveldb_store.py"),
    entry!("zodb", "embedded.py", "zodb_store.py"),
    entry!("duckdb", "embedded.py", "duckdb_store.py"),
    entry!("durus", "embedded.py", "durus_store.py"),
    entry!("kuzu", "embedded.py", "kuzu_store.py"),
    entry!("maelstrom"),
];

pub(super) fn find(name: &str) -> Option<&'static Entry> {
    ALL.iter().find(|entry| entry.name == name)
}

/// Finds a system by a name such as `SQLite` or `PostgreSQL`, unless a file has that name.
pub(super) fn find_by_product_name(name: &str) -> Option<&'static Entry> {
    if Path::new(name).is_file() {
        return None;
    }
    find(&name.to_lowercase().replace("postgresql", "postgres"))
}

impl Entry {
    /// The contents of the files beside the description, by name.
    pub(super) fn companions(&self) -> BTreeMap<String, String> {
        self.companions.iter().map(|(name, text)| (name.to_string(), text.to_string())).collect()
    }
}

impl Source {
    /// Returns the directory of the description. For a built-in one with files beside it, writes
    /// these to a new directory in `dir`.
    pub(super) fn unpack(&self, dir: &Path) -> Result<String, Error> {
        if self.companions.is_empty() {
            return Ok(self.here().to_string());
        }
        let dir = dir.canonicalize().map_err(Error::io(dir))?.join(UNPACKED);
        write_files(&dir, &self.companions)?;
        Ok(dir.to_string_lossy().into_owned())
    }
}

/// Writes the files of a description, by their names, into `dir`.
pub(super) fn write_files(dir: &Path, files: &BTreeMap<String, String>) -> Result<(), Error> {
    fs::create_dir_all(dir).map_err(Error::io(dir))?;
    for (name, text) in files {
        let file = dir.join(name);
        let write = || {
            // The names of a replay come from a file.
            if !super::portable::is_below(name) {
                return Err(io::Error::other(
                    "expected a path below the directory of the description",
                ));
            }
            fs::create_dir_all(file.parent().unwrap_or(dir))?;
            fs::write(&file, text)?;
            fs::set_permissions(&file, fs::Permissions::from_mode(0o755))
        };
        write().map_err(Error::io(&file))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transactions::Level;

    #[test]
    fn descriptions_are_valid_with_each_choice() {
        for entry in ALL {
            let source = Source::read(entry.name, &[]).expect("it is valid");
            for (setting, values) in source.description().choices.clone() {
                for value in values {
                    Source::read(entry.name, &[format!("{setting}={value}")]).expect("it is valid");
                }
            }
        }
    }

    #[test]
    fn repeatable_read_of_postgres_promises_snapshot_isolation() {
        for (set, level) in [
            ("isolation=serializable", "serializable"),
            ("isolation=repeatable-read", "snapshot-isolation"),
            ("isolation=snapshot-isolation", "snapshot-isolation"),
            ("isolation=repeatable-read promise=serializable", "serializable"),
        ] {
            let set: Vec<String> = set.split(' ').map(String::from).collect();
            let source = Source::read("postgres", &set).expect("it is valid");
            assert_eq!(source.promise().map(Level::name).as_deref(), Some(level));
        }
    }

    #[test]
    fn stale_reads_are_documented_only_with_a_weak_setting() {
        for (name, weak) in [
            ("etcd", "reads=serializable"),
            ("quorate-etcd", "reads=serializable"),
            ("consul", "reads=stale"),
            ("galera", "sync_wait=0"),
            ("mongodb", "read_concern=local"),
            ("nats", "reads=direct"),
            ("zookeeper", "reads=local"),
        ] {
            let documented = |set: &[String]| {
                Source::read(name, set).expect("it is valid").documented("register", &[], 3)
            };
            assert_eq!(documented(&[]), [], "{name}");
            assert!(
                documented(&[weak.to_string()])[0].to_string().contains("stale reads"),
                "{name}"
            );
        }
    }

    #[test]
    fn stale_reads_of_nats_are_documented_only_if_its_leader_can_be_cut_off() {
        use crate::faults::kinds::{kill::KILL, partition::PARTITION};

        let nats = Source::read("nats", &[]).expect("it is valid");
        assert_eq!(nats.documented("register", &[KILL], 3), []);
        assert!(
            nats.documented("register", &[PARTITION], 3)[0].to_string().contains("stale reads")
        );
    }
}
