//! What our own programs need beyond the interface of this crate. It may change in any release.

#![allow(missing_docs, reason = "its modules repeat documented ones")]

pub mod assertions {
    pub use crate::assertions::*;
}

pub mod client {
    pub use crate::client::*;
}

pub mod faults {
    pub use crate::faults::*;
}

pub mod load {
    pub use crate::load::*;
}

pub mod nodes {
    pub use crate::nodes::*;
}

pub mod service {
    pub use crate::service::*;
}

pub mod workloads {
    pub use crate::workloads::*;
}
