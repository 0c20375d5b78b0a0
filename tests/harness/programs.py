"""The programs under test, and the CPU time that they take.

KVD_BIN names kvd, or else KVD_BUILD names its folder. The default is build/release/bin. kvctl is
beside kvd, unless KVCTL_BIN names another. KVD_CPP_DRIVER names the driver of the C++ client.
"""

import os
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def _path(variable: str, default: Path) -> Path:
    return Path(os.environ.get(variable) or default).resolve()


KVD = _path("KVD_BIN", _path("KVD_BUILD", ROOT / "build/release/bin") / "kvd")
BIN = KVD.parent
KVCTL = _path("KVCTL_BIN", BIN / "kvctl")
CPP_DRIVER = _path("KVD_CPP_DRIVER", ROOT / "build/release/tests/clients/cpp/driver")


def cpu_seconds(*pids: int) -> float:
    """Of these processes together, with their threads that have ended."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # See clock_getcpuclockid(3).
