//! The allocator, and the return of free memory to the system.
//!
//! The front frees what the node allocates, at which mimalloc is much faster than the C library. But it keeps partly
//! used pages for each thread and size, which take about 100 MB, and rounds sizes up by as much as a quarter. So a
//! process starts with the allocator of the C library, and changes to mimalloc only if it has the memory for that.

#![allow(unsafe_code, reason = "an allocator has no safe interface")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use mimalloc::MiMalloc;
use node::server::memory;

const INTERVAL: Duration = Duration::from_secs(1);

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;
/// Whether new blocks come from mimalloc. It never changes back.
static USES_MIMALLOC: AtomicBool = AtomicBool::new(false);

struct Allocator;

/// Chooses the allocator for a process that may use this memory.
pub(crate) fn choose(memory_bytes: u64) {
    if memory_bytes >= memory::SMALL_BYTES {
        USES_MIMALLOC.store(true, Relaxed);
        memory::set_collector(|| mimalloc::collect(false));
    }
}

/// Returns free memory to the system, again and again. mimalloc does that only while a program allocates much, so
/// a node that is idle after a deletion would keep it.
pub(crate) async fn release_free_memory() {
    while USES_MIMALLOC.load(Relaxed) {
        tokio::time::sleep(INTERVAL).await;
        mimalloc::collect(false);
    }
}

/// A thread that has a block of mimalloc also sees the flag, which the allocation of that block has seen.
fn is_of_mimalloc(block: *mut u8) -> bool {
    // SAFETY: The function takes any address, without reading it.
    USES_MIMALLOC.load(Relaxed) && unsafe { mimalloc::sys::mi_any_heap_contains(block.cast()) }
}

// SAFETY: Each method passes its arguments, and thus the guarantees of its caller, to one of two sound allocators. A
// block goes back to the one that has allocated it.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        unsafe {
            if USES_MIMALLOC.load(Relaxed) { MiMalloc.alloc(layout) } else { System.alloc(layout) }
        }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        unsafe {
            if USES_MIMALLOC.load(Relaxed) {
                MiMalloc.alloc_zeroed(layout)
            } else {
                System.alloc_zeroed(layout)
            }
        }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        unsafe {
            if is_of_mimalloc(block) {
                MiMalloc.dealloc(block, layout)
            } else {
                System.dealloc(block, layout)
            }
        }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size_bytes: usize) -> *mut u8 {
        unsafe {
            if is_of_mimalloc(block) {
                MiMalloc.realloc(block, layout, size_bytes)
            } else {
                System.realloc(block, layout, size_bytes)
            }
        }
    }
}
