//! Writes and reads a capture as pcapng.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::Duration;

use pcap_file::pcapng::blocks::enhanced_packet::{EnhancedPacketBlock, EnhancedPacketOption};
use pcap_file::pcapng::blocks::interface_description::{
    InterfaceDescriptionBlock, InterfaceDescriptionOption, InterfaceTsResolution,
};
use pcap_file::pcapng::blocks::opt_common::CommonOption;
use pcap_file::pcapng::blocks::section_header::{SectionHeaderBlock, SectionHeaderOption};
use pcap_file::pcapng::{Block, PcapNgReader, PcapNgWriter};
use pcap_file::{DataLink, Endianness};

use super::{Capture, Frame};

/// The name of the capture in the directory of a run.
pub(crate) const FILE: &str = "capture.pcapng";

/// The interfaces, in the order of their numbers.
const INTERFACES: [(&str, DataLink); 2] = [("network", DataLink::RAW), ("disks", DataLink::USER0)];

pub(super) fn write(path: &Path, capture: &Capture) -> io::Result<()> {
    let comment =
        |note: &String| SectionHeaderOption::Common(CommonOption::Comment(note.clone().into()));
    let section = SectionHeaderBlock {
        options: capture.notes.iter().map(comment).collect(),
        endianness: Endianness::Little,
        ..Default::default()
    };
    let file = BufWriter::new(File::create(path)?);
    let mut writer = PcapNgWriter::with_section_header(file, section).map_err(io::Error::other)?;

    for (name, linktype) in INTERFACES {
        let options = vec![
            InterfaceDescriptionOption::IfName(name.into()),
            InterfaceDescriptionOption::IfTsResol(InterfaceTsResolution::NANO),
        ];
        let interface = InterfaceDescriptionBlock { linktype, snaplen: 0, options };
        writer.write_pcapng_block(interface).map_err(io::Error::other)?;
    }
    for frame in &capture.frames {
        let option =
            |comment: String| EnhancedPacketOption::Common(CommonOption::Comment(comment.into()));
        let block = EnhancedPacketBlock {
            interface_id: frame.write.is_some().into(),
            timestamp: Duration::from_nanos(frame.time_ns),
            original_len: frame.bytes.len() as u32,
            data: frame.bytes.as_slice().into(),
            options: frame.comments().into_iter().map(option).collect(),
        };
        writer.write_pcapng_block(block).map_err(io::Error::other)?;
    }
    writer.into_inner().flush()
}

/// Reads the capture of the run in `dir`, if it has one. Of a damaged file, returns the frames before the damage.
pub(crate) fn read(dir: &Path) -> Option<Capture> {
    let file = File::open(dir.join(FILE)).ok()?;
    let mut capture = Capture::default();
    if read_frames(file, &mut capture).is_none() {
        let count = capture.frames.len();
        capture.notes.push(format!("{FILE} is damaged after frame {count}; replay the run again."));
    }
    Some(capture)
}

fn read_frames(file: File, capture: &mut Capture) -> Option<()> {
    let mut reader = PcapNgReader::new(file).ok()?;
    for option in &reader.section().options {
        if let SectionHeaderOption::Common(CommonOption::Comment(note)) = option {
            capture.notes.push(note.to_string());
        }
    }
    while let Some(block) = reader.next_block() {
        let (Block::EnhancedPacket(block), _) = block.ok()? else { continue };
        let comments = Vec::from_iter(block.options.iter().filter_map(|option| match option {
            EnhancedPacketOption::Common(CommonOption::Comment(comment)) => Some(&**comment),
            _ => None,
        }));
        let time_ns = block.timestamp.as_nanos() as u64;
        capture.frames.push(Frame::with_comments(time_ns, block.data.to_vec(), &comments)?);
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::capture::{FATES, Fate, WriteTarget};

    #[test]
    fn fates_of_0_6_keep_their_meanings() {
        let comments = include_str!("../../tests/releases/0.6/fates.txt");
        let fates = Vec::from_iter(comments.lines().map(|comment| {
            Frame::with_comment(0, Vec::new(), comment).map(|frame| (frame.fate, frame.delay_us))
        }));
        assert_eq!(fates, [Some((Fate::Replaced, 0)), Some((Fate::RenameUndone, 12_345))]);
    }

    #[test]
    fn each_fate_is_read_as_it_was_written_and_damage_is_named() {
        let mut capture =
            Capture { notes: vec![String::from("Some are missing.")], frames: Vec::new() };
        for (number, (fate, words)) in (0..).zip(FATES) {
            let path = String::from("a, b: \u{1b}c");
            let write =
                Box::new(WriteTarget { node: 3, path, offset: (number % 2 == 0).then_some(7) });
            let delay_us = if words.ends_with(' ') { 812_034 } else { 0 };
            let time_ns = (1 << 60) + number;
            for write in [None, Some(write)] {
                let bytes = vec![0xff; number as usize];
                let frame = Frame { time_ns, bytes, write, fate, delay_us, dissection: None };
                capture.frames.push(frame);
            }
        }
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join(FILE);
        write(&path, &capture).expect("it can be written");
        assert_eq!(read(dir.path()).as_ref(), Some(&capture));

        let bytes = std::fs::read(&path).expect("it is there");
        std::fs::write(&path, &bytes[..bytes.len() - 9]).expect("it can be written");
        let damaged = read(dir.path()).expect("it is there");
        assert_eq!(damaged.frames, capture.frames[..27]);
        assert!(damaged.notes[1].contains("damaged after frame 27"), "{:?}", damaged.notes);
    }
}
