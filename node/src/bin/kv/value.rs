//! Values from files, as in `kv put KEY --file PATH`, and values that are too large for `kv`.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use quorate_client::client::{Failure, Outcome};
use quorate_client::config::Limits;
use quorate_client::wire::PAIR_BYTES_MAX;

use super::Stop;
use node::command_line::is_stream;

/// Reads a value from a file or from standard input. Stops one byte after `bytes_max`: then the
/// client refuses the value, and an endless input does not fill the memory.
pub(crate) fn read(file: &Path, bytes_max: usize) -> Result<Vec<u8>, Stop> {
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

/// Whether a request with this key and these values has failed because of the size of the stored value.
/// Only etcd's API writes such values.
pub(crate) fn is_stored_too_large<T>(
    outcome: &Outcome<T>,
    limits: &Limits,
    key: &OsStr,
    values: [&[u8]; 2],
) -> bool {
    matches!(outcome, Outcome::Fail(Failure::TooLarge { size_bytes_max: PAIR_BYTES_MAX }))
        && limits.exceeded(key.as_bytes(), values).is_none()
}

/// Returns the failure for such a value. `command`: the command of etcdctl that can handle it.
pub(crate) fn too_large(command: &str) -> Stop {
    Stop::failed(format!(
        "too large: the key has a value of more than {PAIR_BYTES_MAX} bytes, the limit of kv; use: \
         etcdctl {command}"
    ))
}
