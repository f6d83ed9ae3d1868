//! Hashes and verifies passwords with bcrypt. That takes a tenth of a second, so it has its own threads.

use bytes::Bytes;
use tokio::sync::Semaphore;

use crate::error::{Error, Result};

pub(crate) const THREADS: usize = 2;
/// bcrypt ignores all further bytes.
const BYTES_MAX: usize = 72;

pub(crate) async fn hash(password: String, cost: u32) -> Result<Bytes> {
    if password.len() > BYTES_MAX {
        return Err(Error::Unknown("bcrypt: password length exceeds 72 bytes"));
    }
    let hashed = in_thread(move || bcrypt::hash_with_result(password, cost)).await?;
    let hashed =
        hashed.map_err(|_| Error::Unknown("the system has no random numbers for a salt"))?;
    Ok(hashed.format_for_version(bcrypt::Version::TwoA).into())
}

pub(crate) async fn verify(password: String, hash: Bytes) -> Result<bool> {
    in_thread(move || {
        str::from_utf8(&hash).is_ok_and(|it| bcrypt::verify(password, it).unwrap_or(false))
    })
    .await
}

async fn in_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T> {
    static RUNNING: Semaphore = Semaphore::const_new(THREADS);
    let permit = RUNNING.acquire().await;
    let done = tokio::task::spawn_blocking(move || (work(), permit)).await;
    done.map(|(result, _)| result).map_err(|_| Error::Stopped)
}
