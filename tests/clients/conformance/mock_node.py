"""A mock of a node, for what no real node of this release does.

  mock_node.py old         see OldNode
  mock_node.py upgrading   refuses transactions, atomic reads and watches with NODE_TOO_OLD
  mock_node.py marked      refuses them with the metadata key unknown_to_node
  mock_node.py minority    see DegradedNode
  mock_node.py majority    see DegradedNode
  mock_node.py reserving   see ReservingNode
  mock_node.py scanning    see ScanningNode
  mock_node.py shedding    see SheddingNode
  mock_node.py breaking    see SheddingNode
  mock_node.py forgetful   see ForgetfulNode
  mock_node.py lagging     see LaggingNode
  mock_node.py unstamped   see UnstampedNode
  mock_node.py stalling    see StallingNode
  mock_node.py refusing    see NodeOfTwo, as for `holding` and `stuck`

It stores nothing. Every key has VERSION, and a condition on the version N finds N + 2. It prints
its addresses, and ends with its input. Messages are dicts by the field numbers of proto/kvd/v1.
The other files mock_*.py have one kind of node each, and are run without an argument.
"""

import io
import itertools
import re
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterator, NamedTuple

import grpc

VERSION = 2**64 - 3
IN_PIPELINE = {3: "Get", 4: "Put", 5: "Delete", 7: "Batch", 8: "Write", 9: "Scan", 10: "Transact",
               11: "Read", 12: "ReadEvents", 13: "TrimEvents"}
SERVED = {2: "n1"}
IDENTITY = b"0123456789abcdef"
SHED = grpc.StatusCode.RESOURCE_EXHAUSTED, "Received RST_STREAM with error code 11"
BREAKS = [(grpc.StatusCode.INTERNAL, "Received RST_STREAM with error code 2"),
          (grpc.StatusCode.UNKNOWN, "Received http2 header with status: 413"),
          (grpc.StatusCode.CANCELLED, "Received RST_STREAM with error code 8")]

Message = dict[int, Any]

WRITTEN: dict[str, Message] = {"Batch": {1: VERSION, 2: True, 15: SERVED},
                               "Delete": {1: True, 2: VERSION, 3: True, 15: SERVED}}


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(message: Message) -> bytes:
    data = b""
    for number, values in message.items():
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, int):
                data += varint(number << 3) + varint(value)
                continue
            value = encode(value) if isinstance(value, dict) else value
            value = value.encode() if isinstance(value, str) else value
            data += varint(number << 3 | 2) + varint(len(value)) + value
    return data


def fields(data: bytes) -> Iterator[tuple[int, Any]]:
    stream = io.BytesIO(data)

    def rest_of(byte: int) -> int:
        return byte if byte < 128 else byte & 127 | rest_of(stream.read(1)[0]) << 7

    while first := stream.read(1):
        tag, value = rest_of(first[0]), rest_of(stream.read(1)[0])
        yield tag >> 3, stream.read(value) if tag & 7 == 2 else value


class Deletion(NamedTuple):
    key: bytes
    if_version: int | None


def deletions_of(method: str, data: bytes) -> list[Deletion]:
    """Of a request of the method Delete, or of a Batch whose items are all deletions."""
    items = [item for number, item in fields(data) if number == 1] if method == "Batch" else [data]
    return [Deletion(item[1], dict(fields(item[5])).get(6) if 5 in item else item.get(4))
            for item in (dict(fields(each)) for each in items)]


def status(code: int, reason: str, message: str, **metadata: str) -> Message:
    entries = [{1: key, 2: value} for key, value in metadata.items()]
    info = {1: "type.googleapis.com/google.rpc.ErrorInfo", 2: {1: reason, 2: "kvd", 3: entries}}
    return {1: code, 2: message, 3: info}


REFUSALS = {
    "old": status(7, "PERMISSION_DENIED", "a request was sent to an old node"),
    "upgrading": status(9, "NODE_TOO_OLD", "refused until every node has it; finish the upgrade"),
    **dict.fromkeys(("reserving", "minority", "majority"),
                    status(7, "PERMISSION_DENIED", "the client has no such right")),
    **dict.fromkeys(("refusing", "holding"), status(14, "NO_MAJORITY", "n1 is cut off")),
    "scanning": status(5, "NOT_FOUND", "the snapshot is lost"),
    "marked": status(3, "BAD_REQUEST", "in any words", unknown_to_node="true")}
CODES = {code.value[0]: code for code in grpc.StatusCode}


def await_end(context: Any) -> None:
    ended = threading.Event()
    if context.add_callback(ended.set):
        ended.wait()


class Refusal(Exception):
    """Ends a call with this status. A node that answers None uses the status of its kind."""

    def __init__(self, refusal: Message) -> None:
        super().__init__(refusal[2])
        self.status = refusal


class Node(grpc.GenericRpcHandler):
    release: Message = {5: "0.13.0", 6: 10}  # The version and the feature level in a Ping.

    def __init__(self, kind: str, address: str) -> None:
        self._refusal = REFUSALS.get(kind, REFUSALS["upgrading"])
        self._address = address

    def service(self, details: Any) -> Any:
        method = details.method.rpartition("/")[2]
        if method == "Pipeline":
            return grpc.stream_stream_rpc_method_handler(self._pipeline)
        return grpc.unary_unary_rpc_method_handler(
            lambda request, context: self._call(method, request, context))

    def _answer(self, method: str, data: bytes) -> Message | None:
        request = dict(fields(data))
        if method in ("Put", "Write"):
            wanted = request.get(4) if method == "Put" else dict(fields(request.get(2, b""))).get(6)
            return {15: SERVED} | ({3: wanted + 2} if wanted else {1: VERSION, 2: True})
        answers: dict[str, Message] = {
            "Get": {1: True, 2: "v", 3: VERSION, 15: SERVED},
            "Scan": {2: 0},
            "Ping": {1: "demo", 2: "n1", 3: IDENTITY, 4: IDENTITY, 7: 1} | self.release,
            "GetRing": {1: "demo", 2: IDENTITY, 3: 1, 4: 1, 6: [{1: b"\0", 3: 1}] * 16, 8: 1,
                        5: {1: "n1", 2: IDENTITY, 3: self._address, 5: 1}}}
        return answers.get(method)

    def _ignores(self, method: str, request: Message, context: Any) -> bool:
        """May also end the call, or the whole pipeline."""
        return False

    def _call(self, method: str, request: bytes, context: Any) -> bytes:
        if self._ignores(method, dict(fields(request)), context):
            await_end(context)
        answer, refusal = self._answer_or_refusal(method, request)
        if answer is None:
            context.set_trailing_metadata([("grpc-status-details-bin", encode(refusal))])
            context.abort(CODES[refusal[1]], refusal[2])
        return encode(answer or {})

    def _answer_or_refusal(self, method: str, data: bytes) -> tuple[Message | None, Message]:
        try:
            return self._answer(method, data), self._refusal
        except Refusal as refusal:
            return None, refusal.status

    def _pipeline(self, requests: Iterator[bytes], context: Any) -> Iterator[bytes]:
        context.send_initial_metadata([])
        for request in requests:
            for _, data in fields(request):
                if result := self._result(data, context):
                    yield encode({1: result})

    def _result(self, data: bytes, context: Any) -> Message | None:
        """Of one operation of a pipeline. None if the node ignores it."""
        operation = dict(fields(data))
        kind = max(operation)
        method = IN_PIPELINE.get(kind, "")
        if self._ignores(method, dict(fields(operation[kind])), context):
            return None
        answer, refusal = self._answer_or_refusal(method, operation[kind])
        return {1: operation.get(1, 0)} | ({kind: answer} if answer else {2: refusal})


class CurrentNode(Node):
    """Is at feature level 11."""

    release = {5: "0.14.0", 6: 11}


class SheddingNode(Node):
    """Ends calls as gRPC does when it is short of memory, or if `breaking` as a proxy does.

    It sheds a watch without a token after its first update, a get or put until it has come twice
    with the same key and request id, and everything whose key ends with "always".
    """

    def __init__(self, kind: str, address: str) -> None:
        super().__init__(kind, address)
        self._seen: list[object] = []
        self._ends = itertools.cycle(BREAKS if kind == "breaking" else [SHED])

    def service(self, details: Any) -> Any:
        if details.method.endswith("/Watch"):
            return grpc.unary_stream_rpc_method_handler(self._watch)
        return super().service(details)

    def _ignores(self, method: str, request: Message, context: Any) -> bool:
        if method in ("Get", "Put"):
            self._seen.append(request)
            if self._seen.count(request) <= 2 or request[1].endswith(b"always"):
                context.abort(*next(self._ends))
        return False

    def _watch(self, data: bytes, context: Any) -> Iterator[bytes]:
        request = dict(fields(data))
        events = [{1: 1, 2: request[4], 3: "resumed", 4: 1}] if request.get(3) == b"token" else []
        yield encode({1: events, 3: "token", 4: True, 6: IDENTITY})
        if not events:
            context.abort(*next(self._ends))
        await_end(context)


class ForgetfulNode(Node):
    """Sends a watch the script that its prefix or key names, such as "pages/".

    A token is the number of updates before it. `from_now` leaves out the first update.
    """

    def service(self, details: Any) -> Any:
        if details.method.endswith("/Watch"):
            return grpc.unary_stream_rpc_method_handler(self._watch)
        return super().service(details)

    def _watch(self, data: bytes, context: Any) -> Iterator[bytes]:
        request = dict(fields(data))
        prefix = request.get(1, b"") + request.get(4, b"")
        begin = int(request.get(3, request.get(2) == 2))
        for number, events in enumerate(self._script(prefix)[begin:], begin + 1):
            is_caught_up = number > 1 or not prefix.endswith(b"merged/")
            yield encode({1: events, 3: str(number), 4: is_caught_up, 6: IDENTITY})
        await_end(context)

    @staticmethod
    def _script(prefix: bytes) -> list[list[Message]]:
        def put(key: str, partition: int = 0, catching_up: bool = True) -> Message:
            return {1: 1, 2: prefix + key.encode(), 4: 1, 6: partition, 7: catching_up}

        def deleted(key: str) -> Message:
            return {1: 2, 2: prefix + key.encode(), 4: 2}

        def restart(start: str = "", end: str = "") -> Message:
            return {1: 4, 2: prefix + start.encode(), 7: True, 8: end and prefix + end.encode()}

        # Each half has 2.2 MiB of names.
        halves = [[f"{half}{number:03800}" for number in range(600)] for half in "xy"]
        older, newer = ([put(key, partition=1) for key in half] for half in halves)
        return {
            b"pages": [[*map(put, "abcdef"), put("g", partition=1)], [deleted("f")],
                       [restart(end="c"), put("a"), put("h", partition=1)],
                       [restart("c"), put("d"), restart("d")], [put("end")]],
            b"one": [[put("")], [restart()], [restart()], [restart(), put("")]],
            b"many": [[put("a")], older, newer, [restart()]],
            b"replaced": [[put("a")], older, older,
                          [deleted(key) | {6: 1} for key in halves[0]], newer, [restart()]],
            b"merged": [[put("a")], [put("b")], [put("c", catching_up=False)], [put("d")]],
        }[prefix.split(b"/")[-2]]


class LaggingNode(Node):
    """Sends a watch one update, whose last key is "atomic" or "plain", as the request is.

    For the prefixes "overwritten/" and "growing/", it exceeds 4 MiB and comes in several responses.
    """

    def service(self, details: Any) -> Any:
        if details.method.endswith("/Watch"):
            return grpc.unary_stream_rpc_method_handler(self._watch)
        return super().service(details)

    def _watch(self, data: bytes, context: Any) -> Iterator[bytes]:
        request = dict(fields(data))
        prefix, is_atomic = request[1], request.get(9, 0)
        end: Message = {3: "token", 4: True, 6: IDENTITY, 8: is_atomic}

        def put(key: str, version: int, mebibytes: int = 0, renewal: bool = False) -> Message:
            return {1: 1, 2: prefix + key.encode(), 3: bytes(mebibytes << 20), 4: version,
                    10: renewal}

        if 3 not in request:
            restart, deleted = {1: 4, 2: prefix + b"x", 7: True}, {1: 2, 2: prefix + b"b", 4: 5}
            scripts = {
                b"overwritten": [[put("a", 1, 2), put("c", 2)],
                                 [put("b", 3, 2), restart, put("a", 4, renewal=True), deleted,
                                  put("x", 6)],
                                 [put("c", 7, renewal=True)]],
                b"growing": [[put("a", 1, 2)], [put("b", 2, 2)], [put("c", 3), put("c", 4)]]}
            for events in scripts.get(prefix.split(b"/")[-2], []):
                yield encode({1: events, 2: True})
            end[1] = put("atomic" if is_atomic else "plain", 9)
        yield encode(end)
        await_end(context)


class UnstampedNode(Node):
    """Never answers a scan that wants a stamp. Each prefix has one key, until that is deleted."""

    def __init__(self, kind: str, address: str) -> None:
        super().__init__(kind, address)
        self._deleted: set[bytes] = set()

    def _ignores(self, method: str, request: Message, context: Any) -> bool:
        return method == "Scan" and 13 in request

    def _answer(self, method: str, data: bytes) -> Message | None:
        key = dict(fields(data)).get(1, b"")
        if method == "Scan" and key not in self._deleted:
            return {1: {1: key, 3: 1}, 2: 1}
        if method in ("Batch", "Delete"):
            self._deleted.update(each.key for each in deletions_of(method, data))
            return WRITTEN[method]
        return super()._answer(method, data)


class OldNode(Node):
    """Is at feature level 9. It answers only the calls of a handshake, and refuses all others."""

    release = {5: "0.12.0", 6: 9}

    def _answer(self, method: str, data: bytes) -> Message | None:
        return super()._answer(method, data) if method in ("Ping", "GetRing") else None


class StallingNode(Node):
    """Answers no large put before a get of "go on". Every get returns the keys of such puts."""

    def __init__(self, kind: str, address: str) -> None:
        super().__init__(kind, address)
        self._stalled = [b"keys:"]
        self._goes_on = threading.Event()

    def _ignores(self, method: str, request: Message, context: Any) -> bool:
        if method == "Get" and request[1].endswith(b"go on"):
            self._goes_on.set()
        if method != "Put" or len(request[2]) < 10_000 or self._goes_on.is_set():
            return False
        self._stalled.append(request[1])
        return True

    def _answer(self, method: str, data: bytes) -> Message | None:
        answer = super()._answer(method, data)
        return answer | {2: b" ".join(self._stalled)} if answer and method == "Get" else answer


class ReservingNode(Node):
    """Logs the reads and commits of each folder of keys. A get in a folder returns its log.

    The first commit of a folder has a conflict. Reservations are contended in a folder "busy", take
    0.8 s in "slow", and are refused in "denied". A commit with the key "x" fails on that key, and
    one with "y" is refused.
    """

    def __init__(self, kind: str, address: str) -> None:
        super().__init__(kind, address)
        self._logs: dict[bytes, list[bytes]] = {}
        self._first_commits: dict[bytes, bytes] = {}

    def _answer(self, method: str, data: bytes) -> Message | None:
        if method not in ("Get", "Read", "Transact"):
            return super()._answer(method, data)
        request = dict(fields(data))
        keys = sorted(dict(fields(each))[1] if method == "Transact" else each
                      for number, each in fields(data) if number == 1)
        folder = keys[0].rpartition(b"/")[0]
        log = self._logs.setdefault(folder, [])
        if method == "Get":
            return {1: True, 2: b",".join(log), 3: 1, 15: SERVED}
        verb = b"commit" if method == "Transact" else b"reserve" if request.get(3) else b"read"
        log.append(b" ".join([verb, *(key[-1:] for key in keys), request.get(4, b"")]).strip())
        if method == "Transact":
            if keys[-1].endswith(b"/x"):
                return {3: 2, 4: keys[-1], 15: SERVED}
            if keys[-1].endswith(b"/y"):
                return None
            is_first = self._first_commits.setdefault(folder, request[3]) == request[3]
            return {15: SERVED} | ({3: 2, 4: keys[0]} if is_first else {2: True})
        values: Message = {1: [{1: True, 2: "5", 3: 1, 15: SERVED}] * len(keys)}
        if verb == b"read":
            return values
        if folder.endswith(b"denied"):
            return None
        if folder.endswith(b"slow"):
            time.sleep(0.8)
        return values | {2: "token", 3: folder.endswith(b"busy")}


class ScanningNode(CurrentNode):
    """Logs the requests of each folder. A get returns that log.

    A folder whose name ends with the number N has N keys, and each page has one of them. A value
    has 1 MiB, and S more bytes in the folder's snapshot number S. An atomic read comes in pieces of
    one key. In a folder "flaky", the first snapshot or read is lost at its second key. In a folder
    "doomed", every snapshot is lost at the last key. In a folder "dense", the atomic page has 1001
    empty entries instead.

    A client repeats a request if this process is slow for a moment. A request for the kind of state
    that its folder has already therefore gets that state, unless it is lost or released.
    """

    def __init__(self, kind: str, address: str) -> None:
        super().__init__(kind, address)
        self._logs: dict[str, list[str]] = {}
        self._states: dict[str, list[str]] = {}  # For each folder, the verbs that began its states.
        self._ended: set[tuple[str, int]] = set()  # The states that are lost or released.
        self._mutex = threading.Lock()

    def _answer(self, method: str, data: bytes) -> Message | None:
        request = dict(fields(data))
        if method == "Get":
            log = self._logs.get(request[1].decode().removesuffix("log"), [])
            return {1: True, 2: ",".join(log), 3: 1, 15: SERVED}
        if method == "Scan":
            return self._page(request)
        if method == "Snapshot":
            return self._snapshot(request)
        if method == "Read":
            keys = [key.decode() for number, key in fields(data) if number == 1]
            return self._piece(keys, request.get(7))
        return super()._answer(method, data)

    def _begin_state(self, folder: str, verb: str) -> int:
        with self._mutex:
            states = self._states.setdefault(folder, [])
            if states[-1:] != [verb] or (folder, len(states)) in self._ended:
                states.append(verb)
                self._logs.setdefault(folder, []).append(f"{verb} {len(states)}")
            return len(states)

    def _snapshot(self, request: Message) -> Message:
        for field, verb in (2, "release"), (4, "renew"):
            if field in request:
                number, _, folder = request[field].decode().partition(" ")
                self._logs[folder].append(f"{verb} {number}")
                if verb == "release":
                    self._ended.add((folder, int(number)))
                return {1: b""}
        folder = dict(fields(request[1]))[1].decode()
        number = self._begin_state(folder, "take replicated" if request.get(3) else "take")
        return {1: f"{number} {folder}"}

    def _page(self, request: Message) -> Message | None:
        folder, position = request[1].decode(), int(request.get(4, 0))
        state, is_atomic = int(request.get(12, b"0").split()[0]), request.get(14, 0)
        word = f"page {state}" if state else "atomic" if is_atomic else "plain"
        self._logs.setdefault(folder, []).append(word)
        is_last = position + 1 == int(re.findall(r"\d+", folder)[-1])
        if "flaky" in folder and state == position == 1 or "doomed" in folder and state and is_last:
            self._ended.add((folder, state))
            return None
        entry = {1: f"{folder}{position:02}", 2: bytes((1 << 20) + state), 3: 1}
        entries = [entry]
        if is_atomic and "dense" in folder:
            entries = [{1: f"{folder}{number:04}", 3: 1} for number in range(1001)]
        return {1: entries, 2: len(entries), 3: "" if is_last else str(position + 1), 6: state > 0,
                7: is_atomic}

    def _piece(self, keys: list[str], token: bytes | None) -> Message | None:
        folder, name = keys[0][:-1], keys[0][-1]
        if "flaky" in folder and token == f"1 {folder}".encode():
            self._ended.add((folder, 1))
            return None
        number = int(token.split()[0]) if token else self._begin_state(folder, "read")
        value = {1: True, 2: f"{name} of read {number}", 3: 1, 15: SERVED}
        return {1: value, 4: f"{number} {folder}" if keys[1:] else ""}


class DegradedNode(Node):
    """Is n1 of five nodes, of which n4 and n5 are down, and permits no scan.

    Its own replicas are well. The last partition is elsewhere, and has a minority of its replicas,
    or a majority whose new owner n1 does not know.
    """

    def __init__(self, kind: str, address: str) -> None:
        super().__init__(kind, address)
        self._last = {"minority": bytes([2, 3, 4]), "majority": bytes([3, 1, 2])}[kind]

    def _answer(self, method: str, data: bytes) -> Message | None:
        answer = super()._answer(method, data)
        if answer and method == "GetRing":
            up, down = 1, 3
            answer[5] = [answer[5] | {1: f"n{number}", 5: state}
                         for number, state in enumerate([up, up, up, down, down], 1)]
            answer[6][-1] = {1: self._last, 2: self._last[0], 3: 1}
        instead: dict[str, Message | None] = {"Scan": None, "GetStatus": {}}
        return instead.get(method, answer)


class NodeOfTwo(Node):
    """n2 has taken over from n1, which the rings of both still name as the owner of all keys.

    n1 serves stale gets. It refuses other gets and puts with NO_MAJORITY, at once if `refusing` and
    after 0.1 s if `holding`. If `stuck`, it answers no get or put. A Ping takes 60 ms at both.
    """

    def __init__(self, kind: str, name: str, addresses: list[str]) -> None:
        super().__init__(kind, "")
        self._kind = kind
        self._name = name
        self._members = [{1: f"n{number}", 2: IDENTITY, 3: address, 5: 1}
                         for number, address in enumerate(addresses, 1)]

    def _ignores(self, method: str, request: Message, context: Any) -> bool:
        return self._kind == "stuck" and self._name == "n1" and method in ("Get", "Put")

    def _answer(self, method: str, data: bytes) -> Message | None:
        is_stale = method == "Get" and dict(fields(data)).get(3) == 2
        if self._name == "n1" and method in ("Get", "Put") and not is_stale:
            time.sleep(0.1 if self._kind == "holding" else 0)
            return None
        time.sleep(0.06 if method == "Ping" else 0)
        own: dict[str, Message] = {"Ping": {2: self._name}, "GetRing": {5: self._members}}
        answer = super()._answer(method, data)
        return answer and answer | own.get(method, {15: {2: self._name}})


def make_nodes(kind: str, addresses: list[str]) -> list[Node]:
    if len(addresses) == 2:
        return [NodeOfTwo(kind, name, addresses) for name in ("n1", "n2")]
    kinds = {"shedding": SheddingNode, "stalling": StallingNode, "reserving": ReservingNode,
             "minority": DegradedNode, "majority": DegradedNode, "breaking": SheddingNode,
             "old": OldNode, "forgetful": ForgetfulNode, "scanning": ScanningNode,
             "lagging": LaggingNode, "unstamped": UnstampedNode}
    return [kinds.get(kind, Node)(kind, addresses[0])]


def serve(nodes_at: Callable[[list[str]], list[Node]], count: int = 1) -> None:
    """Serves the nodes that `nodes_at` makes for so many addresses, until the input ends."""
    servers = [grpc.server(ThreadPoolExecutor(256)) for _ in range(count)]
    addresses = [f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}" for server in servers]
    for server, node in zip(servers, nodes_at(addresses)):
        server.add_generic_rpc_handlers([node])
        server.start()
    print(*addresses, flush=True)
    sys.stdin.read()
    for server in servers:
        server.stop(None)


def main() -> None:
    kind = sys.argv[1]
    serve(lambda addresses: make_nodes(kind, addresses),
          count=2 if kind in ("refusing", "holding", "stuck") else 1)


if __name__ == "__main__":
    main()
