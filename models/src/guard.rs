//! Turns panics of the core, such as failed assertions, into violations.

use quorate_core::oracle::Violation;
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The name of the property that the core never panics.
pub(crate) const NO_ASSERTION_FAILS: &str = "no assertion fails";

thread_local! {
    /// Whether this thread is running guarded code.
    static GUARDED: Cell<bool> = const { Cell::new(false) };
    /// The file and line of this thread's latest guarded panic.
    static LOCATION: Cell<Option<String>> = const { Cell::new(None) };
}

/// Suppresses the standard message of guarded panics, which are reported as violations. Any other panic in the
/// core has no path, and is passed to `report` after its message.
pub(crate) fn handle_panics(report: impl Fn() + Send + Sync + 'static) {
    let default = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if GUARDED.get() {
            LOCATION
                .set(panic.location().map(|place| format!("{}:{}", place.file(), place.line())));
        } else {
            default(panic);
            // The second path is that of a package.
            let file = panic.location().map_or("", |place| place.file());
            if file.contains("node/core/") || file.contains("quorate-core-") {
                report();
            }
        }
    }));
}

/// Runs `run`. Returns a panic in it as a violation.
pub(crate) fn guarded<T>(run: impl FnOnce() -> T) -> Result<T, Violation> {
    let was_guarded = GUARDED.replace(true);
    let ran = catch_unwind(AssertUnwindSafe(run));
    GUARDED.set(was_guarded);
    ran.map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or(panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
        let text = text.lines().map(str::trim).collect::<Vec<_>>().join(", ");
        let place = LOCATION.take().map(|place| format!(" at {place}")).unwrap_or_default();
        Violation::new(NO_ASSERTION_FAILS, format!("panic{place}: {text}"))
    })
}
