"""Clients that keep a cluster busy through many turns."""

import itertools
import json
import random
import re
import selectors
import sys
import time
from collections import Counter
from functools import partial
from typing import Callable, Iterator, Protocol

from harness import PATIENCE, Client
from nodes import BENCH, NAMES, RECORDS, VALUE_BYTES, Nodes


class Load(Protocol):
    """Has connected when it is made. It is used only during turns of its cluster."""

    def run(self, real_seconds: float) -> None:
        """Keeps the load up for so long."""

    def answers(self, node: str) -> float:
        """How many the node has given when this returns."""

    def finish(self) -> float:
        """Exits if an operation has failed. Returns the operations per answer."""


class GrpcLoad:
    """Processes of `kvctl bench`, on slow cores like the nodes."""

    def __init__(self, operation: str, processes: int, options: str, nodes: Nodes) -> None:
        self._nodes = nodes
        self._has_pages = operation == "scan"
        self._metric = f'kvd_rpc_requests_total{{op="{operation}",reason="OK"'
        self._before = self._all_answers()
        self._clients = [
            nodes.start_kvctl(node, f"{BENCH} {options} --no-load --duration 1h --seed {seed}")
            for seed, node in zip(range(1, processes + 1), itertools.cycle(NAMES))]
        nodes.wait_until("the load has begun", lambda: self._all_answers() > self._before + RECORDS)

    def run(self, real_seconds: float) -> None:
        time.sleep(real_seconds)

    def answers(self, node: str) -> float:
        return self._nodes.counted(node, self._metric)

    def finish(self) -> float:
        for client in self._clients:
            client.terminate()
        operations = sum(self._answered(client.communicate(timeout=PATIENCE)[0])
                         for client in self._clients)
        # Nodes count pages, and a scan can take several.
        return operations / (self._all_answers() - self._before) if self._has_pages else 1

    def _all_answers(self) -> float:
        return sum(map(self.answers, NAMES))

    def _answered(self, report: str) -> int:
        kinds = json.loads(report or "{}").get("operations", {}).values()
        if not kinds or any(kind["errors"] or kind["unknown"] or kind["absent"] for kind in kinds):
            sys.exit(f"{self._nodes.machines.name}: a client has failed: {report}")
        return sum(kind["answered"] for kind in kinds)


class RedisLoad:
    """Connections of this process, which is not slowed. Each repeats the round trips of one
    operation. A round trip has a command on each line, and each # stands for a random key."""

    def __init__(self, connections: int, at: tuple[str, ...], trips: list[str],
                 nodes: Nodes) -> None:
        self._name = nodes.machines.name
        self._trips = trips
        self._answers: Counter[str] = Counter()
        self._is_finishing = False
        self._selector = selectors.DefaultSelector()
        for node in itertools.islice(itertools.cycle(at), connections):
            next(self._connect(node, Client(nodes.resp(node))))
        self.run(0.3)

    def run(self, real_seconds: float) -> None:
        end = time.monotonic() + real_seconds
        while self._selector.get_map() and time.monotonic() < end:
            for ready, _ in self._selector.select(end - time.monotonic()):
                next(ready.data, None)

    def answers(self, node: str) -> float:
        return self._answers[node]

    def finish(self) -> float:
        self._is_finishing = True
        self.run(PATIENCE)
        if self._selector.get_map():
            sys.exit(f"{self._name}: Redis commands have no reply after {PATIENCE} s")
        self._selector.close()
        return 1

    def _connect(self, node: str, client: Client) -> Iterator[None]:
        caller = self._repeat(node, client)
        self._selector.register(client.socket, selectors.EVENT_READ, caller)
        return caller

    def _repeat(self, node: str, client: Client) -> Iterator[None]:
        """Yields whenever it waits for the socket."""
        while not self._is_finishing:
            for trip in self._trips:
                yield from self._round_trip(client, trip)
            self._answers[node] += 1
        self._selector.unregister(client.socket)
        client.close()

    def _round_trip(self, client: Client, trip: str) -> Iterator[None]:
        request = re.sub("#", lambda _: f"bench/{random.randrange(RECORDS):018}", trip)
        client.socket.sendall(request.encode())
        replies = b""
        while len(REPLY.findall(replies)) < trip.count("\n"):
            yield
            more = client.socket.recv(1 << 16)
            replies += more
            if not more or REPLY.sub(b"", replies).startswith((b"-", b"$-")):
                sys.exit(f"{self._name}: {request[:30]!r} has failed: {replies!r}")


VALUE = "v" * VALUE_BYTES
REPLY = re.compile(rb"\+OK\r\n|:\d+\r\n|\$\d+\r\n.{%d}\r\n" % VALUE_BYTES, re.DOTALL)
QUEUE = [f"LPUSH q {VALUE}\r\n", "RPOP q\r\n"]

# Reads come first, so that what they find does not depend on the speed of the writes.
USUAL_LOADS: dict[str, Callable[[Nodes], Load]] = {
    "get": partial(GrpcLoad, "get", 24, "--mix read=100 --threads 16"),
    "pipelined-get": partial(GrpcLoad, "get", 9, "--mix read=100 --threads 500 --pipeline"),
    "redis-get": partial(RedisLoad, 384, NAMES, ["GET #\r\n"]),
    "scan": partial(GrpcLoad, "scan", 12, "--mix scan=100 --threads 8"),
    "put": partial(GrpcLoad, "put", 24, "--mix update=100 --threads 16"),
    "pipelined-put": partial(GrpcLoad, "put", 9, "--mix update=100 --threads 500 --pipeline"),
    "redis-set": partial(RedisLoad, 384, NAMES, [f"SET # {VALUE}\r\n"]),
}
LOADS: dict[str, Callable[[Nodes], Load]] = {
    **USUAL_LOADS,
    "redis-pipeline": partial(RedisLoad, 48, NAMES, [f"SET #-# {VALUE}\r\n" * 16]),
    "queue-at-one": partial(RedisLoad, 48, NAMES[:1], QUEUE),
    "queue-at-three": partial(RedisLoad, 48, NAMES, QUEUE),
}
