//! The errors of the API. Clients compare their texts, so those that etcd has are etcd's, with its codes.

use quorate_client::client::Unfinished;
use quorate_core::kv::mvcc::{Invalid, Refusal};
use quorate_terminal::shortened;
use tonic::{Code, Status};

/// The result of a call.
pub(crate) type Result<T> = std::result::Result<T, Error>;

/// Why a call has failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Error {
    Invalid(Invalid),
    Refused(Refusal),
    /// A put has a key of more than this many bytes.
    LongKey(usize),
    SortOption,
    LongLease,
    LargeRequest,
    /// A message of more than the limit of the transport.
    LargeMessage(usize),
    /// A reply of more than this many bytes.
    LargeReply(usize),
    /// A request of more than this many bytes, which is all that the node has for it.
    NeverFits(u64),
    /// The request did not run, because the node is at one of its limits.
    Busy,
    /// The write did not run, because the store has reached its quota.
    NoSpace,
    /// The time that the client has given the call is over. The outcome of a write is unknown.
    Deadline,
    /// The request did not run.
    NoLeader,
    /// The outcome of a write is unknown.
    TimedOut,
    Stopped,
    /// The node is not a member.
    Removed,
    /// This node does not follow the log, because its disk is too full.
    Withdrawn,
    /// The cluster is at level 1.
    NotUpgraded,
    /// A refusal that concerns users or members, with etcd's code and text.
    Of(Code, &'static str),
    /// The method with this path is not served.
    Unsupported(String),
    Compressed,
    /// The request cannot be decoded, for this reason.
    Malformed(String),
    /// An error of locks and elections, which etcd reports without a code.
    Unknown(&'static str),
    /// An error that is passed on with this code and text, such as that of a stream of requests.
    Transport(Code, String),
}

impl Error {
    pub const NO_AUTHENTICATION: Error = Error::unmet("authentication is not enabled");
    pub const RESTORING: Error = Error::Of(Code::Unavailable, node::backup::mark::UNFINISHED);
    pub const RESERVED_KEY: Error = Error::Of(Code::InvalidArgument, node::backup::mark::REFUSAL);
    pub const NO_USER: Error = Error::Of(Code::InvalidArgument, "user name is empty");
    pub const UNKNOWN_USER: Error = Error::unmet("user name not found");
    pub const DENIED: Error = Error::Of(Code::PermissionDenied, "permission denied");
    pub const BAD_TOKEN: Error = Error::Of(Code::Unauthenticated, "invalid auth token");
    pub const UNKNOWN_MEMBER: Error = Error::unmet("member not found");
    pub const LEARNER_LAGS: Error =
        Error::unmet("can only promote a learner member which is in sync with leader");

    /// A refusal of etcd, because of the state of the cluster.
    pub const fn unmet(text: &'static str) -> Error {
        Error::Of(Code::FailedPrecondition, text)
    }

    /// Returns the error for a request that cannot be decoded. Only transactions can be nested.
    pub fn of_decoding(error: &dyn std::error::Error) -> Error {
        let text = error.to_string();
        match text.contains("recursion limit") {
            true => Error::Invalid(Invalid::TooManySteps),
            false => Error::Malformed(format!("malformed request: {}", shortened(&text, 200))),
        }
    }

    pub fn code(&self) -> Code {
        match self {
            Error::Refused(Refusal::Compacted | Refusal::Future) | Error::LongLease => {
                Code::OutOfRange
            }
            Error::Refused(Refusal::NoLease) => Code::NotFound,
            Error::Refused(Refusal::LeaseExists | Refusal::NotEmpty) | Error::NotUpgraded => {
                Code::FailedPrecondition
            }
            Error::Invalid(_)
            | Error::Refused(Refusal::NoKey | Refusal::Malformed)
            | Error::LongKey(_)
            | Error::SortOption
            | Error::LargeRequest
            | Error::Malformed(_) => Code::InvalidArgument,
            Error::LargeMessage(_)
            | Error::LargeReply(_)
            | Error::NeverFits(_)
            | Error::Busy
            | Error::NoSpace
            | Error::Refused(Refusal::PartsGone | Refusal::Outdated) => Code::ResourceExhausted,
            Error::NoLeader
            | Error::TimedOut
            | Error::Stopped
            | Error::Removed
            | Error::Withdrawn => Code::Unavailable,
            Error::Unsupported(_) | Error::Compressed => Code::Unimplemented,
            Error::Deadline => Code::DeadlineExceeded,
            Error::Unknown(_) => Code::Unknown,
            Error::Of(code, _) | Error::Transport(code, _) => *code,
        }
    }

    pub fn message(&self) -> String {
        let text = match self {
            Error::Invalid(Invalid::TooManySteps) => "too many operations in txn request",
            Error::Invalid(Invalid::EmptyKey) => "key is not provided",
            Error::Invalid(Invalid::ValueGiven) => "value is provided",
            Error::Invalid(Invalid::LeaseGiven) => "lease is provided",
            Error::Invalid(Invalid::DuplicateKey) => "duplicate key given in txn request",
            Error::Refused(Refusal::Compacted) => "mvcc: required revision has been compacted",
            Error::Refused(Refusal::Future) => "mvcc: required revision is a future revision",
            Error::Refused(Refusal::NoLease) => "requested lease not found",
            Error::Refused(Refusal::NoKey) => "key not found",
            Error::Refused(Refusal::LeaseExists) => "lease already exists",
            Error::Refused(Refusal::NotEmpty | Refusal::Malformed) => "invalid request",
            Error::SortOption => "invalid sort option",
            Error::LongLease => "too large lease TTL",
            Error::LargeRequest | Error::Invalid(Invalid::LongKey) => "request is too large",
            Error::Busy | Error::Refused(Refusal::PartsGone | Refusal::Outdated) => "too many requests",
            Error::NoSpace => "mvcc: database space exceeded",
            Error::Deadline => return "context deadline exceeded".into(),
            Error::NoLeader => "no leader",
            Error::TimedOut => "request timed out",
            Error::Stopped => "server stopped",
            Error::Of(_, text) => text,
            Error::LongKey(bytes) => {
                return format!(
                    "a key has more than {bytes} bytes; shorten it, or raise limits.key_bytes in the cluster file"
                );
            }
            Error::LargeMessage(bytes) => {
                return format!("grpc: received message larger than max ({bytes})");
            }
            Error::Removed => {
                return "this node is not a member of the cluster; use another one, and see: kv member list".into();
            }
            Error::Withdrawn => {
                return "the disk of this node is too full; use another node, and see the log of \
                 this one".into();
            }
            Error::LargeReply(bytes) => {
                return format!("the reply takes too much memory: the limit is {bytes} bytes; read the keys in pages, with a limit");
            }
            Error::NeverFits(bytes) => {
                return format!("the request can never fit: the limit is {bytes} bytes; shorten it, or give the nodes more memory and a higher quota");
            }
            Error::Compressed => return "grpc: Decompressor is not installed; turn off the compression of the client".into(),
            Error::NotUpgraded => {
                return "the cluster is at level 1, which has no revisions; run: kv upgrade".into();
            }
            Error::Unsupported(path) => {
                let path = shortened(path, 80);
                return format!("quorate-etcd does not serve {path}; see the list of calls in docs/reference/etcd-differences.md");
            }
            Error::Malformed(text) | Error::Transport(_, text) => return text.clone(),
            Error::Unknown(text) => return (*text).into(),
        };
        format!("etcdserver: {text}")
    }
}

impl From<Error> for Status {
    fn from(error: Error) -> Status {
        Status::new(error.code(), error.message())
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Error {
        Error::Refused(refusal)
    }
}

impl From<Unfinished> for Error {
    fn from(unfinished: Unfinished) -> Error {
        match unfinished {
            Unfinished::NotRun(_) => Error::NoLeader,
            Unfinished::Unknown(_) => Error::TimedOut,
            Unfinished::NoSpace => Error::NoSpace,
        }
    }
}
