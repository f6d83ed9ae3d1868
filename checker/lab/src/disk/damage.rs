//! Silent damage to a file, as by a failing disk or a bug of a file system.

use fastrand::Rng;
use rustix::fs::FileType;

use super::contents::Contents;
use super::files::Files;

/// The damage to one file.
pub(super) struct Damage {
    /// The damage in words.
    pub what: String,
    inode: u64,
    before: Contents,
    after: Contents,
}

impl Damage {
    /// Flips a bit of a file, or cuts off its end. All other changes become durable, as after a long stop.
    pub(crate) fn inflict(files: &mut Files, random: &mut Rng) -> Option<Damage> {
        files.evict();
        files.sync_all();
        let paths = files.paths().into_iter().filter(|(_, it)| it.kind() == FileType::RegularFile);
        let drawn = paths.filter_map(|(_, it)| Some((it.number, it.contents.draw_byte(random)?)));
        let drawn = Vec::from_iter(drawn);
        let (inode, at) = random.choice(drawn)?;
        let path = files.path(inode);
        let file = &mut files.inode_mut(inode).ok()?.contents;
        let before = file.clone();
        let what = if random.u8(..4) == 0 {
            file.resize(at);
            format!("truncated {path} from {} to {at} bytes", before.size())
        } else {
            let bit = random.u8(..8);
            file.write(at, &[file.read(at, 1)[0] ^ 1 << bit]);
            format!("flipped bit {bit} of byte {at} of {path}")
        };
        file.sync();
        Some(Damage { what, inode, before, after: file.clone() })
    }

    /// Returns the path of the file, unless it has changed since.
    pub(super) fn undo(self, files: &mut Files) -> Option<String> {
        let file = files.inode_mut(self.inode).ok().filter(|file| file.links > 0)?;
        file.contents.has_bytes_of(&self.after).then(|| file.contents = self.before)?;
        Some(files.path(self.inode))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::files::ROOT;

    #[test]
    fn damage_changes_the_data_and_is_undone_only_in_an_unchanged_file() {
        for seed in 0..40 {
            let (mut files, random) = (Files::new(), &mut Rng::with_seed(seed));
            assert!(Damage::inflict(&mut files, random).is_none());
            let inode = files.create(FileType::RegularFile.as_raw_mode(), b"some data");
            files.rename([((ROOT, b"log".to_vec()), Some(inode))]);
            let read =
                |files: &Files| files.inode(inode).expect("it is there").contents.read(0, 99);
            let damage = Damage::inflict(&mut files, random).expect("it has data");
            assert_ne!(read(&files), b"some data");
            if seed % 2 == 0 {
                assert_eq!(damage.undo(&mut files).as_deref(), Some("log"));
                assert_eq!(read(&files), b"some data");
            } else {
                files.inode_mut(inode).expect("it is there").change().write(20, b"more");
                assert_eq!(damage.undo(&mut files), None);
            }
        }
    }
}
