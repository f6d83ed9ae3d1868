//! Prints the record of a guest whose threads contend for a lock. Its argument names the case. The checker's tests
//! run it, because a scheduler needs a process with only one thread.

use std::hint::{black_box, spin_loop};
use std::os::fd::AsFd;
use std::process::{self, Command};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;
use std::{env, io, thread};

use quorate_scheduler::{Options, guest, isolation};

static LOCK: Mutex<()> = Mutex::new(());
static OTHER_LOCK: Mutex<()> = Mutex::new(());
static IS_HELD: AtomicBool = AtomicBool::new(false);

/// Makes the same calls in each case, except for those of one contended lock.
fn run_guest(case: &str) {
    let lock_of = |name: &str| if case == name { &LOCK } else { &OTHER_LOCK };
    let (reader, writer) = io::pipe().expect("a pipe");
    let wake_free_thread = || guest::write_freely(writer.as_fd(), &[0]).expect("it has room");
    guest::free_next_thread();
    thread::spawn(move || {
        while let Ok(1) = guest::read_freely(reader.as_fd(), &mut [0]) {
            let _guard = LOCK.lock();
            IS_HELD.store(true, SeqCst);
            for step in 0..30_000_000 {
                black_box(step);
            }
        }
    });

    wake_free_thread();
    while !IS_HELD.load(SeqCst) {
        spin_loop();
    }
    drop(lock_of("free thread holds").lock());
    guest::await_free_threads();

    let guard = lock_of("free thread waits").lock();
    wake_free_thread();
    guest::await_free_threads();
    drop(guard);
    guest::await_free_threads();

    let guard = lock_of("scheduled thread waits").lock();
    let scheduled = thread::spawn(|| drop(LOCK.lock()));
    thread::sleep(Duration::from_secs(1));
    drop(guard);
    scheduled.join().expect("it gets the lock");
    guest::end_record();
}

fn main() -> io::Result<()> {
    let case = env::args().nth(1).unwrap_or_default();
    let mut itself = Command::new(env::current_exe()?);
    itself.arg(&case);

    if guest::connect() {
        run_guest(&case);
    } else if process::id() == 1 {
        isolation::prepare()?;
        let summary = quorate_scheduler::run(itself, Options::default())?;
        assert_eq!(summary.exit_code, Some(0));
        println!("{} calls, hash {:x}", summary.calls, summary.hash);
    } else {
        let _reservation = quorate_scheduler::processor::reserve()?;
        isolation::enter()?;
        // The end of its input would interrupt the scheduler.
        let (input, _writer) = io::pipe()?;
        assert!(itself.stdin(input).status()?.success());
    }
    Ok(())
}
