"""The limits and the sizes that a seed draws."""

import math
import random
from dataclasses import dataclass

MB = 1_000_000


@dataclass(frozen=True)
class Sizes:
    memory_mb: int
    # The size of each node's file system; empty if the nodes share a large disk.
    disks_mb: tuple[int, ...]
    # With more than one group, the nodes are quorate-node.
    groups: int
    key_bytes: int
    value_bytes: int

    def __str__(self) -> str:
        disks = "/".join(map(str, self.disks_mb)) + " MB" if self.disks_mb else "large"
        return (f"memory {self.memory_mb} MB, disks {disks}, groups {self.groups}, "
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
    return Sizes(memory_mb, disks_mb, 1, key_bytes, value_bytes)
