//! Tokens: `SIGNATURE.TIME.NAME`, with the milliseconds since 1970, and the rest in base64.
//!
//! The signature covers the hash of the user's password. So any node verifies a token by the registry alone, and
//! a new password ends it. As in etcd, a token expires at a node that has not seen it for some time.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use node::storage::{self, Disk};
use ring::hmac;
use tokio::time::sleep;
use tracing::warn;

use super::{TOKEN_KEY, Users};
use crate::front::locked;
use crate::proto::User;

/// The file in the data directory with the last uses: a JSON object with a time for the id of each token.
const FILE: &str = "token-uses.json";

/// The uses of tokens at this node.
pub(crate) struct Tokens {
    ttl: Duration,
    data: PathBuf,
    used_ms: Mutex<HashMap<u64, u64>>,
    is_changed: AtomicBool,
}

/// A token that had not expired when its call started. It may be forged.
#[derive(Clone)]
pub(crate) struct Token {
    signature: [u8; 32],
    issued_ms: u64,
    name: String,
    shown_ms: u64,
}

impl Tokens {
    pub(crate) fn open(data: &Path, ttl: Duration) -> Tokens {
        // Without the file, clients authenticate again.
        let used = serde_json::from_slice(&std::fs::read(data.join(FILE)).unwrap_or_default());
        let (used_ms, is_changed) = (Mutex::new(used.unwrap_or_default()), false.into());
        Tokens { ttl, data: data.to_owned(), used_ms, is_changed }
    }

    /// None if there is no key yet.
    pub(crate) fn issue(users: Users<'_>, user: &User) -> Option<String> {
        let issued_ms = now_ms();
        let signature = hmac::sign(&key(users)?, &signed(user, issued_ms));
        Some(format!("{}.{issued_ms}.{}", BASE64.encode(signature), BASE64.encode(&user.name)))
    }

    /// None if the text is no token, or has expired.
    pub(crate) fn read(&self, text: &[u8]) -> Option<Token> {
        let mut parts = str::from_utf8(text).ok()?.splitn(3, '.');
        let token = Token {
            signature: BASE64.decode(parts.next()?).ok()?.try_into().ok()?,
            issued_ms: parts.next()?.parse().ok()?,
            name: String::from_utf8(BASE64.decode(parts.next()?).ok()?).ok()?,
            shown_ms: now_ms(),
        };
        let used_ms = locked(&self.used_ms).get(&token.id()).copied().unwrap_or(0);
        self.lasts(used_ms.max(token.issued_ms), token.shown_ms).then_some(token)
    }

    /// Returns the user of a token that is authentic, and counts its use.
    pub(crate) fn verify(&self, token: &Token, users: Users<'_>) -> Option<User> {
        let user = users.user(&token.name)?;
        hmac::verify(&key(users)?, &signed(&user, token.issued_ms), &token.signature).ok()?;
        let mut all = locked(&self.used_ms);
        let used_ms = all.entry(token.id()).or_default();
        *used_ms = token.shown_ms.max(*used_ms);
        self.is_changed.store(true, Ordering::Relaxed);
        Some(user)
    }

    /// Saves the uses from time to time, so that an old token that is in use survives a restart.
    pub(crate) async fn keep(&self) {
        loop {
            sleep((self.ttl / 8).min(Duration::from_secs(60))).await;
            if !self.is_changed.swap(false, Ordering::Relaxed) {
                continue;
            }
            let text = {
                let (mut all, now_ms) = (locked(&self.used_ms), now_ms());
                all.retain(|_, used_ms| self.lasts(*used_ms, now_ms));
                serde_json::json!(*all).to_string()
            };
            let data = self.data.clone();
            let put = move || storage::put(&Disk, &data, FILE, text.as_bytes());
            if let Ok(Err(error)) = tokio::task::spawn_blocking(put).await {
                warn!("after a restart, clients may have to authenticate again: {error}");
            }
        }
    }

    fn lasts(&self, used_ms: u64, now_ms: u64) -> bool {
        Duration::from_millis(now_ms.saturating_sub(used_ms)) < self.ttl
    }
}

impl Token {
    /// A part of the signature, from which the token cannot be rebuilt.
    fn id(&self) -> u64 {
        u64::from_le_bytes(self.signature.as_chunks().0[0])
    }
}

fn key(users: Users<'_>) -> Option<hmac::Key> {
    Some(hmac::Key::new(hmac::HMAC_SHA256, users.0.get(TOKEN_KEY)?))
}

fn signed(user: &User, issued_ms: u64) -> Vec<u8> {
    let numbers = [issued_ms, user.name.len() as u64].map(u64::to_le_bytes);
    [numbers.as_flattened(), &user.name, &user.password].concat()
}

fn now_ms() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_use_of_a_token_is_read_from_the_file_of_0_3() {
        let sample = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/releases/0.3"));
        let tokens = Tokens::open(&sample.join("member/data"), Duration::MAX);
        let text = std::fs::read(sample.join("token.txt")).unwrap();
        let token = tokens.read(text.trim_ascii()).unwrap();
        assert_eq!(locked(&tokens.used_ms)[&token.id()], 1_798_421_120_352);
    }
}
