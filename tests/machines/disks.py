"""The disk of a recording, and the files that are on it after a power cut.

Each node and kvctl have a *volume*: a partition with a file system of its own. Otherwise one
program's sync would commit the journal for the others. A folder of volumes has an image of each.
"""

import json
import os
import struct
import subprocess
from pathlib import Path
from typing import Iterable, Sequence

from block_log import SECTOR, BlockLog, Cut, Write
from guest import Guest, Image

FILE_SYSTEMS = ("ext4", "xfs")
VOLUME_BYTES = 320 << 20  # XFS needs 300 MiB.
_TABLE_BYTES = 1 << 20
_MKFS = {"ext4": "mkfs.ext4 -q -b 4096 -J size=8 -N 4096 -E lazy_itable_init=0",
         "xfs": "mkfs.xfs -q"}


def _run(*words: str | Path) -> None:
    ran = subprocess.run(words, capture_output=True, text=True, check=False)
    if ran.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, words))}: {ran.stdout}{ran.stderr}")


def _offset(index: int) -> int:
    return _TABLE_BYTES + index * VOLUME_BYTES


def make_empty(image: Path, size: int = VOLUME_BYTES) -> None:
    image.write_bytes(b"")
    os.truncate(image, size)


def file_node(image: Path) -> dict[str, object]:
    """For qemu. The host itself never loses power, so it need not sync."""
    return {"driver": "file", "filename": str(image), "cache": {"no-flush": True}, "locking": "off"}


def drive(name: str, node: dict[str, object]) -> list[str]:
    """qemu's options for a disk with a volatile cache, whose only commands are write and flush."""
    return ["-blockdev", json.dumps({"node-name": name, **node}), "-device",
            f"virtio-blk-pci,drive={name},write-cache=on,write-zeroes=off,discard=off"]


class Volumes:
    """A folder with an image for each name, in the order of the partitions."""

    def __init__(self, folder: Path, names: Sequence[str]) -> None:
        folder.mkdir(exist_ok=True)
        self.names = names
        self.images = [folder / name for name in names]

    def format(self, file_system: str) -> None:
        for image in self.images:
            make_empty(image)
            _run(*_MKFS[file_system].split(), image)
            _run("fallocate", "--dig-holes", image)

    def copy_from(self, source: "Volumes") -> None:
        for image, copy in zip(source.images, self.images):
            _run("cp", "--sparse=always", image, copy)

    def join_into(self, disk: Path) -> None:
        table = b"".join(struct.pack("<4xB3xII", 0x83, _offset(index) // SECTOR,
                                     VOLUME_BYTES // SECTOR) for index in range(len(self.images)))
        disk.write_bytes(bytes(446) + table.ljust(64, b"\0") + b"\x55\xaa")  # A master boot record.
        os.truncate(disk, _offset(len(self.images)))
        for index, image in enumerate(self.images):
            _run("dd", f"if={image}", f"of={disk}", "bs=1M", f"seek={_offset(index) >> 20}",
                 "conv=notrunc,sparse")

    def apply(self, log: BlockLog, writes: Iterable[Write]) -> None:
        files = [os.open(image, os.O_WRONLY) for image in self.images]
        for write in writes:
            index, offset = divmod(write.offset - _TABLE_BYTES, VOLUME_BYTES)
            os.pwrite(files[index], log.data(write), offset)
        for file in files:
            os.close(file)


class Replay:
    """Puts the state after one cut after the other into `state`. Their flushes must not descend."""

    def __init__(self, start: Volumes, log: BlockLog, scratch: Path) -> None:
        self._log = log
        self._flushed = Volumes(scratch / "flushed", start.names)
        self._flushes = 0
        self.state = Volumes(scratch / "state", start.names)
        self._flushed.copy_from(start)
        self.state.copy_from(start)

    def go_to(self, cut: Cut) -> None:
        assert cut.flush >= self._flushes
        for flush in self._log.flushes[self._flushes:cut.flush]:
            self._flushed.apply(self._log, flush.writes)
        self._flushes = cut.flush
        self.state.copy_from(self._flushed)
        # ext4 writes its superblock of two sectors in place, and relies on getting both or none.
        superblocks = {_offset(index) for index in range(len(self.state.names))}
        self.state.apply(self._log, self._log.survivors(cut, never_torn=superblocks))


class Ext4Reader:
    """Replays the journals as the check at a boot does, and copies the files without a mount."""

    def __init__(self, volumes: Volumes) -> None:
        self._volumes = volumes

    def copy_files(self, folder: Path) -> None:
        for image in self._volumes.images:
            ran = subprocess.run(["e2fsck", "-p", "-E", "journal_only", image], check=False,
                                 capture_output=True, text=True)
            if ran.returncode >= 4:
                raise RuntimeError(f"e2fsck of {image.name}: {ran.stdout}{ran.stderr}")
            (folder / image.name).mkdir()
            _run("debugfs", "-R", f"rdump / {folder / image.name}", image)

    def close(self) -> None:
        pass


class XfsReader:
    """Only a kernel replays the journal of XFS, so a guest mounts the volumes and packs them."""

    def __init__(self, volumes: Volumes, image: Image, scratch: Path) -> None:
        self._names = volumes.names
        self._archive = scratch / "archive"
        make_empty(self._archive)
        options = [word for file in (self._archive, *volumes.images)
                   for word in drive(file.name, file_node(file))]
        self._guest = Guest(image, scratch / "console", options, own_time=False)

    def copy_files(self, folder: Path) -> None:
        for name, letter in zip(self._names, "bcde"):
            # RESERVE only holds space, and would take longer to pack than all other files.
            reserves = self._guest.run(f"""
                blockdev --flushbufs /dev/vd{letter}
                mount -t xfs /dev/vd{letter} /mnt || {{ dmesg | tail; false; }}
                trap 'cd /; umount /mnt' EXIT; cd /mnt
                find . -name RESERVE -exec stat -c '%n %s' {{}} +
                tar -c -f /dev/vda --no-recursion $(find . ! -name RESERVE)
                blockdev --flushbufs /dev/vda""")
            (folder / name).mkdir()
            _run("tar", "--extract", "--touch", "--file", self._archive, "-C", folder / name)
            for reserve, size in map(str.split, reserves.splitlines()):
                make_empty(folder / name / reserve, int(size))

    def close(self) -> None:
        self._guest.cut_power()
