//! The flags with which etcd forms a cluster.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use clap::builder::PossibleValuesParser;
use quorate_client::config::Timing;
use quorate_terminal::duration::{self, Unit};

use super::{Tls, Url};
use crate::http::Listener;

/// The most members of one group.
const MEMBERS_MAX: usize = 32;

/// etcd's default for `--initial-cluster-token`, which any machine knows.
pub(crate) const DEFAULT_TOKEN: &str = "etcd-cluster";

#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "A cluster as in etcd")]
pub(crate) struct Founding {
    /// The name of this member, in --initial-cluster and in the member list
    #[arg(long)]
    pub name: Option<String>,
    /// For the first start: all members, as NAME=http://HOST:PORT, separated by commas. They use these ports
    /// with TCP to share a secret, and then with UDP
    #[arg(long, value_name = "MEMBERS", value_parser = members)]
    pub initial_cluster: Option<Members>,
    /// With `existing`, a member without data never starts a new cluster; it joins after `etcdctl member add`
    #[arg(long, value_name = "STATE", default_value = "new", value_parser = PossibleValuesParser::new(["new", "existing"]))]
    pub initial_cluster_state: String,
    /// A word that tells this cluster from others with the same members
    #[arg(long, value_name = "TEXT", default_value = DEFAULT_TOKEN)]
    pub initial_cluster_token: String,
    /// Without --initial-cluster: the URL at which later members reach this one
    #[arg(long, value_name = "URLS")]
    initial_advertise_peer_urls: Option<String>,
    /// The address to bind for the other members [default: that in --initial-cluster]
    #[arg(long, value_name = "URLS", value_delimiter = ',', value_parser = Url::parse)]
    pub listen_peer_urls: Vec<Url>,
    /// For https in --initial-cluster: the certificate of this member
    #[arg(long, value_name = "FILE")]
    peer_cert_file: Option<PathBuf>,
    /// The private key of that certificate
    #[arg(long, value_name = "FILE")]
    peer_key_file: Option<PathBuf>,
    /// Only holders of a certificate from these authorities get the secret of the cluster
    #[arg(long, value_name = "FILE")]
    peer_trusted_ca_file: Option<PathBuf>,
    /// The certificate with which this member connects [default: --peer-cert-file]
    #[arg(long, value_name = "FILE")]
    peer_client_cert_file: Option<PathBuf>,
    /// The private key of that certificate
    #[arg(long, value_name = "FILE")]
    peer_client_key_file: Option<PathBuf>,
    /// Without these files: use https with certificates that are not verified. Like http, this needs --insecure
    /// beyond loopback
    #[arg(long)]
    peer_auto_tls: bool,
    /// Accept a peer certificate from any machine, as members behind NAT or a proxy need
    #[arg(long, alias = "experimental-peer-skip-client-san-verification")]
    pub peer_skip_client_san_verification: bool,
    /// The time between heartbeats [default: as at the last start; at the first, 100 with a peer URL]
    #[arg(long, value_name = "MS", value_parser = duration::whole(Unit::Milliseconds, 1..=10_000))]
    heartbeat_interval: Option<u64>,
    /// The silence after which a member is suspected [default: as at the last start; at the first, 1000 with a
    /// peer URL]
    #[arg(long, value_name = "MS", value_parser = duration::whole(Unit::Milliseconds, 2..=50_000))]
    election_timeout: Option<u64>,
    /// The only member, if others may join it.
    #[arg(skip)]
    pub only: Option<Members>,
}

/// The first URL of each member, by its name. In this order, they get their ids.
pub(crate) type Members = BTreeMap<String, Url>;

fn members(text: &str) -> Result<Members, String> {
    let mut members = Members::new();
    for entry in text.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
        let (name, url) = entry.split_once('=').ok_or("expected NAME=http://HOST:PORT")?;
        let url = Url::parse(url)?;
        let first = members.entry(name.to_owned()).or_insert(url.clone());
        // Members may list these in any order.
        if url.to_string() < first.to_string() {
            *first = url;
        }
    }
    match members.len() {
        1..=MEMBERS_MAX => Ok(members),
        _ => Err(format!("expected 1 to {MEMBERS_MAX} members")),
    }
}

impl Founding {
    /// Sets `only`. `restricts_peers`: whether a setting about peers is ignored, so that none may join.
    pub(super) fn complete(&mut self, restricts_peers: bool) {
        let own = self.advertised().map(|url| format!("{}={url}", self.name()));
        let own = Vec::from_iter(own).join(",");
        let members = self.initial_cluster.clone().or_else(|| members(&own).ok());
        self.only = members.filter(|it| it.len() == 1 && !restricts_peers && self.is_new());
    }

    /// Checks before the first start that `--initial-cluster` describes this member as its other flags do.
    pub(crate) fn check_own_entry(&self) -> Result<(), String> {
        let Some(members) = &self.initial_cluster else { return Ok(()) };
        let own = match self.own_url(members) {
            // etcd puts the name into its default list.
            Err(_) if self.name.is_none() || members.keys().eq(["default"]) => return Ok(()),
            own => own?,
        };
        let urls = Vec::from_iter(self.advertised().flat_map(Url::parse));
        // A name that does not resolve yet proves no mistake.
        let may_be_own = |url: &Url| match (Listener::resolve(url), Listener::resolve(own)) {
            (Ok(these), Ok(those)) => these.iter().any(|address| those.contains(address)),
            _ => true,
        };
        match urls.first() {
            Some(url)
                if members.len() > 1 && !urls.contains(own) && !urls.iter().any(may_be_own) =>
            {
                Err(format!(
                    "--initial-cluster has {own} for this member, but --initial-advertise-peer-urls has {url}; \
                     make them equal"
                ))
            }
            _ => Ok(()),
        }
    }

    fn advertised(&self) -> impl Iterator<Item = &str> {
        self.initial_advertise_peer_urls.iter().flat_map(|urls| urls.split(','))
    }

    /// The URL that `members` has for this member.
    pub(crate) fn own_url<'a>(&self, members: &'a Members) -> Result<&'a Url, String> {
        let name = self.name();
        members.get(name).ok_or_else(|| {
            format!("--initial-cluster lacks the --name {name:?}; add it, or correct the name")
        })
    }

    /// Returns the peer URLs of a single member, also if its other flags let no member join it.
    pub(crate) fn single_urls(&self) -> impl Iterator<Item = Url> {
        // etcd's default list describes no member with another name.
        let listed = self
            .initial_cluster
            .iter()
            .flatten()
            .filter(|(name, _)| *name != "default" || self.name() == "default");
        listed.map(|(_, url)| url.clone()).chain(self.advertised().flat_map(Url::parse))
    }

    /// Returns the entry of `--listen-peer-urls` for the member with this URL.
    pub(crate) fn listened_url(&self, own: &Url) -> Option<&Url> {
        let listed = &self.listen_peer_urls;
        let is_local = |url: &&Url| ["localhost", "127.0.0.1", "::1"].contains(&url.name());
        let is_own = |url: &&Url| url.host == own.host && url.port == own.port;
        listed.iter().find(is_own).or(listed.iter().min_by_key(is_local))
    }

    /// All members, if there are several.
    pub(crate) fn several(&self) -> Option<&Members> {
        self.initial_cluster.as_ref().filter(|members| members.len() > 1)
    }

    pub(crate) fn name(&self) -> &str {
        self.name.as_deref().unwrap_or("default")
    }

    pub(crate) fn is_new(&self) -> bool {
        self.initial_cluster_state == "new"
    }

    /// Whether the peer port has TLS. `name`, `first`: the name and the URL of this member at its first start.
    ///
    /// The present flags decide. But a member keeps TLS as long as it is given the means for it.
    pub(crate) fn has_peer_tls(&self, name: &str, first: &Url, listened: Option<&Url>) -> bool {
        let listed = self.initial_cluster.as_ref().and_then(|members| members.get(name));
        let advertised = Vec::from_iter(self.advertised().flat_map(Url::parse));
        let present = Vec::from_iter(listed.into_iter().chain(&advertised).chain(listened));
        let has_means = self.peer_cert_file.is_some() || self.peer_auto_tls;
        if has_means {
            first.has_tls || present.iter().any(|url| url.has_tls)
        } else if present.is_empty() {
            first.has_tls
        } else {
            // Such flags are refused, and do not fall back to plain text.
            listed.or(advertised.first()).into_iter().chain(listened).any(|url| url.has_tls)
        }
    }

    pub(crate) fn sets_timing(&self) -> bool {
        self.heartbeat_interval.or(self.election_timeout).is_some()
    }

    /// The field `timing` of the cluster file, with etcd's default for each flag that is missing.
    pub(crate) fn timing(&self) -> Timing {
        let election_ms = self.election_timeout.unwrap_or(1_000);
        let wanted_ms = self.heartbeat_interval.unwrap_or(100);
        let heartbeat_ms = wanted_ms.clamp(election_ms.div_ceil(100), election_ms / 2);
        let ticks = election_ms.div_ceil(heartbeat_ms);
        let retransmit_ms = (heartbeat_ms * ticks).div_ceil(24).max(heartbeat_ms.min(8));
        Timing { heartbeat_ms, election_ticks: ticks as u32, retransmit_ms }
    }

    /// The files with which this member accepts others, and those with which it connects to them.
    pub(crate) fn tls(&self, of_clients: &Tls) -> Result<[Tls; 2], String> {
        let accepting = Tls {
            cert_file: self.peer_cert_file.clone(),
            key_file: self.peer_key_file.clone(),
            trusted_ca_file: self.peer_trusted_ca_file.clone(),
            auto_tls: self.peer_auto_tls,
            ..of_clients.clone()
        };
        let files = [&accepting.cert_file, &accepting.key_file, &accepting.trusted_ca_file];
        if files.contains(&&None) && !(self.peer_auto_tls && files == [&None; 3]) {
            return Err("an https peer URL needs --peer-cert-file, --peer-key-file and --peer-trusted-ca-file".into());
        }
        let connecting = Tls {
            cert_file: self.peer_client_cert_file.clone().or(accepting.cert_file.clone()),
            key_file: self.peer_client_key_file.clone().or(accepting.key_file.clone()),
            ..accepting.clone()
        };
        Ok([accepting, connecting])
    }
}
