"""Sums that show which writes they contain: each write adds its own power of 4.

The sum 17 = 4**2 + 4**0 contains the writes 2 and 0 once each. The sum 8 has write 1 twice.
The last sum thus decides every unknown outcome, and Porcupine need not guess.
"""

from typing import Iterator

from effects import check_count
from history import Call, Finding
from linearizable import LAST_READ

WRITES_PER_SUM = 20


def place_of(ticket: int) -> tuple[int, int]:
    """Returns the number of a sum, and the amount that this write adds to it."""
    return ticket // WRITES_PER_SUM, 4 ** (ticket % WRITES_PER_SUM)


def times(amount: int, total: int) -> int:
    return total // amount % 4


def check_counts(writes: list[tuple[int, Call]], total: int) -> Iterator[Finding]:
    """`writes` has the amount of each call."""
    for amount, call in writes:
        yield from check_count(call, times(amount, total))


def latest_end(call: Call, amount: int, seen: list[tuple[int, Call]]) -> int:
    """An applied write of unknown outcome took effect before any call saw it in a sum."""
    if not call.is_open:
        return call.end
    return max(call.begin,
               min((each.end for total, each in seen if times(amount, total)), default=LAST_READ))
