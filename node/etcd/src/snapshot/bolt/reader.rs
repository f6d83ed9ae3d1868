//! Reads buckets page by page. A malformed file gives an error of the kind `InvalidData`.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::ops::ControlFlow;
use std::os::unix::fs::FileExt;

use super::{BRANCH, BUCKET_BYTES, ELEMENT_BYTES, HEADER_BYTES, LEAF, Meta, number};

/// No real tree is deeper.
const DEPTH_MAX: u32 = 32;
/// The largest page, with those that it fills. etcd puts a few values into one.
const PAGE_BYTES_MAX: u64 = 512 << 20;

pub(crate) struct Reader {
    file: File,
    meta: Meta,
}

/// Gets a key and its value, and decides whether the next one follows.
type Visitor<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> io::Result<ControlFlow<()>>;

/// One pass through a tree.
struct Walk<'a> {
    reader: &'a Reader,
    visitor: Visitor<'a>,
    /// A tree has each page once. This ends a walk through one with cycles.
    pages_left: u64,
}

impl Reader {
    /// `None` if this is no file of bbolt.
    pub(crate) fn open(file: File) -> Option<Reader> {
        let read = |at: u64| {
            let mut bytes = [0; Meta::BYTES];
            file.read_exact_at(&mut bytes, at + HEADER_BYTES as u64).ok()?;
            Meta::decode(&bytes)
        };
        let first = read(0);
        let second = read(first.map_or(4096, |meta| meta.page_bytes.into()));
        let meta = first.into_iter().chain(second).max_by_key(|meta| meta.transaction)?;
        Some(Reader { file, meta })
    }

    /// The size that the file must have.
    pub(crate) fn size_bytes(&self) -> u64 {
        self.meta.size_bytes()
    }

    /// Passes the pairs of a bucket to `visitor`, the last one first. Returns whether the bucket exists.
    pub(crate) fn visit(&self, bucket: &str, visitor: Visitor<'_>) -> io::Result<bool> {
        let (mut found, pages_left) = (None, self.meta.pages);
        let mut find = |name: &[u8], value: &[u8]| {
            found = found.take().or((name == bucket.as_bytes()).then(|| value.to_vec()));
            Ok(ControlFlow::Continue(()))
        };
        let _ = Walk { reader: self, visitor: &mut find, pages_left }.page(self.meta.root, 0)?;
        let Some(value) = found else { return Ok(false) };
        let (root, inline) = value.split_at_checked(BUCKET_BYTES).ok_or_else(malformed)?;
        let mut walk = Walk { reader: self, visitor, pages_left };
        match u64::from_le_bytes(number(root, 0).ok_or_else(malformed)?) {
            0 => walk.elements(inline, 0),
            root => walk.page(root, 0),
        }
        .map(|_| true)
    }
}

impl Walk<'_> {
    fn page(&mut self, id: u64, depth: u32) -> io::Result<ControlFlow<()>> {
        let Reader { file, meta } = self.reader;
        if id >= meta.pages || depth > DEPTH_MAX {
            return Err(malformed());
        }
        let (mut page, page_bytes) =
            (vec![0; meta.page_bytes as usize], u64::from(meta.page_bytes));
        file.read_exact_at(&mut page, id * page_bytes)?;
        let pages = 1 + u64::from(number(&page, 12).map_or(0, u32::from_le_bytes));
        self.pages_left = self.pages_left.checked_sub(pages).ok_or_else(malformed)?;
        let fits = id + pages <= meta.pages && pages * page_bytes <= PAGE_BYTES_MAX;
        if !fits || number(&page, 0) != Some(id.to_le_bytes()) {
            return Err(malformed());
        }
        page.resize((pages * page_bytes) as usize, 0);
        file.read_exact_at(&mut page[page_bytes as usize..], (id + 1) * page_bytes)?;
        self.elements(&page, depth)
    }

    fn elements(&mut self, page: &[u8], depth: u32) -> io::Result<ControlFlow<()>> {
        let short = |at| number(page, at).map(u16::from_le_bytes).ok_or_else(malformed);
        let (kind, count) = (short(8)?, usize::from(short(10)?));
        for at in (0..count).rev().map(|at| HEADER_BYTES + at * ELEMENT_BYTES) {
            let flow = match kind {
                BRANCH => {
                    let child = number(page, at + 8).ok_or_else(malformed)?;
                    self.page(u64::from_le_bytes(child), depth + 1)?
                }
                LEAF => {
                    let (key, value) = pair(page, at).ok_or_else(malformed)?;
                    (self.visitor)(key, value)?
                }
                _ => return Err(malformed()),
            };
            if flow.is_break() {
                return Ok(flow);
            }
        }
        [BRANCH, LEAF].contains(&kind).then_some(ControlFlow::Continue(())).ok_or_else(malformed)
    }
}

/// The key and the value of the element of a leaf at this position.
fn pair(page: &[u8], at: usize) -> Option<(&[u8], &[u8])> {
    let field = |offset| number(page, at + offset).map(|it| u32::from_le_bytes(it) as usize);
    let (key, rest) = page.get(at + field(4)?..)?.split_at_checked(field(8)?)?;
    Some((key, rest.get(..field(12)?)?))
}

fn malformed() -> io::Error {
    io::Error::new(ErrorKind::InvalidData, "a page is malformed")
}
