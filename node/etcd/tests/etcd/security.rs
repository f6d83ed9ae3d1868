//! The page docs/reference/security.md.

use std::fs;
use std::path::Path;

use crate::client::http;
use crate::cluster::{Node, eventually};

fn sources(dir: &Path) -> String {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let text = |path: std::path::PathBuf| {
        if path.is_dir() {
            sources(&path)
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            fs::read_to_string(path).unwrap()
        } else {
            String::new()
        }
    };
    paths.map(text).collect()
}

#[test]
fn each_row_names_a_test() {
    let node = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let sources = sources(node);
    let page = fs::read_to_string(node.join("../docs/reference/security.md")).unwrap();
    let rows = page.lines().filter(|line| line.starts_with("| ") && !line.ends_with("| test |"));
    let tests = Vec::from_iter(rows.map(|row| row.rsplit('`').nth(1).unwrap()));
    assert!(tests.len() >= 20, "{tests:?}");
    for test in tests {
        assert!(sources.contains(&format!("fn {test}()")), "{test}");
    }
}

#[tokio::test]
async fn metrics_port_serves_no_key() {
    let (node, client, _dir) = Node::single(&["--listen-metrics-urls=http://127.0.0.1:0"]).await;
    client.put("k", "v").await;
    let port = eventually("the port is logged", async || {
        let log = node.log();
        let line = log.lines().find(|line| line.contains("serves metrics"))?;
        line.rsplit(':').next()?.parse().ok()
    })
    .await;
    let read = |port| http(port, "POST /v3/kv/range", "", r#"{"key": "aw=="}"#).0;
    assert_eq!([read(node.port), read(port)], [200, 404]);
    assert_eq!(http(port, "GET /metrics", "", "").0, 200);
}
