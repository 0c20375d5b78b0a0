"""A disk whose reads or syncs hang or are slow, for the processes that have its environment.

    disk = Disk(folder)
    cluster.environment["n1"] = disk.environment
    cluster.start_all()
    with disk.hung(SYNC, LOG):
        await_that("a sync waits", disk.affected_calls)
"""

import contextlib
import ctypes
import mmap
import os
import tempfile
from pathlib import Path
from typing import Iterator

from .programs import preloading

READ, SYNC = 0, 1  # The kinds of calls. Each has one fault at a time.
LOG, TABLES, ALL_FILES = "*.segment", "*.sst*", "*"  # Any pattern for a path will do.
_HANG = -1


class _Order(ctypes.Structure):
    """As in disk.c."""

    _fields_ = [("delay_us", ctypes.c_int64), ("affected_calls", ctypes.c_int64),
                ("pattern", ctypes.c_char * 64)]


class Disk:
    def __init__(self, folder: Path) -> None:
        """Keeps its orders and its library in `folder`, which disks may share."""
        table = _Order * 2
        with tempfile.NamedTemporaryFile(dir=folder, suffix=".disk", delete=False) as file:
            os.ftruncate(file.fileno(), ctypes.sizeof(table))
            self._orders = table.from_buffer(mmap.mmap(file.fileno(), 0))
        self.environment = preloading(Path(__file__).with_name("disk.c"), folder)
        self.environment["TEST_DISK"] = os.path.abspath(file.name)

    def slow_down(self, kind: int, seconds: float, files: str = ALL_FILES) -> None:
        """Each call takes so much longer, however many run at once."""
        self._order(kind, round(seconds * 1e6), files)

    def hang(self, kind: int, files: str = ALL_FILES) -> None:
        self._order(kind, _HANG, files)

    def heal(self) -> None:
        for order in self._orders:
            order.delay_us = 0

    @contextlib.contextmanager
    def hung(self, kind: int, files: str = ALL_FILES) -> Iterator[None]:
        self.hang(kind, files)
        try:
            yield
        finally:
            self._orders[kind].delay_us = 0

    def affected_calls(self) -> int:
        """By the faults that last now."""
        return sum(order.affected_calls for order in self._orders if order.delay_us)

    def _order(self, kind: int, delay_us: int, files: str) -> None:
        order = self._orders[kind]
        order.pattern, order.affected_calls = files.encode(), 0
        order.delay_us = delay_us  # Last, because it puts the order into effect.
