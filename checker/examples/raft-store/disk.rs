//! Durable writes to the two files of a node, in the current directory.

use std::fs;
use std::io::{self, ErrorKind, Write};

use crate::host::File;

pub(crate) struct Disk {
    /// The log, if it was opened since the last replacement of a file.
    log: Option<fs::File>,
}

impl Disk {
    pub(crate) fn open() -> io::Result<Disk> {
        // The previous process may have ended between a rename and its sync.
        sync_directory()?;
        Ok(Disk { log: None })
    }

    /// Returns the contents of a file. A missing file is empty.
    pub(crate) fn read(&self, file: File) -> io::Result<String> {
        match fs::read(name(file)) {
            Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
            Err(error) => Err(error),
        }
    }

    pub(crate) fn replace(&mut self, file: File, text: &str) -> io::Result<()> {
        let new_name = format!("{}.new", name(file));
        let mut new = fs::File::create(&new_name)?;
        new.write_all(text.as_bytes())?;
        new.sync_all()?;

        fs::rename(new_name, name(file))?;
        sync_directory()?;
        self.log = None;
        Ok(())
    }

    pub(crate) fn append_to_log(&mut self, text: &str) -> io::Result<()> {
        let log = match &mut self.log {
            Some(log) => log,
            None => self.log.insert(fs::File::options().append(true).open(name(File::Log))?),
        };
        log.write_all(text.as_bytes())?;
        log.sync_data()
    }
}

fn name(file: File) -> &'static str {
    match file {
        File::Log => "log",
        File::Snapshot => "snapshot",
    }
}

fn sync_directory() -> io::Result<()> {
    fs::File::open(".")?.sync_all()
}
