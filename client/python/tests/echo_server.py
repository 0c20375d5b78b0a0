"""A server whose `Pipeline` echoes each message, unless it is "end", "hang" or a status's name.

It prints its port, and ends with its input. In the process of the tests it would keep gRPC running,
so that no later test could fork.
"""

import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import grpc


def echo(requests: Iterator[bytes], context: Any) -> Iterator[bytes]:
    for request in requests:
        if request == b"end":
            return
        if request.isupper():
            context.abort(grpc.StatusCode[request.decode()], "as asked")
        if request != b"hang":
            yield request


if __name__ == "__main__":
    handlers: dict[str, Any] = {"Pipeline": grpc.stream_stream_rpc_method_handler(echo)}
    service = grpc.method_handlers_generic_handler("kvd.v1.KV", handlers)
    server = grpc.server(ThreadPoolExecutor(8), [service])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    print(port, flush=True)
    sys.stdin.read()
    server.stop(None).wait()
