//! Certificates of the node and of its clients.

use std::fs;
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use crate::client::Client;
use crate::cluster::{Node, eventually, refused};
use crate::users::{CHEAP, text};

type Authority = CertifiedIssuer<'static, KeyPair>;

pub(crate) fn authority(name: &str) -> Authority {
    let mut parameters = CertificateParams::default();
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.distinguished_name.push(DnType::CommonName, name);
    CertifiedIssuer::self_signed(parameters, KeyPair::generate().unwrap()).unwrap()
}

type Issued = (rcgen::Certificate, KeyPair);

pub(crate) fn issue(authority: &Authority) -> Issued {
    issue_to("someone", authority)
}

fn issue_to(name: &str, authority: &Authority) -> Issued {
    let mut parameters = CertificateParams::new(["test".to_owned()]).unwrap();
    parameters.distinguished_name.push(DnType::CommonName, name);
    let key = KeyPair::generate().unwrap();
    (parameters.signed_by(&key, authority).unwrap(), key)
}

/// Whether a client that trusts `trusted`, and has a certificate of `issuer`, can read.
async fn can_read(node: &Node, trusted: &Authority, issuer: Option<&Authority>) -> bool {
    let Some(client) = connect(node, trusted, issuer.map(issue)).await else { return false };
    client.try_get("k").await.is_ok()
}

async fn connect(node: &Node, trusted: &Authority, own: Option<Issued>) -> Option<Client> {
    Client::over(handshake(node, trusted, own).await.ok()?).await.ok()
}

#[allow(deprecated, reason = "the only provider is ring")]
async fn handshake(
    node: &Node,
    trusted: &Authority,
    own: Option<Issued>,
) -> std::io::Result<tokio_rustls::client::TlsStream<TcpStream>> {
    let mut roots = RootCertStore::empty();
    roots.add(trusted.der().clone()).unwrap();
    let builder = ClientConfig::builder().with_root_certificates(roots);
    let config = match own {
        Some((own, key)) => builder
            .with_client_auth_cert(vec![own.der().clone()], key.serialize_der().try_into().unwrap())
            .unwrap(),
        None => builder.with_no_client_auth(),
    };
    let stream = TcpStream::connect(("127.0.0.1", node.port)).await.unwrap();
    TlsConnector::from(Arc::new(config)).connect("test".try_into().unwrap(), stream).await
}

#[tokio::test]
async fn automatic_certificate_is_offered_only_without_a_file() {
    let (dir, authority) = (tempfile::tempdir().unwrap(), authority("ca"));
    let (own, key) = issue(&authority);
    fs::write(dir.path().join("crt"), own.pem()).unwrap();
    fs::write(dir.path().join("key"), key.serialize_pem()).unwrap();
    let flags = [
        "--auto-tls",
        "--listen-client-urls=https://127.0.0.1:0",
        "--cert-file=crt",
        "--key-file=key",
    ];
    let node = Node::start(dir.path(), &flags).await;
    eventually("a read", async || can_read(&node, &authority, None).await.then_some(())).await;
    drop(node);
    let node = Node::start(dir.path(), &flags[..2]).await;
    let refusal = handshake(&node, &authority, None).await.unwrap_err().to_string();
    assert!(refusal.contains("UnknownIssuer"), "{refusal}");
}

#[tokio::test]
async fn common_name_is_the_user_only_with_client_cert_auth_and_without_a_token() {
    let (dir, authority) = (tempfile::tempdir().unwrap(), authority("ca"));
    let (own, key) = issue(&authority);
    for (name, pem) in [("crt", own.pem()), ("key", key.serialize_pem()), ("ca", authority.pem())] {
        fs::write(dir.path().join(name), pem).unwrap();
    }
    let url = "--listen-client-urls=https://127.0.0.1:0";
    let flags = [
        "--client-cert-auth",
        url,
        "--cert-file=crt",
        "--key-file=key",
        "--trusted-ca-file=ca",
        CHEAP,
    ];
    let of = async |node: &Node, name| {
        connect(node, &authority, Some(issue_to(name, &authority))).await.unwrap()
    };
    let node = Node::start(dir.path(), &flags).await;
    let (root, a, stranger) = (of(&node, "root").await, of(&node, "a").await, of(&node, "b").await);
    eventually("a read", async || root.try_get("k").await.ok()).await;
    root.enable_users().await;
    let with_token = root.login("a", "pw").await.unwrap();
    for (client, key, expected) in [
        (&root, "secret", "ok"),
        (&a, "a/1", "ok"),
        (&a, "secret", "permission denied"),
        (&stranger, "a/1", "permission denied"),
        (&of(&node, "").await, "a/1", "permission denied"),
        (&with_token, "secret", "permission denied"),
    ] {
        assert_eq!(text(client.try_get(key).await), expected, "{key}");
    }

    drop(node);
    let node = Node::start(dir.path(), &flags[1..]).await;
    let root = of(&node, "root").await;
    eventually("a login", async || root.login("a", "pw").await.ok()).await;
    assert_eq!(text(root.try_get("secret").await), "user name is empty");
}

#[tokio::test]
async fn only_clients_of_the_trusted_authority_are_served_also_after_it_changes() {
    let (dir, [first, second]) = (tempfile::tempdir().unwrap(), ["first", "second"].map(authority));
    // As an editor on Windows saves them.
    let write = |name: &str, pem: String| {
        let saved = format!("\u{feff}{}", pem.replace('\n', "\r\n"));
        fs::write(dir.path().join(name), [saved.as_bytes(), b"friendlyName: M\xfcller\n"].concat())
            .unwrap()
    };
    let install = |authority: &Authority| {
        let (own, key) = issue(authority);
        write("node.pem", own.pem());
        write("node.key", key.serialize_pem());
        write("ca.pem", authority.pem());
    };
    install(&first);
    write("other.key", KeyPair::generate().unwrap().serialize_pem());
    let flags = |key| {
        [
            "--listen-client-urls=https://127.0.0.1:0",
            "--cert-file=node.pem",
            "--trusted-ca-file=ca.pem",
            "--client-cert-auth",
            key,
        ]
    };
    for (key, cause) in
        [("--key-file=other.key", "its own key"), ("--key-file=ca.pem", "no private key")]
    {
        let (code, line) = refused(dir.path(), &flags(key));
        assert!(code == 254 && line.contains(cause), "{line}");
    }
    let node = Node::start(dir.path(), &flags("--key-file=node.key")).await;
    eventually("a read", async || can_read(&node, &first, Some(&first)).await.then_some(())).await;
    assert!(!can_read(&node, &first, None).await && !can_read(&node, &first, Some(&second)).await);
    eventually("a warning", async || node.log().contains("refused a client").then_some(())).await;
    install(&second);
    eventually("new certificates", async || {
        can_read(&node, &second, Some(&second)).await.then_some(())
    })
    .await;
    assert!(!can_read(&node, &second, Some(&first)).await);
}
