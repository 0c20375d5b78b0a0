"""The writes and flushes that a disk has received, and the states that a power cut can leave.

qemu's driver `blklogwrites` appends each write and each flush to a file before the guest learns
that it is done. A *position* is a length of that file, and so a moment of the recording.
"""

import enum
import mmap
import random
import struct
from pathlib import Path
from typing import Iterator, NamedTuple

SECTOR = 512
_IS_FLUSH = 1
_JOURNAL_MAGICS = (b"\xc0\x3b\x39\x98", b"\xfe\xed\xba\xbe")  # Of ext4, and of XFS.


class Write(NamedTuple):
    position: int  # Of its data in the log.
    offset: int  # On the disk.
    size: int


class Flush(NamedTuple):
    position: int
    writes: list[Write]  # Since the flush before.


class Kept(enum.Enum):
    """Which writes since the last complete flush survive. "All" is NONE at the next flush."""

    NONE = "none"
    WRITES = "writes"  # Half of the writes, each one whole.
    SECTORS = "sectors"  # Nine in ten sectors.
    HALVES = "halves"  # The first half of each write.


class Cut(NamedTuple):
    """The power fails just before a flush ends. The recording and this determine the disk."""

    flush: int
    kept: Kept
    seed: int

    def __str__(self) -> str:
        return f"{self.flush}/{self.kept.value}/{self.seed}"

    @staticmethod
    def parse(text: str) -> "Cut":
        flush, kept, seed = text.split("/")
        return Cut(int(flush), Kept(kept), int(seed))


def _surviving_pieces(write: Write, kept: Kept, dice: random.Random) -> list[Write]:
    if kept is Kept.WRITES:
        return [write] if dice.random() < 0.5 else []
    if kept is Kept.HALVES:
        return [write._replace(size=write.size // SECTOR // 2 * SECTOR)]
    if kept is Kept.SECTORS:
        return [Write(write.position + at, write.offset + at, SECTOR)
                for at in range(0, write.size, SECTOR) if dice.random() < 0.9]
    return []


class BlockLog:
    """The last of `flushes` never began. It stands for the end of the recording."""

    def __init__(self, file: Path) -> None:
        with open(file, "rb") as opened:
            self._bytes = mmap.mmap(opened.fileno(), 0, prot=mmap.PROT_READ)
        self.flushes = list(self._parse())

    def _parse(self) -> Iterator[Flush]:
        position = SECTOR  # After the log's own header.
        writes: list[Write] = []
        while position + SECTOR <= len(self._bytes):
            sector, sectors, flags = struct.unpack_from("<3Q", self._bytes, position)
            end = position + SECTOR + sectors * SECTOR
            if flags & _IS_FLUSH:
                yield Flush(position, writes)
                writes = []
            elif sectors and end <= len(self._bytes):
                writes.append(Write(position + SECTOR, sector * SECTOR, sectors * SECTOR))
            position = end
        yield Flush(len(self._bytes), writes)

    def data(self, write: Write) -> bytes:
        return self._bytes[write.position:write.position + write.size]

    def has(self, text: bytes, since: int = 0) -> bool:
        """Whether a write after the position `since` contains `text`."""
        return self._bytes.find(text, since) >= 0

    def first_flush_of(self, text: bytes) -> int:
        found = self._bytes.find(text)
        if found < 0:
            raise RuntimeError(f"the disk has never received {text!r}")
        return next(number for number, flush in enumerate(self.flushes) if flush.position > found)

    def pieces_up_to(self, text: bytes, flush: int) -> list[Write]:
        """The flush's writes, up to the first sector of the disk that has `text`.

        The kernel may split a write anywhere, so only the place on the disk says what comes first.
        """
        writes = self.flushes[flush].writes
        found = min(write.offset + at for write in writes
                    if (at := self.data(write).find(text)) >= 0)
        end = (found // SECTOR + 1) * SECTOR
        return [write._replace(size=min(write.size, end - write.offset))
                for write in writes if write.offset < end]

    def writes_journal(self, flush: int) -> bool:
        """Whether the file system changes names or sizes. Most flushes only overwrite data."""
        return any(self._bytes[write.position:write.position + 4] in _JOURNAL_MAGICS
                   for write in self.flushes[flush].writes)

    def survivors(self, cut: Cut, never_torn: set[int]) -> list[Write]:
        """What the cut keeps of the unflushed writes. `never_torn` has offsets on the disk."""
        dice = random.Random(str(cut))
        kept: list[Write] = []
        for write in self.flushes[cut.flush].writes:
            is_atomic = write.offset in never_torn and cut.kept is not Kept.NONE
            kept += _surviving_pieces(write, Kept.WRITES if is_atomic else cut.kept, dice)
        return kept
