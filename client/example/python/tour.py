"""A tour of kvd from Python: values that are bytes, a condition, a count that stays exact whatever
breaks, a refusal, and a pipeline.

    ../run 127.0.0.1:7400,127.0.0.1:7410

generates the modules imported below from the proto files, and runs this.
"""

import secrets
import sys
import time
from typing import Any, Callable

import grpc
from google.rpc import error_details_pb2, status_pb2
from kvd.v1 import cluster_pb2, cluster_pb2_grpc, kv_pb2 as kv, kv_pb2_grpc

# Refusals that pass. Nothing was applied, so that anything may be sent again.
PASSING = {"NO_MAJORITY", "NODE_DRAINING", "NODE_JOINING", "NOT_OWNER", "OVERLOADED"}
LOST = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED)

# Of every channel; proto/README.md says why.
OPTIONS = [
    ("grpc.lb_policy_name", "round_robin"),
    ("grpc.enable_http_proxy", 0),
    ("grpc.max_receive_message_length", 5 << 20),
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1_000),
]


class OutcomeUnknown(Exception):
    """The write may or may not have been applied."""


def refusal_of(error: grpc.RpcError) -> error_details_pb2.ErrorInfo | None:
    """What a node says about a call that failed; None if no node said anything."""
    details = dict(error.trailing_metadata() or ()).get("grpc-status-details-bin", b"")
    for detail in status_pb2.Status.FromString(details).details:
        info = error_details_pb2.ErrorInfo()
        if detail.Unpack(info):
            return info
    return None


class Client:
    """Calls any of the endpoints, and another one if that fails. For one thread."""

    def __init__(self, endpoints: str) -> None:
        self.channel = grpc.insecure_channel("ipv4:" + endpoints, OPTIONS)
        self.kv = kv_pb2_grpc.KVStub(self.channel)
        self.number = secrets.randbits(64)
        self.writes = 0
        self.ping = cluster_pb2_grpc.ClusterStub(self.channel).Ping
        self.base, self.base_until = 0, 0.0

    def once(self, write: Any) -> Any:
        """Names a write, so that it is applied at most once however often it is sent."""
        if time.monotonic() >= self.base_until:
            self.base = self.call(self.ping, cluster_pb2.PingRequest()).base
            self.base_until = time.monotonic() + 10
        self.writes += 1
        write.request_id.base = self.base
        write.request_id.client = self.number
        write.request_id.sequence = self.writes
        write.request_id.done_below = self.writes  # All before it are answered, or given up.
        return write

    def call(self, method: Callable[..., Any], request: Any, timeout: float = 10) -> Any:
        """Repeats it for `timeout` seconds, until a node has answered. Writes need once()."""
        deadline = time.monotonic() + timeout
        lost = False  # Whether an earlier sending may have been applied.
        while True:
            try:
                return method(request, timeout=2)
            except grpc.RpcError as error:
                info = refusal_of(error)
                reason = info.reason if info else None
                if info and reason == "BASE_TOO_OLD" and not lost:
                    request.request_id.base = int(info.metadata["base"])
                    continue
                unanswered = reason == "OUTCOME_UNKNOWN" or (not info and error.code() in LOST)
                lost |= unanswered
                if not (unanswered or reason in PASSING) or time.monotonic() > deadline:
                    if lost and hasattr(request, "request_id"):
                        raise OutcomeUnknown(error.details()) from error
                    raise
            time.sleep(0.05)

    def pipeline(self, operations: list[Any]) -> list[Any]:
        """Any number of operations on one stream; the answers in the same order."""
        for tag, operation in enumerate(operations):
            operation.tag = tag
        message = kv.PipelineRequest(operations=operations)  # Up to 1000 in each message.
        answers = [a for r in self.kv.Pipeline(iter([message]), timeout=10) for a in r.answers]
        return sorted(answers, key=lambda answer: answer.tag)  # They come as they are done.


def tour(client: Client) -> None:
    key, value = b"tour/greeting", b"hello\0world\xff"
    put = client.call(client.kv.Put, client.once(kv.PutRequest(key=key, value=value)))
    print(f"put       version {put.version}")

    got = client.call(client.kv.Get, kv.GetRequest(key=key))
    assert got.found and got.value == value  # An absent key is an answer: found is False.
    print(f"get       {len(got.value)} bytes, version {got.version}")

    # Version 0: only if the key is absent. A condition that does not hold is an answer, too.
    again = client.call(client.kv.Put,
                        client.once(kv.PutRequest(key=key, value=b"again", if_version=0)))
    assert not again.written
    print(f"put       not written, the key is at version {again.actual_version}")

    count = client.call(client.kv.Increment, client.once(kv.IncrementRequest(key=b"tour/count")))
    print(f"count     {count.value}")

    try:
        client.call(client.kv.Increment, client.once(kv.IncrementRequest(key=key)))
    except grpc.RpcError as error:
        info = refusal_of(error)
        if info is None:
            raise
        print(f"refused   {info.reason}, field {info.metadata['field']}")

    operation = kv.PipelineRequest.Operation
    keys = [b"tour/%d" % i for i in range(100)]
    puts = client.pipeline([operation(put=kv.PutRequest(key=k, value=k)) for k in keys])
    gets = client.pipeline([operation(get=kv.GetRequest(key=k)) for k in keys])
    written = sum(answer.WhichOneof("result") == "put" for answer in puts)  # Else: "refusal".
    read = sum(answer.get.value == k for k, answer in zip(keys, gets))
    print(f"pipeline  {written} written, {read} read")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: tour.py HOST:PORT[,HOST:PORT..], for example 127.0.0.1:7400")
    try:
        tour(Client(sys.argv[1]))
    except OutcomeUnknown as unknown:
        sys.exit(f"tour.py: outcome unknown: {unknown}")
    except grpc.RpcError as failed:
        sys.exit(f"tour.py: {failed.details()}")
