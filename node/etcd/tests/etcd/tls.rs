//! Certificates of the node and of its clients.

use std::fs;
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use crate::client::Client;
use crate::cluster::{Node, eventually, refused};

type Authority = CertifiedIssuer<'static, KeyPair>;

pub fn authority(name: &str) -> Authority {
    let mut parameters = CertificateParams::default();
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.distinguished_name.push(DnType::CommonName, name);
    CertifiedIssuer::self_signed(parameters, KeyPair::generate().unwrap()).unwrap()
}

pub fn issue(authority: &Authority) -> (rcgen::Certificate, KeyPair) {
    let key = KeyPair::generate().unwrap();
    (CertificateParams::new(["test".to_owned()]).unwrap().signed_by(&key, authority).unwrap(), key)
}

/// Whether a client that trusts `trusted`, and has a certificate of `issuer`, can read.
#[allow(deprecated, reason = "the only provider is ring")]
async fn can_read(node: &Node, trusted: &Authority, issuer: Option<&Authority>) -> bool {
    let mut roots = RootCertStore::empty();
    roots.add(trusted.der().clone()).unwrap();
    let builder = ClientConfig::builder().with_root_certificates(roots);
    let config = match issuer.map(issue) {
        Some((own, key)) => builder
            .with_client_auth_cert(vec![own.der().clone()], key.serialize_der().try_into().unwrap())
            .unwrap(),
        None => builder.with_no_client_auth(),
    };
    let stream = TcpStream::connect(("127.0.0.1", node.port)).await.unwrap();
    let Ok(stream) =
        TlsConnector::from(Arc::new(config)).connect("test".try_into().unwrap(), stream).await
    else {
        return false;
    };
    let Ok(client) = Client::over(stream).await else { return false };
    client.try_get("k").await.is_ok()
}

#[tokio::test]
async fn only_clients_of_the_trusted_authority_are_served_also_after_it_changes() {
    let (dir, [first, second]) = (tempfile::tempdir().unwrap(), ["first", "second"].map(authority));
    // As an editor on Windows saves them.
    let write = |name: &str, pem: String| {
        fs::write(dir.path().join(name), format!("\u{feff}{}", pem.replace('\n', "\r\n"))).unwrap()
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
