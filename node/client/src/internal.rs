//! What our own programs need beyond the interface of this crate. It may change in any release.

#![allow(missing_docs, reason = "its modules repeat documented ones")]

pub use crate::client::endpoint::Endpoint;
pub use crate::client::link::Link;
pub use crate::client::proposer::{Proposer, Question, Sizes, Unfinished};

pub use crate::client::requests::AtDeadline;
pub use crate::config::cluster::replication_default;
pub use crate::config::hosts::{
    AddressError, Host, Refresher, address_argument, is_passing, is_unresolved,
};
pub use crate::config::secret::Holder;
pub use crate::loopback::{free_addresses, free_ports, private_ip};
pub use crate::wire::client::members_digest;
pub use crate::wire::dissector::{Dissection, Dissector, Importance};
pub use crate::wire::format::{ClusterId, Format};
pub use crate::wire::frame::OwnedFrames;
pub use crate::wire::greeting::{DUPLICATE, Greeting, Probe};
pub use crate::wire::inquiry::{INQUIRY, WriteState, flip_number};
pub use crate::wire::keyring::Keyring;
pub use crate::wire::keys::first_word;
pub use crate::wire::notice::Notice;
pub use crate::wire::peer_link::PeerLink;
pub use crate::wire::reassembly::Received;
pub use crate::wire::repair::Missing;
pub use crate::wire::stream::Stream;
pub use crate::wire::time_left::TimeLeft;
pub use crate::wire::token::challenge_in;
pub use crate::wire::votes::votes_in;
pub use quorate_core::oracle::MESSAGE_WORDS;
/// The status of a node.
pub mod status {
    pub use crate::status::*;
}

pub mod reserved {
    pub use crate::reserved::*;
}

pub mod view {
    pub use crate::view::*;
}

pub mod directory {
    pub use crate::client::directory::*;
}

pub mod transport {
    pub use crate::client::transport::*;
}

pub mod fields {
    pub use crate::fields::*;
}

pub mod socket {
    pub use crate::socket::*;
}
