"""What the aged and the new cluster share: the wall clock, preloaded libraries and drivers."""

import shutil
import struct
import subprocess
import time
from pathlib import Path

from harness import CPP_DRIVER, ROOT

CLIENTS = ROOT / "tests/clients"

# The suite's own driver has the race detector, whose memory would hide the client's.
BUILD_GO = 'source "$1"; GOFLAGS=$plain_flags go build -C "$here" -o "$2" ./cmd/driver'


class Workshop:
    def __init__(self, folder: Path, leak_bytes: int) -> None:
        self._folder, self._leak_bytes = folder, leak_bytes
        self.seconds_ahead = 0
        self.drivers = {"C++": folder / "cpp", "Python": CLIENTS / "python/driver",
                        "Node": CLIENTS / "node/driver", "Go": folder / "go"}

    def build(self) -> None:
        self._folder.mkdir(exist_ok=True)
        (self._folder / "clock").write_bytes(bytes(8))
        for source in Path(__file__).parent.glob("*.c"):
            subprocess.check_call(["cc", "-O2", "-Wall", "-shared", "-fPIC", source, "-o",
                                   self._libraries(source.stem)])
        shutil.copy(CPP_DRIVER, self.drivers["C++"])
        for language in ("python", "node"):
            subprocess.check_call([CLIENTS / language / "prepare"])
        subprocess.check_call(["bash", "-c", BUILD_GO, "build", CLIENTS / "go/settings.sh",
                               self.drivers["Go"]])

    def advance_clock(self, unix_time: float) -> None:
        """Takes effect in running programs too. Never sets the clock back."""
        self.seconds_ahead = max(self.seconds_ahead, int(unix_time - time.time()))
        with open(self._folder / "clock", "r+b") as file:
            file.write(struct.pack("q", self.seconds_ahead))

    def client_environment(self) -> dict[str, str]:
        return {"LD_PRELOAD": self._libraries("wall_clock"),
                "AGE_CLOCK_FILE": str(self._folder / "clock")}

    def node_environment(self, heap_file: Path) -> dict[str, str]:
        leak = ["leak"] if self._leak_bytes else []
        return self.client_environment() | {
            "LD_PRELOAD": self._libraries("wall_clock", "heap_meter", *leak),
            "AGE_HEAP_FILE": str(heap_file), "AGE_LEAK_BYTES": str(self._leak_bytes)}

    def _libraries(self, *names: str) -> str:
        return ":".join(str(self._folder / f"{name}.so") for name in names)
