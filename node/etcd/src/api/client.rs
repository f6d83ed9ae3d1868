//! The client of a call, and the checks of its rights.

use std::sync::Arc;
use std::time::Instant;

use quorate_core::kv::mvcc::{Check, Operation, Receipt, Refusal, Revision};

use crate::error::{Error, Result};
use crate::front::{Front, Sender, State};
use crate::users::Rights;
use crate::users::tokens::Token;

#[derive(Clone)]
pub(crate) struct Client {
    pub front: Arc<Front>,
    pub sender: Sender,
    proof: Proof,
}

/// What a client has shown when its call started.
#[derive(Clone)]
enum Proof {
    Nothing,
    /// None if it has expired, or is malformed.
    Token(Option<Arc<Token>>),
    /// The common name of its certificate.
    Name(Arc<str>),
}

impl Client {
    pub(crate) fn new(
        front: Arc<Front>,
        sender: Sender,
        token: Option<&[u8]>,
        name: Option<&Arc<str>>,
    ) -> Client {
        let proof = match token {
            Some(text) => Proof::Token(front.tokens.read(text).map(Arc::new)),
            None => name.cloned().map_or(Proof::Nothing, Proof::Name),
        };
        Client { front, sender, proof }
    }

    /// Returns what the client may do with the keys of a state. Check each state that a call reads.
    pub(crate) fn rights<'a>(&self, state: &'a State) -> Result<Rights<'a>> {
        state.check_restored()?;
        self.identity(state)
    }

    /// As [`Client::rights`], for a call that reads no key.
    fn identity<'a>(&self, state: &'a State) -> Result<Rights<'a>> {
        let Some(users) = state.enabled_users() else { return Ok(Rights::All) };
        match &self.proof {
            Proof::Nothing => Ok(Rights::Anonymous),
            Proof::Name(name) => {
                Ok(users.user(name).map_or(Rights::Stranger, |it| Rights::of(users, it)))
            }
            Proof::Token(token) => {
                let user = token.as_ref().and_then(|token| self.front.tokens.verify(token, users));
                user.map(|user| Rights::of(users, user)).ok_or(Error::BAD_TOKEN)
            }
        }
    }

    /// Returns `state` if `check` passes on it. A refusal is checked again on a confirmed state, which is then
    /// returned: a right that another node has just granted holds here, too.
    pub(crate) async fn allowed(
        &self,
        state: Arc<State>,
        check: impl Fn(&Rights<'_>) -> Result<()>,
    ) -> Result<Arc<State>> {
        self.passing(state, |state| check(&self.rights(state)?)).await
    }

    /// As [`Client::allowed`], for a check that etcd has added in 3.5.28, and that `--legacy-access` skips.
    pub(crate) async fn allowed_unless_legacy(
        &self,
        state: Arc<State>,
        check: impl Fn(&Rights<'_>, &State) -> Result<()>,
    ) -> Result<Arc<State>> {
        if self.front.limits.legacy_access {
            return Ok(state);
        }
        self.passing(state, |state| check(&self.identity(state)?, state)).await
    }

    async fn passing(
        &self,
        state: Arc<State>,
        check: impl Fn(&State) -> Result<()>,
    ) -> Result<Arc<State>> {
        match check(&state) {
            Err(_) if state.leader.is_some() => drop(state),
            result => return result.map(|()| state),
        }
        let state = Box::pin(self.front.confirmed()).await?;
        check(&state).map(|()| state)
    }

    /// Returns a [confirmed](Front::confirmed) state, if `check` passes on it.
    pub(crate) async fn confirmed(
        &self,
        check: impl Fn(&Rights<'_>) -> Result<()>,
    ) -> Result<Arc<State>> {
        let state = self.front.confirmed().await?;
        check(&self.rights(&state)?).map(|()| state)
    }

    /// Returns the [local](Front::local) state, if the client has all rights.
    pub(crate) async fn as_root(&self) -> Result<Arc<State>> {
        self.allowed(self.front.local().await?, |rights| rights.root()).await
    }

    /// Proposes a transaction or a revocation. It runs only while the users are those with which `check` has passed.
    pub(crate) async fn propose(
        &self,
        operation: &Operation<'_>,
        check: impl Fn(&Rights<'_>, &State) -> Result<()>,
    ) -> Result<(Receipt, Arc<State>)> {
        let checked = |state: &State| {
            state.check_restored()?;
            let Some(users) = state.enabled_users() else { return Ok(None) };
            let rights = self.rights(state)?;
            check(&rights, state)?;
            let revision = if rights.root().is_ok() { Revision::MAX } else { state.revision() };
            Ok(Some(Check { version: users.0.version(), revision }))
        };
        let (mut result, mut deadline): (Result<_>, _) = (checked(&self.front.state()), None);
        loop {
            if let Ok(check) = result {
                let (receipt, state) =
                    self.front.propose_checked(operation, check, self.sender).await?;
                if receipt.result != Err(Refusal::Outdated) {
                    return Ok((receipt, state));
                }
            }
            if Instant::now() > *deadline.get_or_insert_with(|| Instant::now() + self.front.timeout)
            {
                return Err(Error::Busy);
            }
            result = Ok(checked(&*Box::pin(self.front.confirmed()).await?)?);
        }
    }
}
