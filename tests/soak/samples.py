"""What a soak test measures, how it is plotted, and whether it is steady."""

import contextlib
import os
import socket
import statistics
import struct
from pathlib import Path
from typing import NamedTuple

from harness import PATIENCE
from units import MIB

TOLERANCE = 0.1
TCP_INFO_RTT = struct.Struct("68xI")  # tcpi_rtt, in microseconds.


class Sample(NamedTuple):
    seconds: float
    memory_mib: float
    open_files: int
    disk_mib: float
    get_p99_ms: float
    put_p99_ms: float
    round_trip_ms: float


def disk_bytes(folder: Path, without: str = "") -> int:
    """What the files below the folder take, except those of one name."""
    blocks = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                blocks += 0 if name == without else os.stat(f"{parent}/{name}").st_blocks
    return blocks * 512


def open_files(pid: int) -> int:
    return len(os.listdir(f"/proc/{pid}/fd"))


def usage(pid: int, data: Path) -> tuple[float, int, float]:
    """Memory, open files and disk of a node."""
    pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])
    return (pages * os.sysconf("SC_PAGESIZE") / MIB, open_files(pid),
            disk_bytes(data, without="RESERVE") / MIB)


def round_trip_ms(address: str) -> float:
    """Of one handshake, as the kernel has timed it."""
    host, port = address.rsplit(":", 1)
    with socket.create_connection((host, int(port)), PATIENCE) as connection:
        info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCP_INFO_RTT.size)
    return TCP_INFO_RTT.unpack(info)[0] / 1000


def describe_round_trips(samples: list[Sample]) -> str:
    times = [sample.round_trip_ms for sample in samples]
    return (f"round trip: {statistics.median(times):.2f} ms in the median of {len(times)}, "
            f"from {min(times):.2f} to {max(times):.2f} ms")


def plot(samples: list[Sample]) -> str:
    """As SVG: one panel for each measure, from 0 to its maximum."""
    width, height, panel = 800, 100, 140
    seconds, *columns = zip(*samples)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width + 20}" '
             f'height="{panel * len(columns)}" font-family="sans-serif" style="background:white">']
    for row, (name, values) in enumerate(zip(Sample._fields[1:], columns)):
        top = max(values) or 1
        points = " ".join(f"{at / seconds[-1] * width:.1f},{(1 - value / top) * height:.1f}"
                          for at, value in zip(seconds, values))
        parts.append(f'<g transform="translate(10,{row * panel + 30})">'
                     f'<text y="-8">{name}: 0 to {top:.0f}, over {seconds[-1]:.0f} s</text>'
                     f'<rect width="{width}" height="{height}" fill="#eee"/>'
                     f'<polyline points="{points}" fill="none" stroke="navy"/></g>')
    return "\n".join([*parts, "</svg>\n"])


def unsteady(samples: list[Sample]) -> list[str]:
    """Prints the means of the second and the last quarter. Returns the measures that differ."""
    quarter = len(samples) // 4
    names = []
    for name in ("memory_mib", "open_files", "disk_mib") if quarter else ():
        values = [getattr(sample, name) for sample in samples]
        second, last = map(statistics.fmean, (values[quarter:2 * quarter], values[-quarter:]))
        print(f"{name}: {second:.0f} in the second quarter, {last:.0f} in the last")
        if abs(last - second) > TOLERANCE * second:
            names.append(name)
    return names
