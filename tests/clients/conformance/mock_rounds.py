"""A mock of a node that fails single operations of a round. See also mock_node.py.

The name of a key, which follows its last slash, says how each attempt on it ends: see _SCRIPTS. All
other attempts succeed. Every key has the value of its name. A get of the key "log" returns the
attempts in its folder as JSON.
"""

import itertools
import json
import threading
from typing import Any, Iterator

import grpc

from mock_node import SERVED, WRITTEN, CurrentNode, Message, Refusal, encode, fields, serve, status

_REFUSALS = {
    "deny": status(7, "PERMISSION_DENIED", "the client has no such right"),
    "overload": status(8, "OVERLOADED", "the node is busy"),
    "cut off": status(14, "NO_MAJORITY", "n1 is cut off"),
    "forget": status(9, "BASE_TOO_OLD", "the partition may have forgotten the id", base="77")}
# The last outcome of a script also applies to all further attempts.
_SCRIPTS = {
    "lost": ["ignore", "serve"], "broken": ["break", "serve"], "overloaded": ["overload", "serve"],
    "moved": ["cut off", "serve"], "rebased": ["forget", "serve"], "denied": ["deny"],
    "lost-denied": ["ignore", "deny"], "lost-forgotten": ["ignore", "forget"]}
_METHODS = ("Get", "Put", "Delete", "Write")


class RoundsNode(CurrentNode):
    def __init__(self, address: str) -> None:
        super().__init__("rounds", address)
        self._mutex = threading.Lock()
        self._logs: dict[str, list[dict[str, Any]]] = {}
        self._attempts: dict[str, int] = {}  # Of each key.
        self._message_numbers = itertools.count(1)
        self._thread = threading.local()  # It has the message and the outcome of its operation.

    def _pipeline(self, requests: Iterator[bytes], context: Any) -> Iterator[bytes]:
        """Answers each message with one message."""
        context.send_initial_metadata([])
        for request in requests:
            self._thread.message = next(self._message_numbers)
            results = [self._result(data, context) for _, data in fields(request)]
            if any(results):
                yield encode({1: [result for result in results if result]})

    def _call(self, method: str, request: bytes, context: Any) -> bytes:
        self._thread.message = next(self._message_numbers)
        return super()._call(method, request, context)

    def _ignores(self, method: str, request: Message, context: Any) -> bool:
        self._thread.outcome = "serve"
        if method in _METHODS and not request[1].endswith(b"/log"):
            self._thread.outcome = self._record(request[1].decode(), request)
        if self._thread.outcome == "break":
            context.abort(grpc.StatusCode.UNAVAILABLE, "the node stops")
        return bool(self._thread.outcome == "ignore")

    def _answer(self, method: str, data: bytes) -> Message | None:
        if self._thread.outcome in _REFUSALS:
            raise Refusal(_REFUSALS[self._thread.outcome])
        if method == "Get":
            folder, _, name = dict(fields(data))[1].decode().rpartition("/")
            with self._mutex:
                value = json.dumps(self._logs.get(folder, [])) if name == "log" else name
            return {1: True, 2: value, 3: 1, 15: SERVED}
        if method == "Delete":
            return WRITTEN[method]
        return super()._answer(method, data)

    def _record(self, key: str, request: Message) -> str:
        """Returns the outcome of this attempt."""
        folder, _, name = key.rpartition("/")
        script = _SCRIPTS.get(name, ["serve"])
        request_id = dict(fields(request[3])) if isinstance(request.get(3), bytes) else {}
        with self._mutex:
            earlier = self._attempts.get(key, 0)
            self._attempts[key] = earlier + 1
            outcome = script[min(earlier, len(script) - 1)]
            self._logs.setdefault(folder, []).append({
                "name": name, "outcome": outcome, "message": self._thread.message,
                "client": request_id.get(1), "sequence": request_id.get(2),
                "done_below": request_id.get(3, 0), "base": request_id.get(4, 0)})
        return outcome


if __name__ == "__main__":
    serve(lambda addresses: [RoundsNode(addresses[0])])
