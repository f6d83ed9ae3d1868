"""The limits and the sizes that a seed draws."""

import math
import random
from dataclasses import dataclass

from testbed import MB

AMPLE_MB = 4000
# What a node needs by the manual: a multiple of its data, and a fixed size. Each key counts with further bytes.
DISK_FACTOR = 2.3
DISK_BASE_MB = 20
PAIR_BYTES = 32
# Even the smallest node has a quota of this fraction of its memory.
MEMORY_FACTOR = 12
PAIR_MEMORY_BYTES = 128


@dataclass(frozen=True)
class Sizes:
    memory_mb: int
    # The size of each node's file system; empty if the nodes share a large disk.
    disks_mb: tuple[int, ...]
    # With more than one group, the nodes are quorate-node.
    groups: int
    key_bytes: int
    value_bytes: int
    # The numbers of the nodes that have `AMPLE_MB` in place of `memory_mb`.
    ample: tuple[int, ...] = ()

    def memory_bytes(self, node: int) -> int:
        return (AMPLE_MB if node in self.ample else self.memory_mb) * MB

    def keys_on_disk(self, rank: int) -> int:
        """The number of keys that the disk with this rank holds by the manual, from 0 for the smallest."""
        if not self.disks_mb:
            return 1 << 62
        data_bytes = (sorted(self.disks_mb)[rank] - DISK_BASE_MB) * MB / DISK_FACTOR
        return int(data_bytes / (self.key_bytes + self.value_bytes + PAIR_BYTES))

    def keys_min(self) -> int:
        """The least number of keys that the cluster must take: what the memory holds, and the disks of a quorum."""
        memory_bytes = min(self.memory_bytes(node) for node in (1, 2, 3))
        in_memory = memory_bytes // MEMORY_FACTOR // (self.key_bytes + self.value_bytes + PAIR_MEMORY_BYTES)
        return min(in_memory, self.keys_on_disk(1))

    def __str__(self) -> str:
        disks = "/".join(map(str, self.disks_mb)) + " MB" if self.disks_mb else "large"
        memory = "/".join(str(self.memory_bytes(node) // MB) for node in (1, 2, 3))
        return (f"memory {memory} MB, disks {disks}, groups {self.groups}, "
                f"keys {self.key_bytes} B, values {self.value_bytes} B")


def logarithmic(generator: random.Random, low: int, high: int) -> int:
    return round(math.exp(generator.uniform(math.log(low), math.log(high))))


def draw_sizes(seed: int) -> Sizes:
    generator = random.Random(seed)
    memory_mb = logarithmic(generator, 200, 500)
    disks_mb: tuple[int, ...] = ()
    if generator.random() < 0.6:
        disk_mb = logarithmic(generator, 60, 450)
        disks_mb = tuple(disk_mb * generator.choice([1, 1, 1, 2]) for _ in range(3))

    if generator.random() < 0.25:
        groups = logarithmic(generator, 2, 64)
        return Sizes(memory_mb, disks_mb, groups, logarithmic(generator, 12, 1000), logarithmic(generator, 8000, 60_000))
    key_bytes = generator.choice([12, 16, logarithmic(generator, 12, 1000)])
    value_bytes = generator.choice([generator.randrange(32), logarithmic(generator, 32, 1_400_000)])
    ample: tuple[int, ...] = ()
    # With small values, it would take long until the disk alone is the limit.
    if disks_mb and value_bytes > 1000 and generator.random() < 0.4:
        ample = (1, 2, 3)
    elif generator.random() < 0.3:
        ample = tuple(generator.sample([1, 2, 3], 2))
    return Sizes(memory_mb, disks_mb, 1, key_bytes, value_bytes, ample)
