//! The files of a cluster on disk: created by `init`, read by `load`, and refused if they are
//! invalid.

use std::fs::{self, Permissions};
use std::net::UdpSocket;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use node::config::{Init, init};
use quorate_client::config::{CLUSTER_FILE, Cluster, SECRET_FILE, Secret};

use crate::descriptors::wait_until_free;

fn dir(test: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("config").join(test);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("a writable directory");
    dir
}

fn three_nodes(dir: PathBuf) -> Init {
    let name = "test".to_owned();
    Init { dir, name, nodes: 3, group_count: 1, replication: None, base_port: None }
}

#[test]
fn init_creates_a_cluster_that_loads_and_overwrites_nothing() {
    let dir = dir("init").join("new");
    let file = init(&three_nodes(dir.clone())).expect("an empty directory");
    assert_eq!(file, dir.join(CLUSTER_FILE));
    let (cluster, secret) = Cluster::load_for_node(&file).expect("its own file");
    let clients = Cluster::load(&file).expect("its own file").1.expect("a secret");
    assert_eq!(
        Some(clients.bytes()),
        secret.as_ref().map(Secret::for_clients).as_ref().map(Secret::bytes)
    );
    assert_eq!((cluster.nodes.len(), cluster.replication), (3, 3));
    for node in &cluster.nodes {
        wait_until_free(node.address);
        UdpSocket::bind(node.address).expect("a free port");
        assert!(node.address.port() < 32_768, "Linux could give the port to a client");
    }
    let secret_file = dir.join(SECRET_FILE);
    let mode = fs::metadata(&secret_file).expect("it is there").permissions().mode() & 0o777;
    assert_eq!((mode, secret.is_some()), (0o600, true));

    let before = (fs::read(&file).expect("text"), fs::read(&secret_file).expect("text"));
    let exists = "exists; choose another --dir; no cluster is overwritten";
    let again = || init(&three_nodes(dir.clone())).expect_err("it exists").to_string();
    assert_eq!(again(), format!("{}: {exists}", file.display()));
    assert_eq!(before, (fs::read(&file).expect("text"), fs::read(&secret_file).expect("text")));

    fs::remove_file(&file).expect("it was there");
    assert_eq!(again(), format!("{}: {exists}", secret_file.display()));
    assert!(!file.exists(), "an incomplete set is removed");
    assert_eq!(before.1, fs::read(&secret_file).expect("text"));
}

#[test]
fn init_writes_the_requested_cluster() {
    let dir = dir("init_requested");
    let (replication, base_port) = (Some(3), Some(7001));
    let init_of_five =
        Init { nodes: 5, group_count: 8, replication, base_port, ..three_nodes(dir) };
    init(&init_of_five).expect("valid");
    let text = fs::read_to_string(init_of_five.dir.join(CLUSTER_FILE)).expect("it is there");
    let expected = r#"{
  "cluster": "test",
  "secret_file": "cluster.secret",
  "partitions": 8,
  "replication": 3,
  "encryption": "required",
  "nodes": [
    {"id": 1, "address": "127.0.0.1:7001"},
    {"id": 2, "address": "127.0.0.1:7002"},
    {"id": 3, "address": "127.0.0.1:7003"},
    {"id": 4, "address": "127.0.0.1:7004"},
    {"id": 5, "address": "127.0.0.1:7005"}
  ]
}
"#;
    assert_eq!(text, expected);
}

#[test]
fn init_refuses_invalid_clusters_and_writes_nothing() {
    let dir = dir("init_refused").join("new");
    let valid = three_nodes(dir.clone());
    for (invalid, message) in [
        (
            Init { replication: Some(5), ..valid.clone() },
            "replication: 5 replicas per group, but there are only 3 nodes; lower it, or add nodes",
        ),
        (
            Init { base_port: Some(65534), ..valid.clone() },
            "nodes[2].address: found \"127.0.0.1:65536\"; write HOST:PORT, as in 10.0.0.1:7001, [fd00::1]:7001 or db1.example.com:7001",
        ),
        (
            Init { name: "a\"b".to_owned(), ..valid },
            "cluster: found \"a\\\"b\"; write 1 to 64 letters, digits, dots, hyphens or underscores",
        ),
    ] {
        let error = init(&invalid).expect_err(message).to_string();
        assert_eq!(error, format!("{}: {message}", dir.join(CLUSTER_FILE).display()));
        assert!(!dir.exists());
    }
}

#[test]
fn secret_is_refused_unless_it_is_private_and_complete() {
    let file = init(&three_nodes(dir("secret"))).expect("valid");
    let secret_file = file.with_file_name(SECRET_FILE);
    let refused = || {
        let message = Cluster::load_for_node(&file).expect_err("refused").to_string();
        message.strip_prefix(&format!("{}: ", secret_file.display())).expect("its file").to_owned()
    };

    for mode in [0o640, 0o604, 0o620] {
        fs::set_permissions(&secret_file, Permissions::from_mode(mode)).expect("own file");
        let path = secret_file.display();
        let message =
            format!("the secret is open to other users (mode 0{mode:o}); run chmod 600 {path}");
        assert_eq!(refused(), message);
    }
    fs::set_permissions(&secret_file, Permissions::from_mode(0o600)).expect("own file");
    assert!(Cluster::load_for_node(&file).is_ok());

    const REMEDY: &str = "copy the file from another node; it has 64 hexadecimal digits";
    for (text, found) in [
        ("", "has 0 hexadecimal digits"),
        ("0123", "has 4 hexadecimal digits"),
        ("0123 4567\n", "digit 5 is not hexadecimal"),
        ("\u{fc}", "digit 1 is not hexadecimal"),
    ] {
        fs::write(&secret_file, text).expect("own file");
        assert_eq!(refused(), format!("{found}; {REMEDY}"));
    }
    fs::remove_file(&secret_file).expect("own file");
    assert_eq!(
        refused(),
        format!(
            "the secret for {}: No such file or directory (os error 2); \
             copy it from where `quorate-node init` made it",
            file.display()
        )
    );
}

#[test]
fn missing_cluster_file_is_named() {
    let file = dir("missing").join("c.json");
    let message = Cluster::load(&file).expect_err("missing").to_string();
    assert_eq!(
        message,
        format!(
            "{}: No such file or directory (os error 2); \
             name another with --cluster, or make one with `quorate-node init`",
            file.display()
        )
    );
}

#[test]
fn files_are_read_in_every_encoding_of_windows() {
    let file = init(&three_nodes(dir("encodings"))).expect("valid");
    let load = || {
        let loaded = [Cluster::load_for_node(&file), Cluster::load(&file)];
        let loaded = loaded.map(|loaded| loaded.unwrap_or_else(|error| panic!("{error}")));
        loaded.map(|(cluster, secret)| (cluster, *secret.expect("it has one").bytes()))
    };
    let expected = load();
    for name in ["cluster.json", "cluster.secret", "client.secret"] {
        let path = file.with_file_name(name);
        let text = fs::read_to_string(&path).expect("text").replace('\n', "\r\n");
        let marked = format!("\u{feff}{text}");
        let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [&little[2..], b"\xe9"] {
            fs::write(&path, bytes).expect("own file");
            let refused = Cluster::load_for_node(&file).and(Cluster::load(&file));
            let error = refused.expect_err("it is not text").to_string();
            assert!(error.contains(name) && error.contains("line 1 is not text"), "{error}");
        }
        for bytes in [little, big, marked.into_bytes(), text.into_bytes()] {
            fs::write(&path, &bytes).expect("own file");
            assert_eq!(load(), expected, "{name}: {:?}", &bytes[..4]);
        }
    }
}
