"""Processes that share an emulated clock. Between their turns they stand still, and so does it."""

import contextlib
import os
import signal
import struct
import subprocess
import time
from pathlib import Path
from typing import Any, Iterator

from harness import cpu_seconds

SOURCES = Path(__file__).resolve().parent
MIN_SLOWDOWN = 4


def compile_c(output: Path, *words: str) -> Path:
    subprocess.run(["cc", "-O2", "-Wall", "-pthread", "-o", output, *words], cwd=SOURCES,
                   check=True)
    return output


def build_library(folder: Path) -> Path:
    return compile_c(folder / "slow_cores.so", "-shared", "-fPIC", "-ftls-model=initial-exec",
                     "slow_cores.c", "../../support/cpu_count.c", "-ldl")


class Emulator:
    def __init__(self, folder: Path, library: Path) -> None:
        self._file = folder / "clock"
        self._file.touch()
        self._environment = {"LD_PRELOAD": str(library), "EMULATED_CLOCK": str(self._file)}
        self._processes: list[subprocess.Popen[str]] = []
        self._origin_ns = self._real_origin_ns = time.monotonic_ns()
        self._date_offset_ns = time.time_ns() - self._origin_ns
        self._slowdown = MIN_SLOWDOWN

    def now_ns(self) -> int:
        """Only during a turn."""
        return self._origin_ns + (time.monotonic_ns() - self._real_origin_ns) // self._slowdown

    def start(self, *command: str | Path, cpus: int = 0, **streams: Any) -> subprocess.Popen[str]:
        """Only during a turn."""
        environment = os.environ | self._environment | {"TEST_CPUS": str(cpus)}
        self._processes.append(subprocess.Popen(command, env=environment, text=True, **streams))
        return self._processes[-1]

    @contextlib.contextmanager
    def turn(self, slowdown: int | None = None) -> Iterator[None]:
        """Without a slowdown, threads run at full speed, to prepare a measurement."""
        self._real_origin_ns, self._slowdown = time.monotonic_ns(), slowdown or MIN_SLOWDOWN
        with open(self._file, "r+b") as clock:  # struct Clock of slow_time.c
            clock.write(struct.pack("6l", self._real_origin_ns, self._origin_ns,
                                    self._date_offset_ns, self._slowdown, MIN_SLOWDOWN,
                                    slowdown is not None))
        self._signal(signal.SIGCONT)
        yield
        self._signal(signal.SIGSTOP)
        for process in self._alive():
            os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self._origin_ns = self.now_ns()

    def cpu_seconds(self) -> float:
        return cpu_seconds(*(process.pid for process in self._alive()))

    def close(self) -> None:
        self._signal(signal.SIGKILL)
        for process in self._processes:
            process.wait()

    def _alive(self) -> list[subprocess.Popen[str]]:
        return [process for process in self._processes if process.poll() is None]

    def _signal(self, number: int) -> None:
        for process in self._alive():
            process.send_signal(number)
