"""What a workload is, and what it may use. Each file `*_workload.py` has one, as WORKLOAD."""

import contextlib
import importlib
import random
from pathlib import Path
from typing import Any, Callable, Iterable, NamedTuple, Protocol

from history import Call, Final, Finding, Json


class Caller(Protocol):
    """One client, for one turn. Keys get the prefix of the round and the workload."""

    random: random.Random
    round: int

    def ticket(self) -> int:
        """0, 1, 2 and so on, among all turns of this workload and round."""

    def call(self, op: str, **fields: Any) -> Call:
        """Makes and records a call of the driver protocol, with a random timeout."""

    def begin(self, op: str, note: str, **fields: Any) -> tuple[Call, int]:
        """For a request that lasts. Records its first note with this field as its answer.

        Returns the call and the request's id. If no such note comes, the call has the real answer.
        """

    def start(self, op: str, **fields: Any) -> int:
        """Like begin(), but waits for nothing and records nothing. Returns the request's id."""

    def look(self, request_id: int, seconds: float) -> bool:
        """Waits so long for news of a request that start() has made, and says whether any came.

        If so, it records the request as it is now, with all its `notes` and its error.
        """

    def await_note(self, request_id: int, holds: Callable[[Json], bool]) -> None:
        """Like look(), but waits for such a note or an error. If neither comes, the call hangs."""

    def end(self, request_id: int) -> Json:
        """Cancels a request that begin() or start() has made, and returns its last message."""

    def end_with_notes(self, request_id: int) -> None:
        """Like end(), and records the whole request once more, with its `notes` as the answer."""

    def own_client(self) -> contextlib.AbstractContextManager[None]:
        """Within this block, calls use a new client, which is closed at its end."""


WRITES = ("put", "delete", "increment", "batch", "transact", "transfer", "function", "append",
          "put_many", "delete_many", "delete_prefix")


class Workload(NamedTuple):
    weight: int
    turn: Callable[[Caller], None]
    judge: Callable[[list[Call], Final], Iterable[Finding]]  # The calls are ordered by begin.
    needs: tuple[str, ...] = WRITES  # Each driver must succeed with one of these ops.

    def is_success(self, call: Call) -> bool:
        return call.op in self.needs and call.is_written


def all_workloads() -> dict[str, Workload]:
    return {file.stem.removesuffix("_workload"): importlib.import_module(file.stem).WORKLOAD
            for file in sorted(Path(__file__).parent.glob("*_workload.py"))}
