"""Tests wait for conditions, and do not sleep."""

import sys
import time
from typing import Any, Callable

PATIENCE = 120  # Seconds. Machines that run checks are busy.


def await_that(what: str, holds: Callable[[], Any], timeout: float = PATIENCE) -> None:
    """Asks until it is so."""
    started = time.monotonic()
    while not holds():
        if time.monotonic() - started > timeout:
            sys.exit(f"not so after {timeout} s: {what}")
        time.sleep(0.1)
    print(f"{time.monotonic() - started:5.1f} s  {what}", flush=True)
