//! A member of a cluster that `--initial-cluster` has formed, from its start or from later on.

use std::fs;
use std::io::{self, Write};
use std::net::{Ipv6Addr, SocketAddr, TcpListener, UdpSocket};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use node::command_line::Member;
use node::server;
use node::storage::{self, Disk};
use quorate_client::config::{CLUSTER_FILE, SECRET_FILE, Secret, Timing};
use quorate_client::socket;
use quorate_core::protocol::NodeId;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tracing::{info, warn};

use super::{FORMED, UNFINISHED, cluster_file, failed, survivors};
use crate::cli::{Founding, INSECURE, Members, Plan, Url};
use crate::front::Names;
use crate::http::{Listener, Tls};
use crate::sharing::{Arrival, Offer, Origin, Port, Shared, Sharing};
use crate::start::Failure;

pub(super) const FILE: &str = "members.json";

/// The flags of the first start, which identify the cluster and this member. The address and the scheme of the
/// peer port follow the present flags.
#[derive(Serialize, Deserialize)]
pub(super) struct Founder {
    name: String,
    token: String,
    /// The founders.
    members: Members,
    /// The id and the peer URL of a member that was added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    added: Option<(u16, Url)>,
    /// The name of a cluster whose first member got its peer URL at a later start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cluster: Option<String>,
}

impl Founder {
    pub(super) fn of(founding: &Founding, members: &Members) -> Result<Founder, Failure> {
        let own = founding.own_url(members).map_err(Failure::arguments)?;
        if members.values().any(|url| url.has_tls != own.has_tls) {
            return Err(Failure::arguments(
                "--initial-cluster mixes http and https; use one of them".into(),
            ));
        }
        Ok(Founder {
            name: founding.name().to_owned(),
            token: founding.initial_cluster_token.clone(),
            members: members.clone(),
            added: None,
            cluster: None,
        })
    }

    /// `None` for a node that has no peer URL.
    pub(super) fn read(dir: &Path) -> Result<Option<Founder>, Failure> {
        let read = match fs::read(dir.join(FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read.ok().and_then(|text| serde_json::from_slice::<Founder>(&text).ok()),
        };
        read.filter(|it| it.added.is_some() || it.members.contains_key(&it.name))
            .map(Some)
            .ok_or_else(|| {
                let file = dir.join(FILE);
                Failure::machine(format!(
                    "{}: cannot be read; check its permissions. If it is damaged, an initial member can \
                     use the file of another initial member, with its own name. For an added member, \
                     keep this directory, and remove and add the member with etcdctl",
                    file.display()
                ))
            })
    }

    /// Returns the only member, if it has a peer URL at which others could reach it. Fails if its peer port does
    /// not work. The name in its URL may resolve later.
    pub(super) fn of_only(plan: &Plan, dir: &Path) -> Result<Option<Founder>, Failure> {
        let Some(founder) = Founder::described_by(&plan.founding) else { return Ok(None) };
        let port = founder.port(plan, dir)?;
        for files in port.tls.iter().flatten() {
            Tls::load(files).map_err(Failure::arguments)?;
        }
        let unbound = |error| {
            Failure::machine(format!(
                "{}: cannot be bound: {error}; choose another address in --listen-peer-urls, or remove the \
                 peer URLs of a member that stays alone",
                founder.url()
            ))
        };
        TcpListener::bind(port.address).map_err(unbound)?;
        UdpSocket::bind(port.address).map_err(unbound)?;
        Ok(Some(founder))
    }

    fn described_by(founding: &Founding) -> Option<Founder> {
        // etcd puts the name into its default list, which then describes no member.
        Founder::of(founding, founding.only.as_ref()?).ok().filter(|it| names_address(it.url()))
    }

    /// Gives a peer URL to a member that has run without one. A crash between the two files does no harm, because
    /// the next start repeats this. Fails if other members wait at that URL.
    pub(super) fn adopt(plan: &Plan, dir: &Path) -> Result<Option<Founder>, Failure> {
        let Some(name) = cluster_file::name_of_single(dir).map_err(failed(dir))? else {
            return Ok(None);
        };
        if let Some(founder) = Founder::described_by(&plan.founding)
            && let Ok(port) = founder.unchecked_port(plan, dir)
        {
            founder.check_access(plan, &port)?;
        }
        // This member has data, so it founds nothing, and etcd's clients need no peer port.
        let founder = match Founder::of_only(plan, dir) {
            Ok(Some(founder)) => founder,
            Ok(None) => {
                warn_of_unusable_url(&plan.founding);
                return Ok(None);
            }
            Err(failure) => {
                warn!("no member can join this one: {}", failure.message);
                return Ok(None);
            }
        };

        let found = survivors::listen(
            founder.port(plan, dir)?.address,
            founder.url(),
            plan.founding.timing(),
        )?;
        if !found.is_empty() {
            return Err(Failure::arguments(format!(
                "{}: has a cluster of its own, but the members at {} expect this one; start it \
                 without a peer URL, and save its keys with kv backup. Then keep this directory, \
                 and start with an empty --data-dir",
                dir.display(),
                survivors::listed(&found)
            )));
        }

        let founder = Founder { cluster: Some(name), ..founder };
        founder.write_adopted(dir).map_err(failed(dir))?;
        info!(url = %founder.url(), "other members can join this one from now on");
        Ok(Some(founder))
    }

    fn write_adopted(&self, dir: &Path) -> io::Result<()> {
        cluster_file::move_single(dir, &address(self.url()))?;
        storage::put(&Disk, dir, FILE, &serde_json::to_vec_pretty(self)?)
    }

    pub(super) fn is_only(&self) -> bool {
        self.members.len() == 1
    }

    pub(super) fn id(&self) -> NodeId {
        let place =
            || 1 + self.members.keys().take_while(|name| **name != self.name).count() as u16;
        NodeId(self.added.as_ref().map_or_else(place, |(id, _)| *id))
    }

    pub(super) fn names(&self) -> Names {
        let founders = self.members.iter().map(|(name, url)| (name.clone(), url.to_string()));
        Names { own: Some(self.name.clone()), founders: founders.collect(), stays_alone: false }
    }

    pub(super) fn url(&self) -> &Url {
        self.added.as_ref().map_or_else(|| &self.members[&self.name], |(_, url)| url)
    }

    /// Returns the port of this member. Its datagrams have the same address.
    pub(super) fn port(&self, plan: &Plan, dir: &Path) -> Result<Port, Failure> {
        let port = self.unchecked_port(plan, dir)?;
        self.check_access(plan, &port).map(|()| port)
    }

    fn check_access(&self, plan: &Plan, port: &Port) -> Result<(), Failure> {
        if let Some(setting) = &plan.peer_restriction {
            return Err(Failure::arguments(format!(
                "{setting} is not supported, so a certificate that it excludes could get the secret \
                 of the cluster; remove it, and trust an authority that has signed only the members"
            )));
        }
        if port.checks_peers() || port.address.ip().to_canonical().is_loopback() || plan.insecure {
            return Ok(());
        }
        Err(Failure::arguments(format!(
            "{}: other machines could get the secret of the cluster at this peer URL, and so all \
             keys; use https with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file, or \
             allow it with {INSECURE}",
            plan.founding.listened_url(self.url()).unwrap_or(self.url())
        )))
    }

    fn unchecked_port(&self, plan: &Plan, dir: &Path) -> Result<Port, Failure> {
        let own = self.url();
        let address = bound_address(&plan.founding, own)?;
        let listened = plan.founding.listened_url(own);
        let has_tls = plan.founding.has_peer_tls(&self.name, own, listened);
        let tls = has_tls
            .then(|| plan.founding.tls(&plan.tls))
            .transpose()
            .map_err(Failure::arguments)?;
        let offer = Offer {
            cluster: Origin {
                name: self.cluster(),
                founders: self.members.clone(),
                token: self.token.clone(),
                is_adopted: self.cluster.is_some(),
            },
            has_tls,
            legacy_access: plan.legacy_access,
            checks_names: !plan.founding.peer_skip_client_san_verification,
            places: Default::default(),
            secret: dir.join(SECRET_FILE),
            unfinished: dir.join(UNFINISHED),
            formed: dir.join(FORMED),
        };
        Ok(Port { address, tls, offer: offer.into() })
    }

    /// Waits for the secret, and takes the place that an invitation names. `None`: this member must draw it.
    pub(super) fn fetch(&mut self, sharing: &Sharing, is_new: bool) -> io::Result<Option<String>> {
        let others = self.members.iter().filter(|(name, _)| **name != self.name);
        let others = Vec::from_iter(others.map(|(name, url)| (name.clone(), url.clone())));
        let may_draw = self.id() == NodeId(1);
        let arrival = if is_new { Arrival::Founds { may_draw } } else { Arrival::Joins };
        self.fetch_from(sharing, &others, arrival)
    }

    /// As [`Founder::fetch`], from these members.
    pub(super) fn fetch_from(
        &mut self,
        sharing: &Sharing,
        others: &[(String, Url)],
        arrival: Arrival,
    ) -> io::Result<Option<String>> {
        Ok(match sharing.fetch(self.url(), others, arrival)? {
            None => None,
            Some(Shared::Secret(secret)) => Some(secret),
            Some(Shared::Invitation(invitation)) => {
                self.added = Some((invitation.id, self.url().clone()));
                self.members = invitation.founders;
                self.token = invitation.token;
                self.cluster = invitation.cluster;
                Some(invitation.secret)
            }
        })
    }

    /// Writes all files. In a cluster that has served, the node gets no vote.
    pub(super) fn create(
        &self,
        dir: &Path,
        member: &Member,
        secret: Option<String>,
        timing: Timing,
        is_new: bool,
    ) -> Result<(), Failure> {
        self.write(dir, secret).map_err(failed(dir))?;
        cluster_file::set_timing(dir, timing).map_err(failed(dir))?;
        node::config::write_client_secret(&member.cluster, None)
            .map_err(server::Failure::Config)?;
        if is_new && self.added.is_none() {
            match server::format(member, false) {
                Err(server::Failure::NotNew(_)) => {}
                formatted => return Ok(formatted?),
            }
        }
        server::format(member, true)?;
        fs::write(dir.join(FORMED), "").map_err(failed(dir))
    }

    /// Whether all founders have had the secret. Added members of release 0.3 may lack the file.
    pub(super) fn has_formed(&self, dir: &Path) -> bool {
        self.added.is_some() || dir.join(FORMED).exists()
    }

    fn write(&self, dir: &Path, secret: Option<String>) -> io::Result<()> {
        let fresh =
            || Secret::fresh().map(|it| it.text()).map_err(|it| io::Error::other(it.to_string()));
        let secret = secret.map_or_else(fresh, Ok)?;
        let mut file = fs::File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(dir.join(SECRET_FILE))?;
        file.write_all(secret.as_bytes())?;
        fs::write(dir.join(CLUSTER_FILE), self.cluster_file()?)?;
        fs::write(dir.join(FILE), serde_json::to_vec_pretty(self)?)
    }

    fn cluster_file(&self) -> serde_json::Result<Vec<u8>> {
        let node = |(id, url): (u16, &Url)| json!({"id": id, "address": address(url)});
        serde_json::to_vec_pretty(&json!({
            "cluster": self.cluster(), "secret_file": SECRET_FILE, "encryption": "required",
            "nodes": Vec::from_iter((1..).zip(self.members.values()).map(node)),
        }))
    }

    /// The name of the cluster, which differs for other members or another token.
    fn cluster(&self) -> String {
        if let Some(name) = &self.cluster {
            return name.clone();
        }
        let hash = digest(&SHA256, json!([self.token, self.members]).to_string().as_bytes());
        let bytes = hash.as_ref().first_chunk().expect("it has 32 bytes");
        format!("etcd-{:016x}", u64::from_be_bytes(*bytes))
    }
}

/// The host and the port of a URL, as a cluster file has them.
pub(super) fn address(url: &Url) -> String {
    format!("{}:{}", url.host, url.port)
}

/// Returns the local address of the peer port of the member with this URL.
pub(super) fn bound_address(founding: &Founding, own: &Url) -> Result<SocketAddr, Failure> {
    let url = founding.listened_url(own).unwrap_or(own);
    let addresses = Listener::resolve(url).map_err(|error| {
        Failure::machine(format!(
            "{url}: {error}; give an address of this machine in --listen-peer-urls"
        ))
    })?;
    let is_v6 = own.host.starts_with('[');
    let mut address =
        *addresses.iter().find(|address| address.is_ipv6() == is_v6).unwrap_or(&addresses[0]);
    // As at the port for clients, 0.0.0.0 includes IPv6. Any member may have only such an address.
    if address.ip().is_unspecified() && socket::has_both_families() {
        address.set_ip(Ipv6Addr::UNSPECIFIED.into());
    }
    Ok(address)
}

/// Explains why [`Founder::of_only`] has returned none, if the flags have a peer URL.
pub(super) fn warn_of_unusable_url(founding: &Founding) {
    if founding.only.is_some() {
        warn!("no member can join this one: its peer URL names no address, or has another --name");
    }
}

/// Whether other members could reach a member at this URL.
pub(super) fn names_address(url: &Url) -> bool {
    url.port > 0 && !["0.0.0.0", "::"].contains(&url.name())
}
