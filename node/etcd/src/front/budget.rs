//! The limit for the memory of all requests and replies.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::error::{Error, Result};

/// The most bytes of requests that are not finished, and of replies that their clients have not read.
pub const BUDGET_BYTES: usize = 512 << 20;

/// The bytes in use.
#[derive(Clone, Default)]
pub struct Budget(Arc<AtomicUsize>);

/// A part of the budget, until it is dropped.
pub struct Reserved {
    budget: Budget,
    size_bytes: usize,
}

impl Budget {
    pub fn used_bytes(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }

    pub fn free_bytes(&self) -> usize {
        BUDGET_BYTES.saturating_sub(self.used_bytes())
    }

    /// Reserves memory that is about to be used. Fails if there is no room.
    pub fn reserve(&self, size_bytes: usize) -> Result<Reserved> {
        if size_bytes <= self.free_bytes() { Ok(self.count(size_bytes)) } else { Err(Error::Busy) }
    }

    /// Counts memory that is in use already.
    pub fn count(&self, size_bytes: usize) -> Reserved {
        self.0.fetch_add(size_bytes, Ordering::Relaxed);
        Reserved { budget: self.clone(), size_bytes }
    }
}

impl Reserved {
    /// Changes the size. Fails if it grows, and there is no room.
    pub fn resize(&mut self, size_bytes: usize) -> Result<()> {
        if size_bytes.saturating_sub(self.size_bytes) > self.budget.free_bytes() {
            return Err(Error::Busy);
        }
        self.budget.0.fetch_add(size_bytes.wrapping_sub(self.size_bytes), Ordering::Relaxed);
        self.size_bytes = size_bytes;
        Ok(())
    }
}

impl Drop for Reserved {
    fn drop(&mut self) {
        self.budget.0.fetch_sub(self.size_bytes, Ordering::Relaxed);
    }
}
