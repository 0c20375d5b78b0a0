"""The kvd and kvctl of a release: from a folder that the caller has, or built from its commit."""

import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

from release import ROOT, unpack

# By the scripts of the release itself. Less optimization saves a quarter of the time.
BUILD = """
set -euo pipefail
git -C "$1" archive "$2" | tar -x
. deploy/common.sh
deploy/install-packages build
configure release release -DKVD_TESTS=OFF -DCMAKE_CXX_FLAGS_RELWITHDEBINFO="-O1 -DNDEBUG -w"
build release kvd kvctl
"""


def cache() -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvd/releases")


def build(commit: str) -> Path:
    """The cache has a release completely or not at all."""
    built = cache() / commit
    if built.exists():
        return built
    print(f"building {commit} into {built}; this takes minutes", flush=True)
    cache().mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache()) as sources:
        ran = subprocess.run(["bash", "-c", BUILD, "build", ROOT, commit], cwd=sources, check=False)
        if ran.returncode != 0:
            sys.exit(f"release {commit} cannot be built; see above. It needs the history of git "
                     "(git fetch --unshallow). Or name a folder that has its programs: "
                     "--programs FOLDER")
        shutil.move(Path(sources, "build/release/bin"), built)
    return built


@contextmanager
def programs_of(commit: str, given: Path | None) -> Iterator[Path]:
    """A folder with both programs."""
    if given is not None and (given / commit / "bin.tar.xz").exists():
        with tempfile.TemporaryDirectory(prefix="kvd-programs-") as folder:
            yield unpack(given / commit / "bin.tar.xz", Path(folder))
    elif given is not None and (given / commit / "kvd").exists():
        yield (given / commit).resolve()
    else:
        yield build(commit)
