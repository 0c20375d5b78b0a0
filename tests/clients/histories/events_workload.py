"""Appenders, readers, followers and trims share an event log. events_judge.py has the rules.

Each event has a value of its own. Most transactions also write the log's two shared keys, or scan
them, and increment a receipt of their own. Only every other log is trimmed, so that the others
still have all their events at the end.
"""

from events_judge import judge
from history import ANSWERED, Json
from workload import Caller, Workload

TURNS_PER_LOG = 24
LOOKS, LOOK_SECONDS = 3, 0.2  # How often and how long a follower waits for the events of others.


class Turn:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller
        self._random = caller.random
        self._name = caller.ticket()
        self._number = self._name // TURNS_PER_LOG
        self._tag = f"{self._number}/{{{caller.round} {self._number}}}"
        self._log = f"{self._tag}log"
        self._shared = f"{self._number}/shared/"

    def batch(self) -> None:
        self._caller.call("batch", items=self._with_appends([self._receipt(self._tag)]))

    def transact(self) -> None:
        self._caller.call("transact", items=self._with_appends(self._writes()))

    def read_and_write(self) -> None:
        read = {"action": "get", "key": self._random.choice((self._log, f"{self._shared}last"))}
        self._caller.call("function", steps=[read, *self._with_appends(self._writes())])

    def scan(self) -> None:
        """Without writes of the shared keys, only the check of the range orders the events."""
        choices: list[list[Json]] = [[], [self._receipt(f"{self._number}/")], self._writes()]
        writes = self._random.choice(choices)
        self._caller.call("function", steps=[{"action": "scan", "prefix": self._shared},
                                             *self._with_appends(writes)])

    def read(self) -> None:
        limit: Json = {"limit": 3} if self._random.random() < 0.3 else {}
        if self._caller.call("events", key=self._log, **self._start(), **limit).outcome == ANSWERED:
            self._read_keys()

    def follow(self) -> None:
        follower = self._caller.start("follow", key=self._log, **self._start())
        for _ in range(LOOKS):
            if self._caller.look(follower, LOOK_SECONDS):
                self._read_keys()
        if position := self._append():
            self._caller.await_note(follower, lambda note: note["position"] >= position)
        self._caller.end(follower)

    def append_and_trim(self) -> None:
        if (position := self._append()) and self._number % 2 == self._caller.round % 2:
            self._caller.call("trim", key=self._log, through=self._random.randint(1, position))

    def _append(self) -> int:
        """Returns the position, or 0 without an answer."""
        call = self._caller.call("append", key=self._log, value=str(self._name))
        return int(call.answer.get("position", 0))

    def _start(self) -> Json:
        return {"after": 0} if self._random.random() < 0.5 else {}

    def _read_keys(self) -> None:
        keys = [f"{self._shared}count", f"{self._shared}last", self._log]
        self._caller.call("read", keys=keys[:self._random.randint(1, len(keys))])

    def _receipt(self, prefix: str) -> Json:
        return {"action": "increment", "key": f"{prefix}receipt/{self._name}", "by": 1}

    def _writes(self) -> list[Json]:
        """A receipt with the log's tag makes the log's partition write more than events."""
        return [{"action": "increment", "key": f"{self._shared}count", "by": 1},
                {"action": "put", "key": f"{self._shared}last", "value": str(self._name)},
                self._receipt(self._random.choice((self._tag, f"{self._number}/")))]

    def _with_appends(self, writes: list[Json]) -> list[Json]:
        items = writes + [{"action": "append", "key": self._log, "value": f"{self._name}{letter}"}
                          for letter in self._random.choice(("a", "a", "ab"))]
        return self._random.sample(items, len(items))


def turn(caller: Caller) -> None:
    common = [Turn.append_and_trim, Turn.transact, Turn.scan, Turn.read, Turn.follow]
    caller.random.choice([*common, *common, Turn.batch, Turn.read_and_write])(Turn(caller))


WORKLOAD = Workload(5, turn, judge, ("follow",))
