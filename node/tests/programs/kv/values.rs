//! Values from files, and values that look like flags.

use std::fs::{self, File};

use super::{cluster, fed, kv, ran, serving};

#[test]
fn value_comes_from_a_file_or_from_standard_input() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    let stored = || kv(dir.path(), &["get", "k"]).output().expect("it runs").stdout;
    let file = dir.path().join("value");
    let put_file = ["put", "k", "--file", file.to_str().expect("text")];
    let (code, _, error) = ran(kv(dir.path(), &put_file));
    assert!(code == Some(254) && error.contains("value: cannot be read"), "{error}");
    fs::write(&file, b"\xef\xbb\xbfa\0\r\n\xff\n").expect("it is ours");
    assert_eq!(ran(kv(dir.path(), &put_file)).0, Some(0));
    assert_eq!(stored(), b"\xef\xbb\xbfa\0\r\n\xff\n\n");
    // Key and value together may have 64 KiB.
    for value in [&[][..], &[7; 65_535]] {
        assert_eq!(fed(kv(dir.path(), &["put", "k", "--file", "-"]), value).0, Some(0));
        assert!(stored() == [value, b"\n"].concat());
    }
    assert_eq!(fed(kv(dir.path(), &["put", "k", "-"]), b"input").0, Some(0));
    assert_eq!(stored(), b"-\n");

    for path in ["-", "/dev/zero"] {
        let mut endless = kv(dir.path(), &["put", "k", "--file", path]);
        endless.stdin(File::open("/dev/zero").expect("Linux"));
        let (code, _, error) = ran(endless);
        assert!(code == Some(1) && error.contains("too large"), "{error}");
    }
    assert_eq!(stored(), b"-\n");
}

#[test]
fn value_like_help_is_refused_with_the_remedy() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    for words in [&["put", "k", "-h"][..], &["cas", "--absent", "k", "--help"]] {
        let (code, text, error) = ran(kv(dir.path(), words));
        assert_eq!((code, text.as_str(), error.lines().count()), (Some(254), "", 1), "{error}");
        assert!(error.contains("put -- before it"), "{error}");
    }
    assert_eq!(ran(kv(dir.path(), &["put", "k", "--", "-h"])).0, Some(0));
    assert_eq!(ran(kv(dir.path(), &["get", "k"])).1, "-h\n");
    for words in [&["put", "k", "--file=missing"][..], &["put", "k", "--fiel=x"]] {
        let (code, _, error) = ran(kv(dir.path(), words));
        assert_eq!((code, error.lines().count()), (Some(254), 1), "{error}");
    }
    assert_eq!(ran(kv(dir.path(), &["get", "k"])).1, "-h\n");
    let (code, text, _) = ran(kv(dir.path(), &["put", "--help"]));
    assert!(code == Some(0) && text.contains("--file <PATH>"), "{text}");
}
