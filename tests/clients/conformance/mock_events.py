"""A mock of a node with event logs. The tag of a log names its script. See also mock_node.py.

  growing, limited   a page has two events, and the counter is always three beyond the position
  long               has 20 events, and a page has one
  slow               a page takes half a second, and one of more than 256 KiB never arrives
  unanswered         the first trim has an unknown outcome, and the others delete 2005 events
  refused            the first trim has an unknown outcome, and the others are refused

Every other log has two events until it is watched, and then changes as _script() says. An event
has the value "read" in a page, and "watched" in a watch. A get of a log's name returns its
distinct reads.
"""

import re
import time
from typing import Any, Iterator

import grpc

from mock_node import (IDENTITY, SERVED, CurrentNode, Message, Refusal, await_end, encode, fields,
                       serve, status)


def _tag_of(log: bytes) -> str:
    return str(re.findall("{(.*)}", log.decode())[0])


def _script(log: bytes) -> tuple[list[list[Message]], int]:
    """Returns the updates of the log's watch, and the counter that reads find afterwards."""
    def counter(value: object) -> Message:
        return {1: 1, 2: log, 3: str(value)}

    def event(position: int) -> Message:
        return {1: 1, 2: log + b"/%020d" % position, 3: "watched"}

    state, restart = [counter(2) | {7: True}], {1: 4, 2: log, 7: True}
    scripts: dict[str, tuple[list[list[Message]], int]] = {
        "whole": ([state, [counter(4), event(3), event(4)]], 4),
        "repeated": ([state, [event(2), event(3), counter(3)]], 3),
        "hole": ([state, [event(3), event(5), counter(5)]], 5),
        "beyond": ([state, [event(3), event(4), counter(3)], [counter(4)]], 4),
        "restart": ([state, [restart, *state]], 3),
        "text": ([state, [counter("text")]], 3),
        "lower": ([state, [counter(1)]], 0),
        "absent": ([[]], 0),
        "slow": ([state], 2),
        "long": ([[counter(20)]], 20)}
    return scripts[_tag_of(log)]


class EventsNode(CurrentNode):
    def __init__(self, address: str) -> None:
        super().__init__("events", address)
        self._reads: dict[bytes, list[str]] = {}
        self._watched: set[bytes] = set()
        self._trimmed: set[bytes] = set()

    def service(self, details: Any) -> Any:
        if details.method.endswith("/Watch"):
            return grpc.unary_stream_rpc_method_handler(self._watch)
        return super().service(details)

    def _ignores(self, method: str, request: Message, context: Any) -> bool:
        if method != "ReadEvents" or _tag_of(request[1]) != "slow":
            return False
        if request.get(4, 1 << 20) > 256 << 10:
            return True
        time.sleep(0.5)
        return False

    def _answer(self, method: str, data: bytes) -> Message | None:
        request = dict(fields(data))
        if method == "Get":
            reads = dict.fromkeys(self._reads.get(request[1], []))
            return {1: True, 2: ",".join(reads), 3: 1, 15: SERVED}
        if method == "ReadEvents":
            return self._page(request[1], after=request.get(2, 0), limit=request.get(3, 1000))
        if method == "TrimEvents":
            return self._trim(request[1], start=request.get(3, 0))
        return super()._answer(method, data)

    def _page(self, log: bytes, after: int, limit: int) -> Message:
        self._reads.setdefault(log, []).append(f"after {after} limit {limit}")
        if _tag_of(log) in ("growing", "limited"):
            size, last = 2, after + 3
        elif _tag_of(log) == "long":
            size, last = 1, 20
        else:
            size, last = limit, _script(log)[1] if log in self._watched else 2
        if last < after:
            raise Refusal(status(9, "HISTORY_LOST", "the log was deleted",
                                 next_position=str(last + 1), last_position=str(last)))
        return {1: ["read"] * min(size, limit, last - after), 2: after + 1, 3: last}

    def _trim(self, log: bytes, start: int) -> Message:
        if log not in self._trimmed:
            self._trimmed.add(log)
            raise Refusal(status(4, "OUTCOME_UNKNOWN", "no result has arrived in time"))
        if _tag_of(log) == "refused":
            raise Refusal(status(7, "PERMISSION_DENIED", "the client has no such right"))
        return {1: 5} if start == 2001 else {1: 2000, 2: 2001}

    def _watch(self, data: bytes, context: Any) -> Iterator[bytes]:
        """A token is the number of updates before it."""
        request = dict(fields(data))
        log, begin = request[4], int(request.get(3, 0))
        self._watched.add(log)
        for number, events in enumerate(_script(log)[0][begin:], begin + 1):
            wanted = [each | {4: number} for each in events if request.get(12) or each[2] == log]
            yield encode({1: wanted, 3: str(number), 4: True, 6: IDENTITY})
        await_end(context)


if __name__ == "__main__":
    serve(lambda addresses: [EventsNode(addresses[0])])
