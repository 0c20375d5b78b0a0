"""Waits until every partition has an owner with a majority."""

from ..errors import Error, RefusedError
from ..v1 import cluster_pb2
from ..v1 import kv_pb2 as pb
from .arguments import format_seconds
from .caller import Caller
from .runtime import now
from .status import has_tls_failed

_PAUSE = 0.1
_ANSWERING = (cluster_pb2.NODE_STATE_UP, cluster_pb2.NODE_STATE_DRAINING)


async def wait_ready(caller: Caller, timeout: float) -> None:
    deadline, probe = now() + timeout, _scan
    while True:
        try:
            return await probe(caller, max(deadline - now(), _PAUSE))
        except Error as error:
            if probe is _scan and error.reason == "PERMISSION_DENIED":
                probe = _check_ring
                continue
            if not caller.guard.is_worth_waiting(error) or has_tls_failed(error):
                raise
            await caller.closed.wait(min(_PAUSE, deadline - now()))
            if now() >= deadline:
                error.add_note(f"the cluster was not ready within {format_seconds(timeout)}")
                raise


async def _scan(caller: Caller, timeout: float) -> None:
    """A page needs the majority of every partition, and the right to read all keys."""
    await caller.read("scan", pb.ScanRequest(limit=1, want=pb.ScanRequest.WANT_KEYS), timeout)


async def _check_ring(caller: Caller, timeout: float) -> None:
    """Any right will do for the ring, but it is only the view of one node."""
    ring = await caller.read("get_ring", cluster_pb2.GetRingRequest(), timeout)
    up = {position for position, node in enumerate(ring.nodes) if node.state in _ANSWERING}
    for number, partition in enumerate(ring.partitions):
        has_majority = 2 * len(up.intersection(partition.replicas)) > len(partition.replicas)
        if partition.leaderless or not has_majority:
            raise RefusedError(
                f"partition {number} has no owner with a majority; see kvctl status",
                reason="NO_MAJORITY",
                metadata={"partition": str(number)},
            )
