"""A mock of a node whose watches lose a key and get it back. See also mock_node.py.

A watched prefix ends with OUTAGE/LOSS/. The watch first has the key "member", with a TTL. Then:

  broken    the stream ends, and the resumed one is silent
  silent    the stream is silent
  healthy   the stream goes on at once

A get of the prefix and "go on" ends the silence. A get of the prefix and "resumed" has a value once
the watch has been resumed. Three updates follow, ten seconds later by the cluster's clock. The
first loses the member as LOSS says, and puts "during". The second puts the member again, and
"back". The third puts "end".

  expired         an event reports the expiry
  unlisted        the member is deleted, with `catching_up`
  lasting         the same, but its TTL is an hour
  deleted         the member is deleted, without `catching_up`
  hidden, plain   only the time shows the expiry
"""

import threading
from typing import Any, Iterator

import grpc

from mock_node import IDENTITY, SERVED, CurrentNode, Message, await_end, encode, fields, serve

_BEFORE = 1_000_000_000_000  # The cluster's time. The client's clock is decades ahead of it.
_AFTER = _BEFORE + 10_000
_LOSSES: dict[str, Message] = {"expired": {1: 3}, "unlisted": {1: 2, 7: True},
                               "lasting": {1: 2, 7: True}, "deleted": {1: 2}}


def _updates(prefix: bytes, loss: str) -> list[list[Message]]:
    def put(key: str) -> Message:
        return {1: 1, 2: prefix + key.encode(), 3: "v"}

    ttl_ms = 3_600_000 if loss == "lasting" else 3000
    lost = [_LOSSES[loss] | {2: prefix + b"member"}] if loss in _LOSSES else []
    return [[put("member") | {5: _BEFORE + ttl_ms, 7: True}], [*lost, put("during")],
            [put("member") | {5: _AFTER + ttl_ms}, put("back")], [put("end")]]


class OutagesNode(CurrentNode):
    def __init__(self, address: str) -> None:
        super().__init__("outages", address)
        self._goes_on: dict[bytes, threading.Event] = {}
        self._resumed: set[bytes] = set()

    def service(self, details: Any) -> Any:
        if details.method.endswith("/Watch"):
            return grpc.unary_stream_rpc_method_handler(self._watch)
        return super().service(details)

    def _answer(self, method: str, data: bytes) -> Message | None:
        if method != "Get":
            return super()._answer(method, data)
        folder, _, name = dict(fields(data))[1].rpartition(b"/")
        if name == b"go on":
            self._goes_on[folder + b"/"].set()
        return {1: True, 2: "yes" if folder + b"/" in self._resumed else "", 3: 1, 15: SERVED}

    def _watch(self, data: bytes, context: Any) -> Iterator[bytes]:
        """A token is the number of updates before it."""
        request = dict(fields(data))
        prefix, begin, is_atomic = request[1], int(request.get(3, 0)), request.get(9, 0)
        outage, loss = prefix.decode().split("/")[-3:-1]
        goes_on = self._goes_on.setdefault(prefix, threading.Event())
        if begin:
            self._resumed.add(prefix)
        for number, events in enumerate(_updates(prefix, loss)[begin:], begin + 1):
            if number > 1 and outage == "broken" and not begin:
                context.abort(grpc.StatusCode.UNAVAILABLE, "the node stops")
            if number > 1 and outage != "healthy":
                goes_on.wait()
            now = _AFTER + number if number > 1 else _BEFORE
            yield encode({1: [event | {4: number} for event in events], 3: str(number), 4: True,
                          5: now, 6: IDENTITY, 8: is_atomic, 9: [{1: 0, 2: now}] * is_atomic})
        await_end(context)


if __name__ == "__main__":
    serve(lambda addresses: [OutagesNode(addresses[0])])
