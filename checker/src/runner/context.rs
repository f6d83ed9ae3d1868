//! The objects that all phases of a run share.

use std::path::Path;

use crate::load::Recorder;
use crate::nodes::Nodes;
use crate::nodes::subject::Profile;
use crate::proxy::Proxy;
use crate::records::Settings;

pub(super) struct RunContext<'a> {
    pub settings: &'a Settings,
    pub profile: &'a Profile,
    pub nodes: &'a Nodes,
    pub proxy: &'a Proxy,
    pub recorder: &'a Recorder,
    /// Path of the history that `recorder` writes.
    pub history: &'a Path,
}
