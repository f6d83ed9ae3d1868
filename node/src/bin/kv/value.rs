//! Values from files: `kv put KEY --file PATH`.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use super::arguments::is_stream;
use super::{Stop, complain};

/// Reads a value from a file or from standard input. Stops one byte after `bytes_max`: then the
/// client refuses the value, and an endless input does not fill the memory.
pub fn read(file: &Path, bytes_max: usize) -> Result<Vec<u8>, Stop> {
    let (mut value, limit) = (Vec::new(), bytes_max as u64 + 1);
    let read = match is_stream(file) {
        true => io::stdin().take(limit).read_to_end(&mut value),
        false => File::open(file).and_then(|file| file.take(limit).read_to_end(&mut value)),
    };
    read.map(|_| value).map_err(|error| {
        Stop::from(format!(
            "{}: cannot be read: {error}; check the path after --file",
            file.display()
        ))
    })
}

/// Warns if a value was probably meant as the flag. It stays a value, as scripts expect.
pub fn warn_if_like_flag(value: &OsStr) {
    if value == "--file" || value.as_bytes().starts_with(b"--file=") {
        complain("warning: --file is taken as the value; to read a file, write: --file PATH");
    }
}
