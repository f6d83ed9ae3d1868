//! The reasons why a log cannot be opened.

use super::format;
use crate::formats;
use crate::protocol::{Contradiction, GroupId, NodeId};
use std::fmt;
use std::io;
use std::path::PathBuf;

/// The reason why a log cannot be opened. The node must not start.
#[derive(Debug)]
pub enum Refused {
    /// A file could not be read or written.
    Machine(io::Error),
    /// The log or a part of it is missing.
    Missing {
        /// The missing file.
        file: PathBuf,
    },
    /// The file has another format version.
    Version {
        /// The file with another version.
        file: PathBuf,
        /// The version of the file.
        found: u16,
    },
    /// The file belongs to another node.
    Foreign {
        /// The file of another node.
        file: PathBuf,
        /// The node that owns the file.
        found: NodeId,
        /// The node that opens the log.
        expected: NodeId,
    },
    /// The file is damaged.
    Damaged {
        /// The damaged file.
        file: PathBuf,
        /// The position of the damage, in bytes.
        offset: u64,
        /// The kind of damage.
        damage: Damage,
    },
}

/// The kinds of damage.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Damage {
    /// The header is missing, or its checksum is wrong.
    Header,
    /// The file contains the segment with this number, not the one that its name says.
    OtherSegment(u64),
    /// The previous segment had this size when it was full, but has another size now.
    SizeBefore(u64),
    /// The file is smaller than it was.
    Truncated,
    /// A bad record in a segment that was full and synced.
    InFullSegment,
    /// A bad record before this position, although a mark or the identity file shows that
    /// everything up to it was synced.
    MarkedGood(u64),
    /// A record with a valid checksum but an unknown kind or layout.
    Unknown,
    /// A mark that names another segment, or claims that bytes after itself are durable.
    StrangeMark,
    /// A record contradicts earlier records of this group.
    Contradiction(GroupId, Contradiction),
    /// The first records of this group are missing, and no checkpoint replaces them.
    NoBeginning(GroupId),
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refused::Machine(error) => error.fmt(f),
            Refused::Missing { file } => {
                write!(f, "{}: this part of the log is missing", file.display())
            }
            Refused::Version { file, found } => formats::describe(f, file, *found, format::VERSION),
            Refused::Foreign { file, found, expected } => {
                write!(f, "{}: found the log of node {found}, expected {expected}", file.display())
            }
            Refused::Damaged { file, offset, damage } => {
                write!(f, "{} is damaged at byte {offset}: {damage}", file.display())
            }
        }
    }
}

impl std::error::Error for Refused {}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Damage::Header => write!(f, "the header is missing or its checksum is wrong"),
            Damage::OtherSegment(number) => write!(f, "this is segment {number}"),
            Damage::SizeBefore(size) => {
                write!(f, "the previous segment had {size} bytes when it was full")
            }
            Damage::Truncated => {
                write!(f, "the rest is missing, as after a copy that did not finish")
            }
            Damage::InFullSegment => write!(f, "a bad record in a segment that was synced"),
            Damage::MarkedGood(synced) => {
                write!(f, "a bad record, although everything up to byte {synced} had been synced")
            }
            Damage::Unknown => write!(f, "a record of unknown kind or layout"),
            Damage::StrangeMark => write!(f, "a mark that does not belong here"),
            Damage::Contradiction(group, contradiction) => {
                write!(f, "group {}: {contradiction}", group.0)
            }
            Damage::NoBeginning(group) => {
                write!(f, "group {}: earlier records or checkpoints are missing", group.0)
            }
        }
    }
}
