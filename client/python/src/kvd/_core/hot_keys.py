"""The keys on which the transactions of a client have lately met other writers.

A client has a second instance for its hot ranges, which it remembers by their first keys.
Threads share them without a lock, because each step on the dictionary is atomic.
"""

from collections import OrderedDict
from collections.abc import Iterable

_MOST_KEYS = 1024
_HOT_FOR = 10.0


class HotKeys:
    def __init__(self) -> None:
        self._hot_until: OrderedDict[bytes, float] = OrderedDict()

    def has_any(self, keys: Iterable[bytes], time: float) -> bool:
        return any(time < self._hot_until.get(key, time) for key in keys)

    def add(self, keys: Iterable[bytes], time: float) -> None:
        for key in keys:
            self._hot_until.pop(key, None)
            self._hot_until[key] = time + _HOT_FOR
            if len(self._hot_until) > _MOST_KEYS:
                self._hot_until.popitem(last=False)

    def forget(self, keys: Iterable[bytes]) -> None:
        for key in keys:
            self._hot_until.pop(key, None)
