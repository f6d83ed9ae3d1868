//! Decides who gets the secret of the cluster. docs/reference/security.md states these rules.

use std::io;
use std::path::PathBuf;
use std::sync::Mutex;

use quorate_core::protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::caller::Caller;
use super::{EXISTING, NONE, OTHER, REFUSED};
use crate::cli::{DEFAULT_TOKEN, Members};
use crate::front::{locked, seats};

/// What a member offers.
pub(crate) struct Offer {
    pub cluster: Origin,
    pub secret: PathBuf,
    /// While this file exists, the secret may still be replaced.
    pub unfinished: PathBuf,
    /// Once this file exists, a start does not open the port.
    pub formed: PathBuf,
    pub has_tls: bool,
    /// Whether to believe the claims of a caller, whose address NAT may have changed.
    pub legacy_access: bool,
    /// Whether a peer certificate must name the machine that shows it.
    pub checks_names: bool,
    pub places: Mutex<Places>,
}

/// The facts of a cluster's first start, which all its members keep.
pub(crate) struct Origin {
    /// The name in the cluster file.
    pub name: String,
    pub founders: Members,
    pub token: String,
    /// Whether the name does not follow from the other fields, because the cluster began without a peer URL.
    pub is_adopted: bool,
}

/// The ids and the peer URLs of the members that may get an invitation.
#[derive(Default)]
pub(crate) struct Places {
    pub awaited: Vec<(NodeId, Vec<String>)>,
    /// One of these that requests the secret has lost its disk.
    pub listed: Vec<(NodeId, Vec<String>)>,
    /// Whether all founders have had the secret.
    pub has_formed: bool,
}

/// All that an added member needs.
#[derive(Serialize, Deserialize)]
pub(crate) struct Invitation {
    pub id: u16,
    pub founders: Members,
    pub token: String,
    pub secret: String,
    /// The name of the cluster, unless it follows from `founders` and `token`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
}

/// What a request claims its sender to be.
enum Claim {
    Founder,
    /// With the URL that the cluster has for it.
    Awaited(NodeId, String),
    Listed(NodeId),
}

impl Offer {
    pub(crate) async fn reply(&self, request: &str, caller: &Caller) -> io::Result<String> {
        let mut lines = request.lines();
        let [cluster, url, state] = [(); 3].map(|()| lines.next().unwrap_or_default());
        let Some(claim) = self.claim(cluster, url, state) else { return Ok(OTHER.into()) };
        // In this order: the secret is written while the other file exists.
        if !self.secret.try_exists()? || self.unfinished.try_exists()? {
            return Ok(NONE.into());
        }
        if !self.legacy_access
            && let Some(reason) = self.refusal(&claim, url, caller).await
        {
            return Ok(format!("{REFUSED}{reason}"));
        }

        let secret = format!("{}\n", quorate_terminal::text::read(&self.secret)?.trim_end());
        let (Claim::Awaited(id, _) | Claim::Listed(id)) = claim else { return Ok(secret) };
        let invitation = Invitation {
            id: id.0,
            founders: self.cluster.founders.clone(),
            token: self.cluster.token.clone(),
            secret,
            cluster: self.cluster.is_adopted.then(|| self.cluster.name.clone()),
        };
        Ok(serde_json::to_string(&invitation)?)
    }

    fn claim(&self, cluster: &str, url: &str, state: &str) -> Option<Claim> {
        let find = |places: &[(NodeId, Vec<String>)]| {
            places.iter().find_map(|(node, urls)| {
                let own = urls.iter().find(|own| seats::endpoint(own) == seats::endpoint(url))?;
                Some((*node, own.clone()))
            })
        };
        let places = locked(&self.places);
        if let Some((node, own)) = find(&places.awaited) {
            return Some(Claim::Awaited(node, own));
        }
        if let Some((node, _)) = find(&places.listed).filter(|_| state == EXISTING) {
            return Some(Claim::Listed(node));
        }
        (cluster == self.cluster.name).then_some(Claim::Founder)
    }

    /// Why the caller gets no secret, with the remedy.
    async fn refusal(&self, claim: &Claim, url: &str, caller: &Caller) -> Option<String> {
        let from = caller.address.to_canonical();
        if let Some(hosts) = &caller.certified {
            let is_accepted = !self.checks_names || caller.owns(hosts, url).await;
            return (!is_accepted).then(|| {
                format!(
                    "the peer certificate is not for {from}; use one with that address or its \
                     name. With --peer-skip-client-san-verification, the members would give the \
                     secret to any certificate of their authority"
                )
            });
        }
        match claim {
            Claim::Founder if self.is_forming() => (!self.is_founder(url, caller).await).then(|| {
                format!(
                    "the request comes from {from}, which is not the address of {url} in \
                     --initial-cluster; correct the URL or its name, or start all members again with \
                     empty directories and a secret --initial-cluster-token"
                )
            }),
            Claim::Founder | Claim::Listed(_) => Some(String::from(
                "without peer certificates, only an added member gets the secret; run etcdctl member remove, \
                 then member add",
            )),
            Claim::Awaited(_, own) if own.starts_with("https:") && !self.has_tls => {
                Some(String::from(
                    "the member was added with https, but this port has http; make them equal",
                ))
            }
            Claim::Awaited(_, own) if !caller.is_at(own).await => Some(format!(
                "the request comes from {from}, which is not the address of {own}; correct the \
                 URL or its name. With --legacy-access, the members would give the secret to any \
                 address"
            )),
            Claim::Awaited(..) => None,
        }
    }

    /// Whether the caller has shown more than any machine can know: a token, or the address of a founder.
    async fn is_founder(&self, url: &str, caller: &Caller) -> bool {
        let is_listed = self.cluster.founders.values().any(|own| own.to_string() == url);
        self.cluster.token != DEFAULT_TOKEN || is_listed && caller.is_at(url).await
    }

    /// Whether another founder may still lack the secret.
    fn is_forming(&self) -> bool {
        self.cluster.founders.len() > 1 && !locked(&self.places).has_formed
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::cli::Url;
    use crate::http::tls::Hosts;

    const LISTED: &str = "etcd-2\nhttp://10.0.0.2:1\nexisting";
    const AWAITED: &str = "etcd-2\nhttp://10.0.0.3:1\nexisting";
    const AWAITED_WITH_HTTPS: &str = "etcd-2\nhttp://10.0.0.4:1\nexisting";
    const FOUNDER: &str = "etcd-1\nhttp://10.0.0.2:1\n";

    fn offer(dir: &Path) -> Offer {
        let place = |id, url: &str| (NodeId(id), vec![url.to_owned()]);
        let founder = |name: &str| (name.into(), Url::parse(&format!("http://{name}:1")).unwrap());
        std::fs::write(dir.join("secret"), "s").unwrap();
        let places = Places {
            awaited: vec![place(3, "http://10.0.0.3:1"), place(4, "https://10.0.0.4:1")],
            listed: vec![place(2, "http://10.0.0.2:1")],
            has_formed: true,
        };
        Offer {
            cluster: Origin {
                name: "etcd-1".into(),
                founders: [founder("a"), founder("b")].into(),
                token: "t".into(),
                is_adopted: false,
            },
            secret: dir.join("secret"),
            unfinished: dir.join("unfinished"),
            formed: dir.join("formed"),
            has_tls: false,
            legacy_access: false,
            checks_names: true,
            places: places.into(),
        }
    }

    fn invitation(id: u16) -> String {
        let founders = r#"{"a":"http://a:1","b":"http://b:1"}"#;
        format!(r#"{{"id":{id},"founders":{founders},"token":"t","secret":"s\n"}}"#)
    }

    fn caller(address: &str) -> Caller {
        Caller { address: address.parse().unwrap(), certified: None }
    }

    /// Members of different releases exchange these messages.
    #[tokio::test]
    async fn requests_of_0_3_get_its_replies_with_legacy_access() {
        let dir = tempfile::tempdir().unwrap();
        let offer = Offer { legacy_access: true, ..offer(dir.path()) };
        for (request, reply) in [
            (FOUNDER, "s\n".into()),
            ("etcd-2\nhttp://10.0.0.2:1\n", "other".into()),
            ("etcd-2\nhttp://d:1\nexisting", "other".into()),
            (LISTED, invitation(2)),
            (AWAITED, invitation(3)),
        ] {
            assert_eq!(offer.reply(request, &caller("10.9.9.9")).await.unwrap(), reply);
        }
        std::fs::remove_file(&offer.secret).unwrap();
        assert_eq!(offer.reply(FOUNDER, &caller("10.9.9.9")).await.unwrap(), "none");
    }

    #[tokio::test]
    async fn without_certificates_only_an_awaited_member_at_its_address_gets_the_secret() {
        let dir = tempfile::tempdir().unwrap();
        let offer = offer(dir.path());
        assert_eq!(offer.reply(AWAITED, &caller("10.0.0.3")).await.unwrap(), invitation(3));
        assert_eq!(offer.reply(AWAITED, &caller("::ffff:10.0.0.3")).await.unwrap(), invitation(3));
        for (request, from, cause) in [
            (AWAITED, "10.0.0.9", "comes from 10.0.0.9"),
            (AWAITED, "127.0.0.1", "comes from 127.0.0.1"),
            (AWAITED_WITH_HTTPS, "10.0.0.4", "added with https"),
            (LISTED, "10.0.0.2", "only an added member"),
            (FOUNDER, "10.0.0.2", "only an added member"),
        ] {
            let reply = offer.reply(request, &caller(from)).await.unwrap();
            assert!(reply.starts_with(REFUSED) && reply.contains(cause), "{request}: {reply}");
            assert!(!reply.ends_with('\n'), "0.3 would take it for a secret");
        }
    }

    #[tokio::test]
    async fn flag_of_etcd_accepts_a_certificate_from_any_machine() {
        let dir = tempfile::tempdir().unwrap();
        let offer = Offer { has_tls: true, checks_names: false, ..offer(dir.path()) };
        let hosts = Hosts { addresses: vec!["10.0.0.2".parse().unwrap()], names: Vec::new() };
        let caller = Caller { certified: Some(hosts), ..caller("10.0.0.9") };
        assert_eq!(offer.reply(LISTED, &caller).await.unwrap(), invitation(2));
    }

    #[test]
    fn damaged_request_of_a_stranger_never_gets_the_secret() {
        let dir = tempfile::tempdir().unwrap();
        let offer = offer(dir.path());
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let valid = [LISTED, AWAITED, AWAITED_WITH_HTTPS, FOUNDER].map(str::as_bytes);
        crate::mutation::check_damaged(&valid, 2_000, |request| {
            let request = String::from_utf8_lossy(request);
            let reply = runtime.block_on(offer.reply(&request, &caller("10.0.0.9"))).unwrap();
            assert!(reply == OTHER || reply.starts_with(REFUSED), "{request:?}: {reply}");
        });
    }

    #[tokio::test]
    async fn flags_give_the_secret_only_while_another_founder_may_lack_it() {
        let dir = tempfile::tempdir().unwrap();
        let mut offer = Offer { places: Mutex::default(), ..offer(dir.path()) };
        assert_eq!(offer.reply(FOUNDER, &caller("10.0.0.9")).await.unwrap(), "s\n");
        offer.cluster.founders.pop_last();
        assert!(offer.reply(FOUNDER, &caller("10.0.0.9")).await.unwrap().starts_with(REFUSED));
    }

    #[tokio::test]
    async fn default_token_gives_the_secret_only_to_the_address_of_a_founder() {
        let dir = tempfile::tempdir().unwrap();
        let mut offer = Offer { places: Mutex::default(), ..offer(dir.path()) };
        offer.cluster.token = DEFAULT_TOKEN.into();
        offer.cluster.founders.insert("b".into(), Url::parse("http://10.0.0.2:1").unwrap());
        assert_eq!(offer.reply(FOUNDER, &caller("10.0.0.2")).await.unwrap(), "s\n");
        for request in [FOUNDER, "etcd-1\nhttp://10.0.0.9:1\n"] {
            assert!(offer.reply(request, &caller("10.0.0.9")).await.unwrap().starts_with(REFUSED));
        }
    }

    #[tokio::test]
    async fn certificate_must_name_the_machine_that_shows_it() {
        let dir = tempfile::tempdir().unwrap();
        let offer = Offer { has_tls: true, ..offer(dir.path()) };
        let at_localhost = "etcd-1\nhttps://localhost:1\n";
        for (request, from, addresses, names, is_accepted) in [
            (LISTED, "10.0.0.2", &["10.0.0.2"][..], &[][..], true),
            (LISTED, "10.0.0.2", &["10.0.0.9"], &[], false),
            (LISTED, "10.0.0.9", &[], &[], true),
            (LISTED, "127.0.0.1", &["10.0.0.9"], &["localhost"], true),
            (LISTED, "10.0.0.2", &[], &["localhost"], false),
            (at_localhost, "127.0.0.1", &[], &["*host"], true),
            (at_localhost, "127.0.0.1", &[], &["*.example"], false),
            (at_localhost, "10.0.0.2", &[], &["*host"], false),
        ] {
            let hosts = Hosts {
                addresses: addresses.iter().map(|address| address.parse().unwrap()).collect(),
                names: names.iter().map(|name| name.to_string()).collect(),
            };
            let caller = Caller { certified: Some(hosts), ..caller(from) };
            let reply = offer.reply(request, &caller).await.unwrap();
            assert_eq!(reply.contains("s\\n") || reply == "s\n", is_accepted, "{names:?}: {reply}");
        }
    }
}
