"""Decides which connections a client may use. Thread-safe.

tests/clients/rules.md has the rules, under "Keeping to one cluster" and "Refusing an old node".
"""

import contextlib
import math
import uuid

from google.protobuf.message import DecodeError

from ..errors import Error, RefusedError
from ..v1.cluster_pb2 import PingResponse
from .runtime import CallError, Link, Runtime, now
from .settings import Settings
from .status import is_outage

_SURVEY_TIMEOUT = 1.5
_LOWEST_LEVEL = 10


async def ping(link: Link, seconds: float) -> PingResponse:
    return PingResponse.FromString(await link.call("/kvd.v1.Cluster/Ping", b"", seconds))


class ClusterGuard:
    def __init__(self, settings: Settings, runtime: Runtime) -> None:
        self._settings = settings
        self._runtime = runtime
        self._endpoints = frozenset(settings.endpoints)
        self._follows_any = len(self._endpoints) == 1 and not settings.cluster_id
        self._id, self._name = settings.cluster_id, ""
        self._have_led_to_it: set[str] = set()
        self._lead_elsewhere: set[str] = set()
        self._next_survey_at = -math.inf

    def is_current(self, cluster_id: bytes) -> bool:
        """Whether a connection that was admitted with this id may still be used."""
        return cluster_id == self._id or not cluster_id

    def is_worth_waiting(self, error: Error) -> bool:
        """Another cluster counts as an outage, unless no endpoint leads to the pinned one."""
        if error.reason != "WRONG_CLUSTER":
            return is_outage(error)
        return not self._settings.cluster_id or self._lead_elsewhere != self._endpoints

    def why_not(
        self, address: str, node: PingResponse, *, may_follow: bool
    ) -> RefusedError | str | None:
        """Returns None to admit the node. A text says why it counts as unreachable."""
        found = node.cluster_id
        if address not in self._endpoints:  # Behind a tunnel, learned addresses lead elsewhere.
            is_ours = found and found == self._id
            return _check_level(address, node) if is_ours else "is a node of another cluster"
        if not found:
            too_old = _check_level(address, node)
            return too_old or (None if self._follows_any else _not_founded(address))
        with self._runtime.mutex:
            if not self._id or self._follows_any:
                self._move_to(node)
            if found == self._id:
                self._have_led_to_it.add(address)
                self._lead_elsewhere.discard(address)
                return _check_level(address, node)
            may_be_successor = node.cluster == self._name or address in self._have_led_to_it
            if self._settings.cluster_id or not may_be_successor:
                self._lead_elsewhere.add(address)
                return _wrong_cluster(address, node, self._id)
            if may_follow and now() >= self._next_survey_at:
                self._begin_survey(address, node)
        return "has a new cluster id, and another endpoint may still lead to the old one"

    def _move_to(self, node: PingResponse) -> None:
        self._id, self._name = node.cluster_id, node.cluster
        self._have_led_to_it.clear()
        self._next_survey_at = -math.inf

    def _begin_survey(self, address: str, successor: PingResponse) -> None:
        """Follows to `successor` in the background, unless another endpoint has the old id."""
        self._next_survey_at = now() + _SURVEY_TIMEOUT
        old_id, remaining = self._id, set(self._endpoints - {address})

        async def ask(endpoint: str) -> None:
            if await self._may_lead_to(endpoint, old_id):
                return
            with self._runtime.mutex:
                remaining.remove(endpoint)
                if not remaining and self._id == old_id:
                    self._move_to(successor)

        for endpoint in list(remaining):
            self._runtime.spawn(ask(endpoint))

    async def _may_lead_to(self, endpoint: str, cluster_id: bytes) -> bool:
        with self._runtime.mutex:
            link = self._runtime.link(endpoint, self._settings.credentials())
        with contextlib.closing(link):
            try:
                return (await ping(link, _SURVEY_TIMEOUT)).cluster_id == cluster_id
            except CallError, DecodeError:
                return link.is_closed  # A fork has closed it, which says nothing about the node.


def _check_level(address: str, node: PingResponse) -> RefusedError | None:
    """Refuses a node that may silently ignore options that it does not know."""
    if node.feature_level >= _LOWEST_LEVEL:
        return None
    return RefusedError(
        f"{address} runs kvd {node.version} at feature level {node.feature_level}, but this client "
        f"needs level {_LOWEST_LEVEL}; upgrade every node to 0.13.0 and finish an upgrade that is "
        "held open, or use a client of the node's release",
        reason="NODE_TOO_OLD",
    )


def _not_founded(address: str) -> RefusedError:
    return RefusedError(
        f"{address} is not in a cluster yet; kvctl status says what it waits for",
        reason="NODE_JOINING",
    )


def _wrong_cluster(address: str, node: PingResponse, own_id: bytes) -> RefusedError:
    expected, actual = _format_id(own_id), _format_id(node.cluster_id)
    return RefusedError(
        f"{address} leads to cluster {node.cluster!r} with the id {actual}, not to the cluster "
        f"with the id {expected}; check the endpoints, and any tunnel or balancer",
        reason="WRONG_CLUSTER",
        metadata={"expected": expected, "actual": actual},
    )


def _format_id(cluster_id: bytes) -> str:
    return str(uuid.UUID(bytes=cluster_id)) if len(cluster_id) == 16 else cluster_id.hex()
