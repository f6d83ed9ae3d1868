//! Names and forms that released programs depend on. Each module here is re-exported by the module of the
//! same name. `docs/old-releases.md` lists the items for which an alias is not enough.

pub mod client {
    use crate::client::{Cause, Request};
    use crate::wire::Mismatch;
    use std::io::ErrorKind;

    /// A request to a cluster.
    #[deprecated(note = "use `Request`")]
    pub type Ask<'a> = Request<'a>;

    /// Why an outcome is unknown.
    #[deprecated(note = "use `Cause`")]
    pub type Why = Cause;

    impl Cause {
        /// Returns why the nodes refuse this client, if that is the cause. Another attempt will not help.
        pub fn mismatch(self) -> Option<Mismatch> {
            Mismatch::ALL.into_iter().find(|mismatch| Cause::from(*mismatch) == self)
        }

        /// The link was still carrying the request or a reply at the deadline.
        pub const SLOW_LINK: Cause = Cause::Socket(ErrorKind::TimedOut);

        /// The leader has refused the request until its deadline, because it has more than it can do.
        pub const OVERLOADED: Cause = Cause::Socket(ErrorKind::ResourceBusy);

        /// The cluster has no room, and has refused a copy of the write. It may have taken an earlier one.
        pub const NO_ROOM: Cause = Cause::Socket(ErrorKind::StorageFull);

        /// The write sets a key that is reserved for restores.
        pub const RESERVED_KEY: Cause = Cause::Socket(ErrorKind::InvalidFilename);
    }

    impl From<Mismatch> for Cause {
        /// `Cause` cannot grow, so this is the error that a connected socket would report. No socket of a client has these errors itself.
        fn from(mismatch: Mismatch) -> Cause {
            Cause::Socket(match mismatch {
                Mismatch::Version => ErrorKind::Unsupported,
                Mismatch::ClusterFile => ErrorKind::ConnectionRefused,
                Mismatch::Address => ErrorKind::HostUnreachable,
                Mismatch::Secret => ErrorKind::PermissionDenied,
                Mismatch::ClusterId => ErrorKind::ConnectionReset,
                Mismatch::Encryption => ErrorKind::ConnectionAborted,
            })
        }
    }

    #[allow(non_upper_case_globals, reason = "they were variants")]
    impl Cause {
        /// No reply before the timeout.
        #[deprecated(note = "use `Cause::NoReply`")]
        pub const NoAnswer: Cause = Cause::NoReply;

        /// The reply does not fit the request.
        #[deprecated(note = "use `Cause::UnexpectedReply`")]
        pub const NoMeaning: Cause = Cause::UnexpectedReply;

        /// Matches no outcome: a write without a session now fails. It must not equal `NoReply`,
        /// because programs conclude from it that nothing was written.
        #[deprecated(note = "never returned; match `Outcome::Fail(Failure::NotSent(_))`")]
        pub const NoSession: Cause = Cause::Socket(ErrorKind::NotSeekable);
    }
}

pub mod config {
    /// The largest number of groups.
    #[deprecated(note = "use `GROUPS_MAX`")]
    pub const PARTITIONS_MAX: u32 = crate::config::GROUPS_MAX;
}

pub mod wire {
    use crate::wire::{Vote, votes};

    /// A vote in a datagram.
    #[deprecated(note = "use `Vote`")]
    pub type Overheard = Vote;

    /// Returns the votes in a datagram.
    #[deprecated(note = "use `votes`")]
    pub fn overhear(datagram: &[u8]) -> impl Iterator<Item = Vote> {
        votes(datagram)
    }
}
