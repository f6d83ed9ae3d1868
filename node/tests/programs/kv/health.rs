//! `kv health`.

use serde_json::{Value, json};

use super::{cluster_of_groups, kv, nodes_with_different_groups, ran, serving};

#[test]
#[ignore = "slow"]
fn health_fails_as_soon_as_one_group_has_no_majority() {
    let (dir, [one, two, _three, _four]) = nodes_with_different_groups();
    drop(one);
    let healthy = ran(kv(dir.path(), &["health", "--timeout-ms", "60000"]));
    assert_eq!(healthy, (Some(0), "serving: 4 of 4 groups\n".into(), String::new()));
    // Nodes 3 and 4 are the majority of group 2, but not of group 0.
    drop(two);
    let (code, text, _) = ran(kv(dir.path(), &["health", "--json", "--timeout-ms", "3000"]));
    let health: Value = text.parse().expect("one object");
    assert!(code == Some(1) && health["outcome"] == "fail" && health["groups"] == 4, "{text}");
    let failed = health["not_serving"].as_array().expect("a list");
    assert!(failed[0]["group"] == 0 && health["serving"] == 4 - failed.len(), "{text}");
    let (code, _, error) = ran(kv(dir.path(), &["health", "--timeout-ms", "100"]));
    assert!(code == Some(1) && error.contains("of 4 groups; not group 0"), "{error}");
}

#[test]
fn health_reaches_all_groups_and_writes_nothing() {
    let dir = cluster_of_groups(1, 32);
    let _node = serving(dir.path());
    let json = |word| ran(kv(dir.path(), &[word, "--json"])).1.parse::<Value>().expect("JSON");
    let entries = || {
        let groups = json("status")["groups"].as_array().expect("a list").clone();
        groups.iter().map(|group| group["accepted"].as_u64().expect("a number")).sum::<u64>()
    };
    let before = entries();
    let expected = json!({"outcome": "ok", "groups": 32, "serving": 32, "not_serving": []});
    assert_eq!((json("health"), entries()), (expected, before));
}
