//! Damaged copies of valid input, for the property tests of the parsers. `SEED=N` draws other ones.

use fastrand::Rng;

/// Numbers at which lengths and offsets tend to overflow.
const EXTREMES: [u64; 7] = [0, 1, 0x7f, 0x80, 0xffff, 0x7fff_ffff, u64::MAX];

/// Returns `count` copies of `valid` with a few changes each.
pub fn damaged(valid: &[u8], count: usize) -> impl Iterator<Item = Vec<u8>> {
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
