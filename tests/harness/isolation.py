"""Runs a function with a network, mounts and processes of its own, which end with it."""

import ctypes
import multiprocessing
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Callable

SCRATCH = Path("/run/isolated")  # In memory. Only the isolated function and its children see it.

CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWNET = 0x20000, 0x20000000, 0x40000000
PR_SET_PDEATHSIG = 1
LIBC = ctypes.CDLL(None, use_errno=True)


def _unshare(kinds: int) -> None:
    if LIBC.unshare(kinds) != 0:
        sys.exit(f"make namespaces: {os.strerror(ctypes.get_errno())}; hosts need root")


def _mount(*words: str | Path) -> None:
    subprocess.run(["mount", "--no-mtab", *words], check=True)


def _enter_and_run(work: Callable[[], None]) -> None:
    """As process 1: when that ends, the kernel kills all others of the namespace."""
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    os.setpgid(0, 0)  # Ctrl-C is for the parent alone.
    _unshare(CLONE_NEWNET | CLONE_NEWNS)
    _mount("--make-rprivate", "/")
    _mount("-t", "proc", "proc", "/proc")
    _mount("-t", "tmpfs", "tmpfs", SCRATCH.parent)
    SCRATCH.mkdir()
    work()


def why_no_isolation(script: str) -> str:
    """What keeps the script from running in a network of its own. Empty if nothing does."""
    tried = subprocess.run(["unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc",
                            "sh", "-ec", script], capture_output=True, text=True, check=False)
    return "" if tried.returncode == 0 else tried.stderr.strip() or f"`{script}` fails"


def run_isolated(work: Callable[[], None]) -> None:
    """Exits if the work fails."""
    child = multiprocessing.get_context("fork").Process(target=_enter_and_run, args=(work,))
    with open("/proc/self/ns/pid", "rb") as own:
        _unshare(CLONE_NEWPID)
        child.start()
        LIBC.setns(own.fileno(), CLONE_NEWPID)  # So that the caller can start processes again.
    try:
        child.join()
    finally:
        child.kill()
        child.join()
    if child.exitcode != 0:
        sys.exit(1)


def cover(file: Path, text: str) -> None:
    """Isolated processes read this text in place of the file, if that exists."""
    if file.exists():
        (SCRATCH / file.name).write_text(text, encoding="utf-8")
        _mount("--bind", SCRATCH / file.name, file)
