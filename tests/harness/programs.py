"""The programs under test, the libraries that they preload, and their CPU time.

KVD_BIN names kvd, or else KVD_BUILD names its folder. The default is build/release/bin. kvctl is
beside kvd, unless KVCTL_BIN names another. KVD_CPP_DRIVER names the driver of the C++ client.
"""

import os
import subprocess
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def _path(variable: str, default: Path) -> Path:
    return Path(os.environ.get(variable) or default).resolve()


KVD = _path("KVD_BIN", _path("KVD_BUILD", ROOT / "build/release/bin") / "kvd")
BIN = KVD.parent
KVCTL = _path("KVCTL_BIN", BIN / "kvctl")
CPP_DRIVER = _path("KVD_CPP_DRIVER", ROOT / "build/release/tests/clients/cpp/driver")


def compile_c(source: Path, folder: Path, *options: str) -> Path:
    """Compiles the file into `folder`, unless the result is there."""
    built = folder.absolute() / f"{source.stem}.bin"
    if not built.exists():
        subprocess.run([os.environ.get("CC", "cc"), "-O2", "-o", built, source, *options],
                       env=os.environ | {"TMPDIR": str(folder)}, check=True)
    return built


def preloading(source: Path, folder: Path) -> dict[str, str]:
    """The variables with which a program preloads that file of C, also under a sanitizer."""
    library = compile_c(source, folder, "-shared", "-fPIC", "-ldl")
    return {"LD_PRELOAD": f"{library} {os.environ.get('LD_PRELOAD', '')}",
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def cpu_seconds(*pids: int) -> float:
    """Of these processes together, with their threads that have ended."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # See clock_getcpuclockid(3).
