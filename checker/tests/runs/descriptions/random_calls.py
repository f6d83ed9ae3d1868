"""Usage: random_calls.py SEED COUNT. Makes the same random calls in the current directory and on a real file
system, and asserts that they have the same results."""

import ctypes
import errno
import mmap
import os
import random
import stat
import sys
import tempfile
import zlib

LIBC = ctypes.CDLL(None, use_errno=True)
NAMES = ["a", "b", "c", "d", "e", "d/a", "d/e", "e/a", "d/e/a", "x" * 256]
KEEP_SIZE, PUNCH_HOLE = 1, 2


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), "")


def summary(data):
    return len(data), zlib.crc32(data)


def attributes(found):
    # File systems differ in the sizes and the numbers of links of directories.
    if stat.S_ISDIR(found.st_mode):
        return found.st_mode
    return found.st_mode, found.st_size, found.st_nlink


class Side:
    """A directory with some open files. Two sides with one seed draw the same calls."""

    def __init__(self, root, seed):
        self.root = os.open(root, os.O_RDONLY)
        self.random = random.Random(seed)
        self.files = [os.open(name, os.O_RDWR | os.O_CREAT, 0o600, dir_fd=self.root) for name in "abc"]

    def name(self):
        return self.random.choice(NAMES)

    def file(self):
        return self.random.choice(self.files)

    def number(self):
        return self.random.choice([1, 1, 100, 512, 4096, 9001]) * self.random.randrange(20)

    def data(self):
        return self.random.randbytes(self.number())

    def open(self):
        flags = self.random.choice([0, 0, os.O_EXCL, os.O_TRUNC, os.O_APPEND, os.O_DSYNC, os.O_NOFOLLOW])
        self.files.append(os.open(self.name(), os.O_RDWR | os.O_CREAT | flags, 0o600))
        os.close(self.files.pop(0))

    def map(self):
        file = self.file()
        if os.fstat(file).st_size == 0:
            return None
        with mmap.mmap(file, 0) as mapped:
            start = self.random.randrange(len(mapped))
            data = self.data()[: len(mapped) - start]
            mapped[start : start + len(data)] = data
            os.pwrite(file, self.data(), self.number())
            return summary(mapped[:])

    def allocate(self):
        mode = self.random.choice([0, KEEP_SIZE, KEEP_SIZE | PUNCH_HOLE])
        checked(LIBC.fallocate(self.file(), mode, ctypes.c_long(self.number()), ctypes.c_long(self.number())))

    def rename(self):
        flags = self.random.choice([0, 0, 1, 2])
        checked(LIBC.renameat2(self.root, self.name().encode(), self.root, self.name().encode(), flags))

    def read_uncached(self):
        file = self.file()
        os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
        return summary(os.pread(file, 1 << 22, 0))

    def set_time(self):
        file = self.file()
        os.utime(file, (self.number(), self.number()))
        return os.fstat(file).st_mtime

    def step(self):
        calls = {
            "open": self.open,
            "mmap": self.map,
            "fallocate": self.allocate,
            "rename": self.rename,
            "read uncached": self.read_uncached,
            "utime": self.set_time,
            "write": lambda: os.write(self.file(), self.data()),
            "pwrite": lambda: os.pwrite(self.file(), self.data(), self.number()),
            "pwritev": lambda: os.pwritev(self.file(), [self.data(), self.data()], self.number()),
            "read": lambda: summary(os.read(self.file(), self.number())),
            "pread": lambda: summary(os.pread(self.file(), self.number(), self.number())),
            "lseek": lambda: os.lseek(self.file(), -self.number(), os.SEEK_END),
            "ftruncate": lambda: os.ftruncate(self.file(), self.number()),
            "fsync": lambda: os.fsync(self.file()),
            "fsync of the root": lambda: os.fsync(self.root),
            "fchmod": lambda: os.fchmod(self.file(), 0o600 | self.random.randrange(0o100)),
            "fstat": lambda: attributes(os.fstat(self.file())),
            "lstat": lambda: attributes(os.lstat(self.name())),
            "mkdir": lambda: os.mkdir(self.name()),
            "rmdir": lambda: os.rmdir(self.name()),
            "unlink": lambda: os.unlink(self.name()),
            "unlink any": lambda: os.unlink(self.random.choice(sorted(os.listdir()) or NAMES)),
            "link": lambda: os.link(self.name(), self.name(), follow_symlinks=False),
            "symlink": lambda: os.symlink(self.name(), self.name()),
            "readlink": lambda: os.readlink(self.name()),
            "readdir": lambda: sorted((e.name, e.is_symlink()) for e in os.scandir(self.name())),
        }
        name = self.random.choice(list(calls))
        os.chdir(self.root)
        try:
            return name, calls[name]()
        except OSError as error:
            # POSIX allows both for a directory with entries.
            return name, errno.errorcode[error.errno].replace("ENOTEMPTY", "EEXIST")


seed, count = map(int, sys.argv[1:])
os.mkdir("calls")
with tempfile.TemporaryDirectory() as real_directory:
    simulated, real = Side("calls", seed), Side(real_directory, seed)
    assert os.fstat(simulated.root).st_dev != os.fstat(real.root).st_dev
    for number in range(count):
        found, expected = simulated.step(), real.step()
        if found != expected:
            sys.exit(f"call {number}: found {found}, expected {expected}")
