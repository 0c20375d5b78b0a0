"""A mock of a node at feature level 5, for what no real node of this release does.

  mock_node.py old         does not know transactions, atomic reads and watches, as release 0.4.0
  mock_node.py upgrading   knows them, and refuses them with NODE_TOO_OLD
  mock_node.py unmarked    refuses them as release 0.9.0 refuses an unknown action
  mock_node.py marked      refuses them with the metadata key unknown_to_node

It stores nothing. Every key has VERSION, and a condition on the version N finds N + 2. It prints
its address, and ends with its input. Messages are dicts by the field numbers of proto/kvd/v1.
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterator

import grpc

VERSION = 2**64 - 3
IN_PIPELINE = {3: "Get", 4: "Put", 8: "Write", 10: "Transact", 11: "Read"}
SERVED = {2: "n1"}

Message = dict[int, Any]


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
    stream = iter(data)

    def rest_of(byte: int) -> int:
        return byte if byte < 128 else byte & 127 | rest_of(next(stream)) << 7

    for first in stream:
        tag, value = rest_of(first), rest_of(next(stream))
        yield tag >> 3, bytes(next(stream) for _ in range(value)) if tag & 7 == 2 else value


def status(code: int, reason: str, message: str, **metadata: str) -> Message:
    entries = [{1: key, 2: value} for key, value in metadata.items()]
    info = {1: "type.googleapis.com/google.rpc.ErrorInfo", 2: {1: reason, 2: "kvd", 3: entries}}
    return {1: code, 2: message, 3: info}


REFUSALS = {
    "old": status(3, "BAD_REQUEST", "the operation has no request that this node knows"),
    "upgrading": status(9, "NODE_TOO_OLD", "refused until every node has it; finish the upgrade"),
    "unmarked": status(3, "BAD_REQUEST", "the write has no action that this node knows"),
    "marked": status(3, "BAD_REQUEST", "in any words", unknown_to_node="true")}
CODES = {code.value[0]: code for code in grpc.StatusCode}


class Node(grpc.GenericRpcHandler):
    def __init__(self, kind: str, address: str) -> None:
        self._is_old = kind == "old"
        self._refusal = REFUSALS[kind]
        self._address = address

    def service(self, details: Any) -> Any:
        method = details.method.rpartition("/")[2]
        if method == "Pipeline":
            return grpc.stream_stream_rpc_method_handler(self._pipeline)
        if self._is_old and self._answer(method, b"") is None:
            return None  # gRPC answers UNIMPLEMENTED.
        return grpc.unary_unary_rpc_method_handler(
            lambda request, context: self._call(method, request, context))

    def _answer(self, method: str, data: bytes) -> Message | None:
        request = dict(fields(data))
        if method in ("Put", "Write"):
            wanted = request.get(4) if method == "Put" else dict(fields(request.get(2, b""))).get(6)
            return {15: SERVED} | ({3: wanted + 2} if wanted else {1: VERSION, 2: True})
        identity = b"0123456789abcdef"
        answers: dict[str, Message] = {
            "Get": {1: True, 2: "v", 3: VERSION, 15: SERVED},
            "Ping": {1: "demo", 2: "n1", 3: identity, 4: identity, 5: "0.4.0", 6: 5, 7: 1},
            "GetRing": {1: "demo", 2: identity, 3: 1, 4: 1, 6: [{1: b"\0", 3: 1}] * 16, 8: 1,
                        5: {1: "n1", 2: identity, 3: self._address, 5: 1}}}
        return answers.get(method)

    def _call(self, method: str, request: bytes, context: Any) -> bytes:
        answer = self._answer(method, request)
        if answer is None:
            context.set_trailing_metadata([("grpc-status-details-bin", encode(self._refusal))])
            context.abort(CODES[self._refusal[1]], self._refusal[2])
        return encode(answer or {})

    def _pipeline(self, requests: Iterator[bytes], context: Any) -> Iterator[bytes]:
        context.send_initial_metadata([])
        for request in requests:
            for _, data in fields(request):
                operation = dict(fields(data))
                kind = max(operation)
                answer = self._answer(IN_PIPELINE.get(kind, ""), operation[kind])
                result = {kind: answer} if answer else {2: self._refusal}
                yield encode({1: {1: operation.get(1, 0)} | result})


def main() -> None:
    server = grpc.server(ThreadPoolExecutor(64))
    address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
    server.add_generic_rpc_handlers([Node(sys.argv[1], address)])
    server.start()
    print(address, flush=True)
    sys.stdin.read()
    server.stop(None)


if __name__ == "__main__":
    main()
