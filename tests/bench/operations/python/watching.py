"""The operations `open_watch` and `watch` of a blocking client."""

import itertools
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor

from data import WATCHED_KEYS, Call, Calls, equals

OpenedWatch = tuple[Iterable[object], Callable[[], object]]  # Its events, and how to close it.


def watch_calls(open_watch: Callable[[], OpenedWatch]) -> Calls:
    """A thread reads the events while another process puts the keys."""
    thread = ThreadPoolExecutor(1)
    counts: list[Future[int]] = []

    def count(events: Iterable[object], close: Callable[[], object]) -> int:
        received = sum(1 for _ in itertools.islice(events, WATCHED_KEYS))
        close()
        return received

    return {"open_watch": Call(lambda _: counts.append(thread.submit(count, *open_watch()))),
            "watch": Call(lambda _: counts.pop().result(), equals(WATCHED_KEYS))}
