//! The adapter for IP packets: one TUN device for each host of a sandbox.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::AsRawFd;
use std::time::Duration;

use mio::event::Event;
use mio::unix::SourceFd;
use mio::{Interest, Registry, Token};
use quorate_scheduler::connections::Reset;

use super::link::{Endpoint, Link};
use super::links::Links;
use super::offload::{self, MTU_BYTES};
use super::packet::{self, PACKET_BYTES_MAX, destination, tcp_ports};
use super::switch::{Adapter, Content, Route, Switch, TURN_MAX, WAKER};

/// A host of a sandbox.
pub struct Device {
    /// The node or the set of clients that runs on this host.
    pub end: Endpoint,
    /// The IP address of the host.
    pub address: Ipv4Addr,
    /// Its TUN device, nonblocking. Each read returns an IP packet that the host sent, and each
    /// write delivers one.
    pub tun: File,
}

/// How soon the connections of a healed link continue.
const WAKE: Duration = Duration::from_millis(20);

/// The most connections that continue so soon. Further ones wait for the timers of TCP.
const DROPPED_MAX: usize = 1 << 14;

pub(super) struct Devices {
    /// The devices, each with a flag that packets may be waiting. The kernel reports this only
    /// once.
    devices: BTreeMap<Token, (Device, bool)>,
    /// The last packet that was dropped on a cut link, for each TCP connection. It is delivered
    /// when the link is healed. Otherwise, TCP would wait for its timer, which doubles each time:
    /// after a cut of 45 s, a healed system would look dead for 10 s more.
    dropped: BTreeMap<(Link, [u8; 4]), (Route, Vec<u8>)>,
    /// Whether the return of a host may reset connections.
    may_reset: bool,
    buffer: Box<[u8]>,
}

impl Devices {
    /// Fails if a device cannot be polled.
    pub(super) fn new(registry: &Registry, devices: Vec<Device>) -> io::Result<Devices> {
        let devices: BTreeMap<Token, (Device, bool)> =
            (WAKER.0 + 1..).map(Token).zip(devices.into_iter().map(|one| (one, true))).collect();
        for (token, (device, _)) in &devices {
            // A device without offload is only slower.
            let _ = offload::enable(&device.tun);
            registry.register(
                &mut SourceFd(&device.tun.as_raw_fd()),
                *token,
                Interest::READABLE,
            )?;
        }
        Ok(Devices {
            devices,
            dropped: BTreeMap::new(),
            may_reset: false,
            buffer: vec![0; PACKET_BYTES_MAX].into(),
        })
    }

    /// Returns the link and the route of `packet`, which the host `from` sent. `None` if no other
    /// host has the address of its destination.
    fn route(&self, from: Token, packet: &[u8]) -> Option<(Link, Route)> {
        let to = destination(packet)?;
        let (by, (device, _)) = self.devices.iter().find(|(_, (one, _))| one.address == to)?;
        let from = self.devices[&from].0.end;
        let route = Route { by: *by, to: SocketAddr::from((to, 0)) };
        (from != device.end).then_some((Link { from, to: device.end }, route))
    }

    /// Passes a packet to the switch, and keeps it for later if a cut drops it.
    fn forward(
        &mut self,
        links: &mut Links,
        switch: &mut Switch,
        (link, route): (Link, Route),
        packet: &[u8],
    ) {
        if links.link_faults(link).cut
            && self.dropped.len() < DROPPED_MAX
            && let Some(ports) = tcp_ports(packet)
        {
            self.dropped.insert((link, ports), (route, packet.to_vec()));
        }
        switch.forward(links, self, (link, route), packet);
    }

    fn send_resets(&mut self, links: &mut Links, switch: &mut Switch) {
        let Some(connections) = &mut links.connections else { return };
        self.may_reset = connections.may_reset();
        for Reset { packet, is_local } in connections.take_resets() {
            let source = packet::source(&packet);
            let host = self.devices.iter().find(|(_, (host, _))| Some(host.address) == source);
            let Some((link, route)) = host.and_then(|(token, _)| self.route(*token, &packet))
            else {
                continue;
            };
            if is_local {
                self.send(route, &packet);
            } else {
                self.forward(links, switch, (link, route), &packet);
            }
        }
    }

    /// Delivers the last dropped packets of links that are no longer cut.
    fn wake_connections(&mut self, links: &mut Links, switch: &mut Switch) {
        let is_healed = |(link, _): &(Link, _), _: &mut _| !links.link_faults(*link).cut;
        let healed: Vec<_> = self.dropped.extract_if(.., is_healed).collect();
        for ((link, _), (route, packet)) in healed {
            switch.forward(links, self, (link, route), &packet);
        }
    }
}

impl Adapter for Devices {
    fn set_ready(&mut self, event: &Event) {
        if let Some((_, is_ready)) = self.devices.get_mut(&event.token()) {
            *is_ready = true;
        }
    }

    fn timeout(&self) -> Option<Duration> {
        let is_ready = self.devices.values().any(|(_, is_ready)| *is_ready);
        is_ready
            .then_some(Duration::ZERO)
            .or((!self.dropped.is_empty() || self.may_reset).then_some(WAKE))
    }

    fn receive(&mut self, links: &mut Links, switch: &mut Switch) {
        self.wake_connections(links, switch);
        let mut buffer = std::mem::take(&mut self.buffer);
        let ready = self.devices.iter().filter(|(_, (_, is_ready))| *is_ready);
        for token in ready.map(|(token, _)| *token).collect::<Vec<Token>>() {
            let mut segment_count = 0;
            while segment_count < TURN_MAX {
                let (device, is_ready) = self.devices.get_mut(&token).expect("it is never removed");
                let Ok(size_bytes) = device.tun.read(&mut buffer) else {
                    *is_ready = false;
                    break;
                };
                segment_count += size_bytes.div_ceil(MTU_BYTES).max(1);
                let packet = &mut buffer[..size_bytes];
                let Some((link, route)) = self.route(token, packet) else { continue };
                let [from, to] = [token, route.by].map(|host| self.devices[&host].0.address);
                if let Some(connections) = &mut links.connections
                    && !connections.admit(from, to, packet)
                {
                    continue;
                }
                if links.needs_each_packet(link)
                    && let Some(segments) = offload::split(packet)
                {
                    for segment in segments {
                        self.forward(links, switch, (link, route), &segment);
                    }
                } else {
                    offload::set_checksum(packet);
                    self.forward(links, switch, (link, route), packet);
                }
            }
        }
        self.buffer = buffer;
        self.send_resets(links, switch);
    }

    fn content(&self, packet: &[u8]) -> Content {
        packet::content(packet)
    }

    fn payload<'a>(&self, packet: &'a [u8]) -> &'a [u8] {
        packet::udp_payload(packet)
    }

    /// TCP sends no faster than its receiver reads.
    fn is_counted(&self, packet: &[u8]) -> bool {
        !packet::udp_payload(packet).is_empty()
    }

    fn send(&self, route: Route, bytes: &[u8]) -> bool {
        (&self.devices[&route.by].0.tun).write(bytes).is_ok()
    }
}
