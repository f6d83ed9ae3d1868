//! The allocator, and the return of free memory to the system.

use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(1);

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

// SAFETY: This is the declaration in `mimalloc.h`, and the library is linked for the allocator above. Any thread
// may call the function at any time; it only releases memory that is free.
#[allow(unsafe_code)]
unsafe extern "C" {
    safe fn mi_collect(force: bool);
}

/// Returns free memory to the system, again and again. mimalloc does that only while a program allocates much, so
/// a node that is idle after a deletion would keep it.
pub async fn release_free_memory() {
    loop {
        tokio::time::sleep(INTERVAL).await;
        mi_collect(false);
    }
}
