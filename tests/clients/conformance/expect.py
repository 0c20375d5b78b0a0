"""How a scenario fails: by a Failure that says what was expected, and what came."""

import time
from typing import Any, Callable

PATIENCE = 30  # Seconds for anything that must happen. Machines that run checks are busy.


class Failure(Exception):
    pass


class Hang(Failure):
    """A driver has not answered."""


def short(value: object) -> str:
    text = repr(value)
    return text if len(text) <= 600 else f"{text[:400]} ... {text[-200:]}"


def expect(holds: object, what: str, found: object = None) -> None:
    if not holds:
        raise Failure(f"expected {what}" + ("" if found is None else f", found {short(found)}"))


def expect_equal(found: object, expected: object) -> None:
    if found != expected:
        raise Failure(f"expected {short(expected)}, found {short(found)}")


def expect_fields(found: dict[str, Any], /, **expected: object) -> None:
    if any(found.get(name) != value for name, value in expected.items()):
        raise Failure(f"expected the fields {short(expected)}, found {short(found)}")


def expect_each_once(counts: list[int]) -> None:
    """`counts` are the answers to increments of one key, which began at 0."""
    for due, count in enumerate(sorted(counts), 1):
        expect(count == due, f"the count {due} among {len(counts)} answers", count)


def eventually(what: str, holds: Callable[[], object], within: float = PATIENCE) -> None:
    deadline = time.monotonic() + within
    while not holds():
        expect(time.monotonic() < deadline, f"within {within} s: {what}")
        time.sleep(0.05)
