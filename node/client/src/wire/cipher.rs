//! Encrypts packets with AES-256-GCM. `docs/internals/wire.md` explains why no nonce repeats.

use super::TAG_BYTES;
use super::header::{HEADER_BYTES, NONCE_BYTES};
use super::keys::Key;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use std::time::UNIX_EPOCH;

/// The number of low bits of a packet number that do not affect the key.
const SERIES_BITS: u32 = 20;

/// Distinguishes the derivation of a cipher's key from a tag, whose input starts with the magic number.
const CONTEXT: &[u8] = b"Quorate wire 4, key of a series";

/// The packets of one direction that share the key of a cipher: those of one boot, with neighbouring numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Series {
    pub boot: u64,
    pub index: u64,
}

/// The cipher of one series.
#[derive(Clone)]
pub(super) struct Cipher {
    pub series: Series,
    key: LessSafeKey,
}

/// Nonces for packets whose contents are final: consecutive numbers from a random one on.
pub(super) struct Nonces(Option<u128>);

impl Series {
    /// Returns the series of the packet with this boot and number.
    pub(super) fn of(boot: u64, number: u64) -> Series {
        Series { boot, index: number >> SERIES_BITS }
    }
}

impl Nonces {
    /// Starts a sequence. It must not be kept for packets that are written later: a copy of this process
    /// would use the same nonces for other contents.
    pub(super) fn new() -> Nonces {
        Nonces(None)
    }

    /// Returns a constant sequence, for a cluster without a secret. Everybody knows its keys, so a repeated nonce reveals
    /// nothing, and a simulated cluster needs no random numbers.
    pub(crate) fn without_secret() -> Nonces {
        Nonces(Some(0))
    }

    fn next(&mut self) -> [u8; NONCE_BYTES] {
        let number = self.0.get_or_insert_with(|| {
            let mut bytes = [0; 16];
            getrandom::fill(&mut bytes).expect("the operating system has random numbers");
            // If a clone has the state of the generator, too, its clock still differs.
            let time = UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
            u128::from_le_bytes(bytes) ^ time << 32
        });
        *number = number.wrapping_add(1);
        *number.to_le_bytes().first_chunk().expect("a nonce is shorter")
    }
}

impl Cipher {
    /// Derives the cipher of `series` from the key of its direction.
    pub(super) fn new(direction: &Key, series: Series) -> Cipher {
        let mut hash = blake3::Hasher::new_keyed(direction);
        hash.update(CONTEXT).update(&series.boot.to_le_bytes()).update(&series.index.to_le_bytes());
        let key = UnboundKey::new(&AES_256_GCM, hash.finalize().as_bytes());
        Cipher { series, key: LessSafeKey::new(key.expect("a hash has the size of a key")) }
    }

    /// Encrypts the frames of a packet, and fills in its nonce and its tag.
    pub(super) fn seal(&self, packet: &mut [u8], nonces: &mut Nonces) {
        let (header, rest) = packet.split_at_mut(HEADER_BYTES);
        let (frames, tag) =
            rest.split_last_chunk_mut::<TAG_BYTES>().expect("there is space for a tag");
        let nonce = nonces.next();
        *header.last_chunk_mut().expect("a header ends with its nonce") = nonce;
        let nonce = Nonce::assume_unique_for_key(nonce);
        let sealed = self.key.seal_in_place_separate_tag(nonce, Aad::from(&*header), frames);
        tag.copy_from_slice(sealed.expect("a datagram is far below the limit").as_ref());
    }

    /// Replaces `frames` with those of a packet. `rest`: the bytes after its header. Returns false unless
    /// the packet is authentic.
    pub(super) fn open(&self, header: &[u8], rest: &[u8], frames: &mut Vec<u8>) -> bool {
        let nonce = *header.last_chunk().expect("a header ends with its nonce");
        frames.clear();
        frames.extend_from_slice(rest);
        let nonce = Nonce::assume_unique_for_key(nonce);
        let opened = self.key.open_in_place(nonce, Aad::from(header), frames);
        let size_bytes = opened.map(|frames| frames.len());
        frames.truncate(size_bytes.unwrap_or(0));
        size_bytes.is_ok()
    }
}
