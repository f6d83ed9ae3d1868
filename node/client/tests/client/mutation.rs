//! Gives damaged input to a parser: seeded changes of valid input, or those of libFuzzer under `scripts/fuzz.sh`.
//! `SEED=N` draws other ones. The tests of `quorate-etcd` include this file, too.

use fastrand::Rng;

/// Numbers at which lengths and offsets tend to overflow.
const EXTREMES: [u64; 7] = [0, 1, 0x7f, 0x80, 0xffff, 0x7fff_ffff, u64::MAX];

/// Calls `check` with `count` damaged copies of each valid input.
pub(crate) fn check_damaged(valid: &[&[u8]], count: usize, mut check: impl FnMut(&[u8])) {
    #[cfg(fuzzing)]
    libfuzzer::run(valid, &mut check);
    for input in valid {
        damaged(input, count).for_each(|bytes| check(&bytes));
    }
}

fn damaged(valid: &[u8], count: usize) -> impl Iterator<Item = Vec<u8>> {
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().expect("SEED is a number"));
    let mut random = Rng::with_seed(seed);
    // Most of a file may be padding, in which a change has no effect.
    let used: Vec<usize> = (0..valid.len()).filter(|at| valid[*at] != 0).collect();
    (0..count).map(move |_| {
        let mut bytes = valid.to_vec();
        for _ in 0..random.usize(1..=4) {
            let at = used[random.usize(..used.len())] + random.usize(..2);
            change(&mut bytes, at, &mut random);
        }
        bytes
    })
}

fn change(bytes: &mut Vec<u8>, at: usize, random: &mut Rng) {
    if at >= bytes.len() {
        return;
    }
    match random.u8(..20) {
        0 => bytes.truncate(at),
        1 => bytes.insert(at, random.u8(..)),
        2..8 => bytes[at] ^= 1 << random.u8(..8),
        8..14 => bytes[at] = random.u8(..),
        _ => {
            let number = EXTREMES[random.usize(..EXTREMES.len())].to_le_bytes();
            let length = (1 << random.u8(..4)).min(bytes.len() - at);
            bytes[at..at + length].copy_from_slice(&number[..length]);
        }
    }
}

#[cfg(fuzzing)]
#[allow(unsafe_code, reason = "libFuzzer has an interface of C")]
mod libfuzzer {
    use std::cell::Cell;
    use std::ffi::{CString, c_char, c_int};
    use std::{env, fs, ptr, slice};

    type Check<'a> = &'a mut dyn FnMut(&[u8]);

    thread_local! {
        /// Points to the [`Check`] of [`run`].
        static CHECK: Cell<*mut ()> = const { Cell::new(ptr::null_mut()) };
    }

    unsafe extern "C" {
        fn LLVMFuzzerRunDriver(
            count: *mut c_int,
            arguments: *mut *const *const c_char,
            callback: extern "C" fn(*const u8, usize) -> c_int,
        ) -> c_int;
    }

    /// Adds the valid input to the directory `FUZZ_CORPUS`, fuzzes with `FUZZ_OPTIONS`, and ends the process.
    pub fn run(valid: &[&[u8]], mut check: Check<'_>) {
        let corpus = env::var("FUZZ_CORPUS").unwrap();
        for (number, input) in valid.iter().enumerate() {
            fs::write(format!("{corpus}/valid-{number}"), input).unwrap();
        }
        let options = env::var("FUZZ_OPTIONS").unwrap();
        let words = ["fuzz", &corpus].into_iter().chain(options.lines());
        let words = Vec::from_iter(words.map(|word| CString::new(word).unwrap()));
        let pointers = Vec::from_iter(words.iter().map(|word| word.as_ptr()).chain([ptr::null()]));
        CHECK.set((&raw mut check).cast());
        // SAFETY: The arguments are strings that end with a zero, in a list that ends with a null pointer. They
        // outlive the call.
        let code = unsafe {
            LLVMFuzzerRunDriver(&mut (words.len() as c_int), &mut pointers.as_ptr(), test_one)
        };
        std::process::exit(code);
    }

    /// A panic aborts the process here, and libFuzzer saves the input.
    extern "C" fn test_one(data: *const u8, length: usize) -> c_int {
        // SAFETY: libFuzzer calls this only in the thread of `run` and during it, so the check is alive and not
        // borrowed. It passes an allocation of `length` bytes, also for an empty input.
        unsafe { (*CHECK.get().cast::<Check<'_>>())(slice::from_raw_parts(data, length)) };
        0
    }
}
