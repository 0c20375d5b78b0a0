"""Builds the loads, and runs each as a process that makes calls when it is told to."""

import contextlib
import os
import select
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from harness import PATIENCE, ROOT

HERE = Path(__file__).resolve().parent
MADE = ROOT / "build/width"
CPP_LOAD = ROOT / "build/release/tests/bench/operations/cpp/width_load"
PYTHON = ROOT / "build/clients/python/bench/bin/python"
LANGUAGES = {"go": "go", "redis": "go", "python": "python", "aio": "python", "node": "node"}


class LoadError(Exception):
    """A call has failed, returned a wrong result, or not ended."""


class Clients(NamedTuple):
    """The clients of one checkout, and the folder of the loads that are built against them."""

    checkout: Path
    folder: Path

    def prepare(self, language: str) -> None:
        if subprocess.run([HERE / "prepare", language, self.checkout, self.folder],
                          stdout=sys.stderr, check=False).returncode != 0:
            sys.exit(f"width: the load for {language} was not built against {self.checkout}; see "
                     "the output above, or leave it out with --through")

    def command(self, through: str) -> list[str | Path]:
        if through == "cpp":
            return [CPP_LOAD]
        if through == "node":
            return ["node", self.folder / "node/dist/main.js"]
        if through in ("python", "aio"):
            return [PYTHON, HERE / "python/load.py", *["--aio"] * (through == "aio")]
        return [self.folder / "go/load"]


CURRENT = Clients(ROOT, MADE / "current")


def previous_clients(source: str) -> Clients:
    """`source` is the folder of a checkout, or else a commit of this repository."""
    folder = MADE / "previous"
    if Path(source, "client").is_dir():
        return Clients(Path(source).resolve(), folder)
    archive = subprocess.run(["git", "-C", ROOT, "archive", source, "client"],
                             stdout=subprocess.PIPE, check=False)
    if archive.returncode != 0:
        sys.exit(f"width: --previous {source} is neither a checkout nor a commit; name a folder "
                 "that has `client`, or a commit from deploy/manual/reference/releases.md")
    checkout = folder / "checkout"
    if checkout.exists():
        shutil.rmtree(checkout)
    checkout.mkdir(parents=True)
    subprocess.run(["tar", "-x", "-C", checkout], input=archive.stdout, check=True)
    return Clients(checkout, folder)


class Load:
    """README.md has the protocol. After a failure, the next call starts a new process."""

    def __init__(self, clients: Clients, through: str, store: str, endpoints: str) -> None:
        self._name = f"the load `{through} {store}`"
        self._command = [*clients.command(through), store, endpoints]
        self._environment = os.environ | {"PYTHONPATH": str(clients.folder / "python"),
                                          "PYTHONPYCACHEPREFIX": str(MADE / "pycache")}
        self._process: subprocess.Popen[str] | None = None
        self._operations: list[str] = []

    @property
    def pid(self) -> int:
        return self._started().pid

    def offers(self, operation: str) -> bool:
        self._started()
        return operation in self._operations

    def run(self, operation: str, calls: int = 1, callers: int = 1) -> None:
        if not self.offers(operation):
            raise LoadError(f"{self._name} lacks the operation {operation}; add it to the load")
        with contextlib.suppress(BrokenPipeError):  # The missing answer reports it.
            print(operation, calls, callers, file=self._started().stdin, flush=True)
        self._read_line(operation)

    def close(self) -> None:
        if process := self._process:
            self._process = None
            process.kill()
            process.communicate()

    def _started(self) -> "subprocess.Popen[str]":
        if self._process is None:
            self._process = subprocess.Popen(self._command, env=self._environment, text=True,
                                             stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            self._operations = self._read_line("its start").split()
        return self._process

    def _read_line(self, step: str) -> str:
        assert self._process and self._process.stdout
        is_ready = bool(select.select([self._process.stdout], [], [], PATIENCE)[0])
        if is_ready and (line := self._process.stdout.readline()):
            return line
        self.close()
        raise LoadError(f"{self._name} has failed in {step}; see its output above" if is_ready else
                        f"{self._name} has not finished {step} in {PATIENCE} s; lower --scale")
