//! The page docs/reference/security.md.

use std::fs;
use std::path::Path;

use crate::client::http;
use crate::cluster::{Node, eventually};

/// For each row of the page's tables, in order: words of that row, and the test that checks it.
const ROWS: [(&str, &str); 25] = [
    ("a machine without a secret", "packets_without_the_right_tag_are_refused"),
    ("a holder of `client.secret`", "tokens_and_changes_of_rights_hold_at_all_nodes_at_once"),
    ("not act as a node", "secret_of_clients_gives_no_key_between_nodes"),
    ("a holder of `cluster.secret`", "secret_is_replaced_while_a_client_writes"),
    ("only holders of a certificate", "only_a_holder_of_a_certificate_gets_the_secret"),
    ("must contain the address", "certificate_must_name_the_machine_that_shows_it"),
    ("--peer-skip-client-san-verification", "flag_of_etcd_accepts_a_certificate_from_any_machine"),
    ("changed from `http` to `https`", "peer_port_follows_a_change_to_https"),
    ("beyond loopback", "bad_start_gets_one_line_and_changes_no_file"),
    (
        "until all initial members have started",
        "flags_give_the_secret_only_while_another_founder_may_lack_it",
    ),
    ("with the default token", "default_token_gives_the_secret_only_to_the_address_of_a_founder"),
    (
        "after `member add`",
        "without_certificates_only_an_awaited_member_at_its_address_gets_the_secret",
    ),
    ("the port is closed", "automatic_certificates_form_a_cluster_whose_peer_ports_then_close"),
    ("without authentication", "bad_start_gets_one_line_and_changes_no_file"),
    (
        "a client without a certificate",
        "only_clients_of_the_trusted_authority_are_served_also_after_it_changes",
    ),
    (
        "`--client-cert-auth`",
        "common_name_is_the_user_only_with_client_cert_auth_and_without_a_token",
    ),
    ("a client without a user, with authentication", "each_call_needs_its_rights"),
    ("get a member list", "client_without_a_user_learns_only_the_urls_that_it_has_reached"),
    ("the keys of its roles", "leases_compactions_and_the_status_need_rights"),
    ("after the revocation of a right", "tokens_and_changes_of_rights_hold_at_all_nodes_at_once"),
    ("a user with the role `root`", "each_call_needs_its_rights"),
    ("each list in a request", "every_list_of_a_request_has_a_bound"),
    ("`--listen-metrics-urls`", "metrics_port_serves_no_key"),
    ("Any user compacts", "legacy_access_restores_the_rights_of_0_3"),
    ("The peer port checks neither", "requests_of_0_3_get_its_replies_with_legacy_access"),
];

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
fn each_row_has_a_test() {
    let node = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let sources = sources(node);
    let page = fs::read_to_string(node.join("../docs/reference/security.md")).unwrap();
    let tables = page.split("\n\n").filter(|paragraph| paragraph.starts_with('|'));
    // A table starts with its header and a line of dashes.
    let rows = Vec::from_iter(tables.flat_map(|table| table.lines().skip(2)));
    assert_eq!(rows.len(), ROWS.len(), "{rows:#?}");

    for (row, (words, test)) in rows.into_iter().zip(ROWS) {
        assert!(row.contains(words), "expected {words:?} in {row}");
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
