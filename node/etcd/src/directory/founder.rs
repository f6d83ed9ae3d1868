//! A member of a cluster that `--initial-cluster` has formed.

use std::fs;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use node::config::{CLUSTER_FILE, SECRET_FILE, Secret};
use node::internal::Member;
use node::protocol::NodeId;
use node::server;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{FORMED, UNFINISHED, failed};
use crate::cli::{Founding, Members, Plan, Url};
use crate::http::Listener;
use crate::sharing::{Offer, Sharing};
use crate::start::Failure;

pub const FILE: &str = "members.json";

/// The flags of the first start. As in etcd, later starts ignore theirs.
#[derive(Serialize, Deserialize)]
pub struct Founder {
    name: String,
    token: String,
    members: Members,
}

impl Founder {
    pub fn of(founding: &Founding, members: &Members) -> Result<Founder, Failure> {
        let name = founding.name().to_owned();
        let Some(own) = members.get(&name) else {
            return Err(Failure::arguments(format!(
                "--initial-cluster lacks the --name {name:?}; add it, or correct the name"
            )));
        };
        if members.values().any(|url| url.has_tls != own.has_tls) {
            return Err(Failure::arguments(
                "--initial-cluster mixes http and https; use one of them".into(),
            ));
        }
        Ok(Founder {
            name,
            token: founding.initial_cluster_token.clone(),
            members: members.clone(),
        })
    }

    /// `None` for a cluster of one node.
    pub fn read(dir: &Path) -> Result<Option<Founder>, Failure> {
        let read = match fs::read(dir.join(FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read.ok().and_then(|text| serde_json::from_slice::<Founder>(&text).ok()),
        };
        read.filter(|it| it.members.contains_key(&it.name)).map(Some).ok_or_else(|| {
            let file = dir.join(FILE);
            Failure::machine(format!(
                "{}: cannot be read; copy it from a member, and set its name",
                file.display()
            ))
        })
    }

    pub fn id(&self) -> NodeId {
        NodeId(1 + self.members.keys().take_while(|name| **name != self.name).count() as u16)
    }

    pub fn names(&self) -> Vec<String> {
        self.members.keys().cloned().collect()
    }

    /// Returns the address of this member, and its port for TCP while that is needed.
    pub fn open_port(
        &self,
        plan: &Plan,
        dir: &Path,
    ) -> Result<(SocketAddr, Option<Sharing>), Failure> {
        let own = &self.members[&self.name];
        let listed = &plan.founding.listen_peer_urls;
        let is_local = |url: &&Url| ["localhost", "127.0.0.1", "::1"].contains(&url.name());
        let url = listed
            .iter()
            .find(|url| *url == own)
            .or(listed.iter().min_by_key(is_local))
            .unwrap_or(own);
        let addresses = Listener::resolve(url).map_err(|error| {
            Failure::machine(format!(
                "{url}: {error}; give an address of this machine in --listen-peer-urls"
            ))
        })?;
        let is_v6 = own.host.starts_with('[');
        let address = *addresses.iter().find(|it| it.is_ipv6() == is_v6).unwrap_or(&addresses[0]);
        let tls = own
            .has_tls
            .then(|| plan.founding.tls(&plan.tls))
            .transpose()
            .map_err(Failure::arguments)?;
        let offer = Offer {
            cluster: self.cluster(),
            secret: dir.join(SECRET_FILE),
            unfinished: dir.join(UNFINISHED),
            formed: dir.join(FORMED),
        };
        let is_closed = offer.formed.exists() && offer.secret.exists() && dir.join(FILE).exists();
        Ok((address, (!is_closed).then(|| Sharing::open(address, tls, offer)).transpose()?))
    }

    /// Waits for the secret. `None`: this member must draw it.
    pub fn fetch(&self, sharing: &Sharing, is_new: bool) -> io::Result<Option<String>> {
        let others = self.members.iter().filter(|(name, _)| **name != self.name);
        let others = Vec::from_iter(others.map(|(name, url)| (name.as_str(), url)));
        sharing.fetch(&others, is_new && self.id() == NodeId(1))
    }

    /// Writes all files. In a cluster that has served, the node gets no vote.
    pub fn create(
        &self,
        dir: &Path,
        member: &Member,
        secret: Option<String>,
        is_new: bool,
    ) -> Result<(), Failure> {
        self.write(dir, secret).map_err(failed(dir))?;
        node::internal::write_client_secret(&member.cluster, None)
            .map_err(server::Failure::Config)?;
        match server::format(member, !is_new) {
            Err(server::Failure::NotNew(_)) => Ok(server::format(member, true)?),
            formatted => Ok(formatted?),
        }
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
        let node = |(id, url): (u16, &Url)| json!({"id": id, "address": format!("{}:{}", url.host, url.port)});
        let cluster = json!({
            "cluster": self.cluster(), "secret_file": SECRET_FILE, "encryption": "required",
            "nodes": Vec::from_iter((1..).zip(self.members.values()).map(node)),
        });
        fs::write(dir.join(CLUSTER_FILE), serde_json::to_vec_pretty(&cluster)?)?;
        fs::write(dir.join(FILE), serde_json::to_vec_pretty(self)?)
    }

    /// The name of the cluster, which differs for other members or another token.
    fn cluster(&self) -> String {
        let hash = digest(&SHA256, json!([self.token, self.members]).to_string().as_bytes());
        let bytes = hash.as_ref().first_chunk().expect("it has 32 bytes");
        format!("etcd-{:016x}", u64::from_be_bytes(*bytes))
    }
}
