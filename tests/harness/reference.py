"""The server that kvd is compared with: VALKEY_BIN, which may be a redis-server, or else Valkey."""

import contextlib
import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Iterator

from . import ROOT, Port, answers, await_that


def find_valkey() -> Path:
    """Installs it below build, unless it is on the PATH."""
    if "VALKEY_BIN" in os.environ:
        return Path(os.environ["VALKEY_BIN"]).absolute()  # Debian's redis-server is a link.
    subprocess.run([ROOT / "tests/bench/contestants", "valkey"], check=True,
                   stdout=subprocess.DEVNULL)
    return Path(shutil.which("valkey-server") or ROOT / "build/contestants/bin/valkey-server")


@contextlib.contextmanager
def reference_server() -> Iterator[str]:
    """Yields the address of an empty one."""
    program, reserved = find_valkey(), Port()
    host, port = reserved.address.split(":")
    subprocess.run([program, "--version"], check=True)
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
            [program, "--bind", host, "--port", port, "--dir", folder, "--save", "", "--hz", "500"],
            stdout=subprocess.DEVNULL) as server:
        try:
            await_that(f"{program.name} answers", lambda: answers(reserved.address))
            yield reserved.address
        finally:
            server.kill()
