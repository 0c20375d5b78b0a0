"""A mock of a node on which others write between a scan and its deletions. See also mock_node.py.

A scan finds _KEYS keys in each prefix, whose versions count from 1. The prefix ends with a folder
that says what happens next:

  calm      nothing
  changed   another client overwrites the first key, and deletes the second
  refused   every batch is refused
  lost      the first batch is applied, and its answer is lost
  denied    every deletion is denied, and the first one of the last key is not answered

A get of the prefix returns, as JSON, the number of keys that are left, the requests that have come,
and whether an answer was lost.
"""

import json
import threading
from typing import Any, Iterable

import grpc

from mock_node import (SERVED, WRITTEN, CurrentNode, Deletion, Message, Refusal, deletions_of,
                       fields, serve, status)

_KEYS = 100
_REFUSAL = status(3, "BAD_REQUEST", "the keys are not in one partition", field="items")
_DENIAL = status(7, "PERMISSION_DENIED", "the client has no such right")


class Prefix:
    def __init__(self, name: bytes) -> None:
        self.keys = [name + b"%03d" % number for number in range(_KEYS)]
        self.versions = {key: version for version, key in enumerate(self.keys, 1)}
        self.requests: dict[tuple[int, int], str] = {}  # By their ids.
        self.answers: dict[tuple[int, int], Message] = {}
        self.has_lost_an_answer = False
        if name.endswith(b"/changed/"):
            self.versions[self.keys[0]] += _KEYS
            del self.versions[self.keys[1]]

    def first_failure(self, deletions: Iterable[Deletion]) -> bytes | None:
        return next((key for key, if_version in deletions
                     if if_version not in (None, self.versions.get(key, 0))), None)

    def delete(self, method: str, deletions: list[Deletion]) -> Message:
        if failed := self.first_failure(deletions):
            actual = self.versions.get(failed, 0)
            return {3: actual, 4: failed} if method == "Batch" else {1: actual > 0, 4: actual}
        was_found = any([self.versions.pop(key, 0) for key, _ in deletions])
        return WRITTEN[method] if was_found or method == "Batch" else {}


class PrefixesNode(CurrentNode):
    def __init__(self, address: str) -> None:
        super().__init__("prefixes", address)
        self._mutex = threading.Lock()
        self._prefixes: dict[bytes, Prefix] = {}
        self._thread = threading.local()  # It has the context of its call.

    def _prefix_of(self, key: bytes) -> Prefix:
        name = key[:key.rindex(b"/") + 1]
        if name not in self._prefixes:
            self._prefixes[name] = Prefix(name)
        return self._prefixes[name]

    def _ignores(self, method: str, request: Message, context: Any) -> bool:
        self._thread.context = context
        if method not in ("Batch", "Delete"):
            return False
        key = dict(fields(request[1]))[1] if method == "Batch" else request[1]  # The last one.
        with self._mutex:
            prefix = self._prefix_of(key)
            if b"/denied/" not in key or key != prefix.keys[-1] or prefix.has_lost_an_answer:
                return False
            prefix.has_lost_an_answer = True
            return True

    def _answer(self, method: str, data: bytes) -> Message | None:
        with self._mutex:
            if method == "Get":
                prefix = self._prefix_of(dict(fields(data))[1])
                state = {"left": len(prefix.versions), "requests": list(prefix.requests.values()),
                         "has_lost_an_answer": prefix.has_lost_an_answer}
                return {1: True, 2: json.dumps(state), 3: 1, 15: SERVED}
            if method == "Scan":
                keys = self._prefix_of(dict(fields(data))[1]).keys
                return {1: [{1: key, 3: version} for version, key in enumerate(keys, 1)], 2: _KEYS}
            if method in ("Batch", "Delete"):
                return self._delete(method, data) | {15: SERVED}
        return super()._answer(method, data)

    def _delete(self, method: str, data: bytes) -> Message:
        deletions = deletions_of(method, data)
        key = deletions[0].key
        prefix, id_fields = self._prefix_of(key), dict(fields(dict(fields(data))[3]))
        request_id = id_fields[1], id_fields[2]
        prefix.requests[request_id] = method
        if method == "Batch" and b"/refused/" in key:
            raise Refusal(_REFUSAL)
        if b"/denied/" in key:
            raise Refusal(_DENIAL)
        if request_id not in prefix.answers:
            prefix.answers[request_id] = prefix.delete(method, deletions)
        if b"/lost/" in key and not prefix.has_lost_an_answer:
            prefix.has_lost_an_answer = True
            self._thread.context.abort(grpc.StatusCode.UNAVAILABLE, "the node stops")
        return prefix.answers[request_id]


if __name__ == "__main__":
    serve(lambda addresses: [PrefixesNode(addresses[0])])
