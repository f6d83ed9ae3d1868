//! Switches the hosts of a sandbox off and on. See [`Connections`].

use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};

use quorate_scheduler::connections::{Connections, End};
use quorate_scheduler::guest;

use super::Proxy;
use super::links::Links;
use crate::lock::lock;

/// Decides which hosts send and receive packets.
pub struct PowerSwitch(Arc<Mutex<Links>>);

impl Proxy {
    /// Starts to follow the connections of the hosts. Call it before they open one.
    pub fn power_switch(&self) -> PowerSwitch {
        self.lock_links().connections = Some(Connections::default());
        PowerSwitch(self.links.clone())
    }

    /// See [`Connections::half_open`]. In a deterministic run, only the scheduler knows them.
    pub fn half_open(&self) -> Vec<End> {
        self.lock_links().connections.iter().flat_map(Connections::half_open).collect()
    }
}

impl PowerSwitch {
    /// Has no effect on a host that is in this state already.
    pub fn set(&self, host: Ipv4Addr, has_power: bool) {
        if guest::is_scheduled() {
            guest::set_power(host, has_power);
        } else if let Some(connections) = &mut lock(&self.0).connections {
            connections.set_power(host, has_power);
        }
    }
}
