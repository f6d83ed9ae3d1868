//! The file format of bbolt, version 2: a B+ tree for each bucket, and one of the buckets. Rust's ports of bbolt
//! map a whole file for transactions; this writes one as a stream, and reads one that it need not trust.
//!
//! A page starts with its number (8 bytes), its kind (2), its count of elements (2) and the count of further
//! pages that it fills (4). Pages 0 and 1 are copies of [`Meta`]. All numbers are little-endian.

mod reader;
mod writer;

pub(super) use reader::Reader;
pub(super) use writer::Writer;

const MAGIC: u32 = 0xED0C_DAED;
const VERSION: u32 = 2;

const HEADER_BYTES: usize = 16;
/// A leaf's element: flags, the distance to its key, and the sizes of key and value, 4 bytes each. A branch's
/// element: the distance to its key and its size, 4 bytes each, and the number of a page.
const ELEMENT_BYTES: usize = 16;
/// The value of a bucket: its root page, and a sequence. If the page is 0, a leaf follows.
const BUCKET_BYTES: usize = 16;

const BRANCH: u16 = 1;
const LEAF: u16 = 2;

/// The root of a file.
#[derive(Clone, Copy, Default)]
pub(super) struct Meta {
    page_bytes: u32,
    root: u64,
    pages: u64,
    transaction: u64,
}

impl Meta {
    const BYTES: usize = 64;
    /// The page with the list of free pages, in a file of [`Writer`].
    const FREE_LIST: u64 = 2;

    pub(super) fn size_bytes(&self) -> u64 {
        self.pages.saturating_mul(self.page_bytes.into())
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = [MAGIC, VERSION, self.page_bytes, 0].map(u32::to_le_bytes).concat();
        let numbers = [self.root, 0, Meta::FREE_LIST, self.pages, self.transaction];
        bytes.extend(numbers.map(u64::to_le_bytes).concat());
        bytes.extend(checksum(&bytes).to_le_bytes());
        bytes
    }

    fn decode(bytes: &[u8; Meta::BYTES]) -> Option<Meta> {
        let short = |at| number::<4>(bytes, at).map(u32::from_le_bytes);
        let long = |at| number::<8>(bytes, at).map(u64::from_le_bytes);
        let meta = Meta {
            page_bytes: short(8)?,
            root: long(16)?,
            pages: long(40)?,
            transaction: long(48)?,
        };
        let is_sound =
            (short(0)?, short(4)?, long(56)?) == (MAGIC, VERSION, checksum(&bytes[..56]));
        (is_sound && (512..=1 << 20).contains(&meta.page_bytes)).then_some(meta)
    }
}

fn number<const SIZE: usize>(bytes: &[u8], at: usize) -> Option<[u8; SIZE]> {
    bytes.get(at..)?.first_chunk().copied()
}

/// FNV-1a.
fn checksum(bytes: &[u8]) -> u64 {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, step)
}
