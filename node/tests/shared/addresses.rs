//! Tests run side by side, so each cluster gets an IP address of its own.

use std::fs;
use std::path::Path;

/// Moves the nodes of the `cluster.json` in `dir` from 127.0.0.1 to a random loopback address.
pub fn make_private(dir: &Path) {
    let (file, ip) =
        (dir.join("cluster.json"), quorate_client::loopback::private_ip().expect("randomness"));
    let text = fs::read_to_string(&file).expect("it is there");
    fs::write(file, text.replace("127.0.0.1:", &format!("{ip}:"))).expect("it is ours");
}
