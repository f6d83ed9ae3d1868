//! A single node that runs directly on a machine without user namespaces. It gets a loopback address
//! of its own, which is also its host name.

use std::fs;
use std::net::{IpAddr, TcpStream};

use quorate_client::loopback::private_ip;
use quorate_client::wire::NodeId;

use super::{Config, STATUS_TIMEOUT, Source, catalogue};
use crate::nodes::Error;
use crate::sandbox::Host;
use crate::subject::Site;

const NODE: NodeId = NodeId(1);

impl Source {
    /// Whether one node of this system may run without a sandbox.
    pub fn can_run_without_sandbox(&self) -> bool {
        // Without a port, the checker cannot know that its client reaches no other server.
        let has_port = self.port().is_some() || self.built_in_client().is_some();
        // The other built-in servers would serve all networks of the machine, without a password.
        let is_private = self.is_embedded() || self.text.contains("{{listen}}");
        has_port
            && !self.description().needs_sandbox()
            && (is_private || catalogue::find(&self.name).is_none())
    }
}

impl Config {
    pub(super) fn without_sandbox(source: &Source, site: &Site) -> Result<Config, Error> {
        let mut config = Config::new(source, site)?;
        let ip = IpAddr::from(private_ip().map_err(Error::Socket)?);
        config.names.hosts = vec![(ip.to_string(), ip)];

        let address = config.address(NODE);
        if TcpStream::connect_timeout(&address, STATUS_TIMEOUT).is_ok() {
            return Err(Error::InitFailed(format!(
                "another program listens at port {}, which the node needs without a sandbox; stop that \
                 program, or enable the sandbox as `checker doctor` shows",
                address.port()
            )));
        }

        let data = config.data(NODE);
        fs::create_dir_all(&data).map_err(Error::io(&data))?;
        let mut host = Host::without_namespaces(NODE.0);
        host.set_meter(site.meter.clone());
        config.hosts = [host].into();
        Ok(config)
    }
}
