"""One request on its way through its attempts. Does no I/O."""

import time
from typing import Any

from ..errors import Error
from ..results import Attempt
from ..v1 import kv_pb2 as pb
from .request_ids import RequestId
from .retry import Retry
from .runtime import now

OF_ONE_KEY = frozenset({"get", "put", "delete", "increment", "write"})
OF_ONE_LOG = frozenset({"read_events", "trim_events"})

_PAGE_FACTOR = 5
_PAGE_KEYS = 1000  # A read of more keys takes as long as a page.
_RESERVATION_FACTOR = 10
_AS_SLOW_AS_A_PAGE = OF_ONE_LOG | {"scan", "snapshot"}
_NEVER_SHARED = OF_ONE_LOG | {"snapshot", "get_ring"}


class Operation:
    """`kind` names the field of the request in a `Pipeline` operation."""

    __slots__ = (
        "alone",
        "attempts",
        "deadline",
        "is_repeated",
        "kind",
        "request",
        "retry",
        "shared",
        "timeout",
        "write",
        "write_bytes",
    )

    def __init__(self, kind: str, request: Any, timeout: float, alone: bool = False) -> None:
        self.kind = kind
        self.request = request
        self.timeout = timeout
        self.deadline = now() + timeout
        self.alone = alone or kind in _NEVER_SHARED or (kind == "scan" and request.max_bytes > 0)
        """It never takes the shared pipeline, where a page above 1 MiB would hold up others."""
        self.shared = False
        """It always takes the shared pipeline, because further operations follow it."""
        self.attempts = 0
        self.write: RequestId | None = None
        self.write_bytes = 0
        self.is_repeated = False
        self.retry: Retry | None = None

    def failed(self) -> Retry:
        if self.retry is None:
            self.retry = Retry(self.timeout, self.write, sent_before=self.is_repeated)
        return self.retry

    def count_attempt(self, address: str, began: float, error: Error | None) -> Attempt:
        self.attempts += 1
        name = self.request.write.WhichOneof("action") if self.kind == "write" else self.kind
        took = now() - began
        return Attempt(name, address, self.attempts, time.time() - took, took, error)

    def slowness(self) -> int:
        """The factor on the silence that ends an attempt."""
        kind, request = self.kind, self.request
        if kind == "read":
            if request.reserve:
                return _RESERVATION_FACTOR
            is_slow = request.snapshot or len(request.keys) > _PAGE_KEYS
        elif kind == "transact":
            is_slow = request.items[-1].HasField("range")  # Range checks follow all other items.
        else:
            is_slow = kind in _AS_SLOW_AS_A_PAGE
        return _PAGE_FACTOR if is_slow else 1

    def writes(self) -> bool:
        """A trim is repeated like a read and has no request id, but its outcome can be unknown."""
        return self.write is not None or self.kind == "trim_events"

    def needs_majority(self) -> bool:
        if self.kind in ("get", "scan"):
            return bool(self.request.consistency != pb.CONSISTENCY_STALE)
        return self.kind != "get_ring"

    def needs_base(self) -> bool:
        if self.write is None or self.write.base or self.is_repeated:
            return False
        return not (self.retry and self.retry.is_unanswered)
