//! Writes sorted pairs from the leaves upwards, and holds one page of each level.

use std::io::{self, Write};

use super::{BRANCH, ELEMENT_BYTES, HEADER_BYTES, LEAF, Meta};

const PAGE_BYTES: usize = 4096;
const META: u16 = 4;
const FREE_LIST: u16 = 16;
/// The flag of an element whose value is a bucket.
const IS_BUCKET: u32 = 1;

pub(crate) struct Writer<W> {
    out: W,
    pages: u64,
    /// The name and the value of each finished bucket.
    buckets: Vec<(Vec<u8>, Vec<u8>)>,
}

/// The elements of a page that is not written yet. In a branch, a value is the number of a page.
#[derive(Default)]
struct Node {
    elements: Vec<(Vec<u8>, Vec<u8>)>,
    size_bytes: usize,
}

impl<W: Write> Writer<W> {
    /// `meta`: what [`Writer::finish`] returns for these contents; anything in a run that only finds that out.
    pub(crate) fn new(out: W, meta: Meta) -> io::Result<Writer<W>> {
        let mut writer = Writer { out, pages: 0, buckets: Vec::new() };
        for transaction in 0..2 {
            writer.put_page(META, 0, &Meta { transaction, ..meta }.encode())?;
        }
        writer.put_page(FREE_LIST, 0, &[])?;
        Ok(writer)
    }

    /// Writes a bucket. The names of buckets must ascend, and so must the keys of each.
    pub(crate) fn bucket(
        &mut self,
        name: &str,
        pairs: impl Iterator<Item = (Vec<u8>, Vec<u8>)>,
    ) -> io::Result<()> {
        let root = self.tree(pairs, 0)?;
        self.buckets.push((name.into(), [root, 0].map(u64::to_le_bytes).concat()));
        Ok(())
    }

    pub(crate) fn finish(mut self) -> io::Result<Meta> {
        let buckets = std::mem::take(&mut self.buckets);
        let root = self.tree(buckets.into_iter(), IS_BUCKET)?;
        Ok(Meta { page_bytes: PAGE_BYTES as u32, root, pages: self.pages, transaction: 0 })
    }

    /// Returns the root. bbolt demands two elements in a branch, so each page leaves two for the next one.
    fn tree(
        &mut self,
        pairs: impl Iterator<Item = (Vec<u8>, Vec<u8>)>,
        flags: u32,
    ) -> io::Result<u64> {
        let mut levels = vec![Node::default()];
        for pair in pairs {
            self.add(&mut levels, 0, pair, flags)?;
        }
        let mut level = 0;
        loop {
            let last = std::mem::take(&mut levels[level]).elements;
            let page = self.put_node(&last, level, flags)?;
            level += 1;
            if level == levels.len() {
                return Ok(page);
            }
            self.add(&mut levels, level, (last[0].0.clone(), page.to_le_bytes().into()), flags)?;
        }
    }

    fn add(
        &mut self,
        levels: &mut Vec<Node>,
        level: usize,
        element: (Vec<u8>, Vec<u8>),
        flags: u32,
    ) -> io::Result<()> {
        let size = |(key, value): &(Vec<u8>, Vec<u8>)| ELEMENT_BYTES + key.len() + value.len();
        levels.resize_with(levels.len().max(level + 1), Node::default);
        let node = &mut levels[level];
        node.size_bytes += size(&element);
        node.elements.push(element);
        if HEADER_BYTES + node.size_bytes <= PAGE_BYTES || node.elements.len() < 4 {
            return Ok(());
        }
        let full = Vec::from_iter(node.elements.drain(..node.elements.len() - 2));
        node.size_bytes = node.elements.iter().map(size).sum();
        let page = self.put_node(&full, level, flags)?;
        self.add(levels, level + 1, (full[0].0.clone(), page.to_le_bytes().into()), flags)
    }

    fn put_node(
        &mut self,
        elements: &[(Vec<u8>, Vec<u8>)],
        level: usize,
        flags: u32,
    ) -> io::Result<u64> {
        let (mut table, mut data) = (Vec::new(), Vec::new());
        for (at, (key, value)) in elements.iter().enumerate() {
            let distance = ((elements.len() - at) * ELEMENT_BYTES + data.len()) as u32;
            data.extend_from_slice(key);
            if level == 0 {
                let fields = [flags, distance, key.len() as u32, value.len() as u32];
                table.extend(fields.map(u32::to_le_bytes).as_flattened());
                data.extend_from_slice(value);
            } else {
                table.extend([distance, key.len() as u32].map(u32::to_le_bytes).as_flattened());
                table.extend_from_slice(value);
            }
        }
        table.append(&mut data);
        self.put_page(if level == 0 { LEAF } else { BRANCH }, elements.len() as u16, &table)
    }

    /// Returns the number of the page.
    fn put_page(&mut self, kind: u16, count: u16, body: &[u8]) -> io::Result<u64> {
        let (number, used_bytes) = (self.pages, HEADER_BYTES + body.len());
        let pages = used_bytes.div_ceil(PAGE_BYTES);
        self.pages += pages as u64;
        let parts: [&[u8]; 6] = [
            &number.to_le_bytes(),
            &kind.to_le_bytes(),
            &count.to_le_bytes(),
            &(pages as u32 - 1).to_le_bytes(),
            body,
            &[0; PAGE_BYTES][..pages * PAGE_BYTES - used_bytes],
        ];
        parts.into_iter().try_for_each(|part| self.out.write_all(part)).map(|()| number)
    }
}
