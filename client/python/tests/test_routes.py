"""A call goes to the owner of its key, if that is one of the endpoints."""

import asyncio
import contextlib
import functools
import http.client
import math
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import PATIENCE, eventually

import kvd
from kvd import _fork
from kvd._core.routes import Routes
from kvd._threads import finish
from kvd.v1 import cluster_pb2
from kvd.v1 import kv_pb2 as pb

Nodes = list[dict[str, str]]
KEYS = [f"key{number}" for number in range(150)]  # Fewer gets would not be routed.


def fetch(node: dict[str, str], path: str) -> tuple[int, str]:
    with contextlib.closing(http.client.HTTPConnection(node["http_listen"])) as connection:
        with contextlib.suppress(ConnectionError):
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        return 0, ""


def forwards_of(work: Callable[[], object], nodes: Nodes) -> float:
    def total() -> float:
        lines = [line for node in nodes for line in fetch(node, "/metrics")[1].splitlines()]
        return sum(float(x.split()[1]) for x in lines if x.startswith("kvd_node_forwards_total"))

    before = total()
    work()
    return total() - before


@pytest.fixture
def endpoints(three_nodes: Nodes) -> list[str]:
    eventually(lambda: all(fetch(node, "/readyz")[0] == 200 for node in three_nodes))
    return [node["address"] for node in three_nodes]


def test_a_key_is_routed_by_the_partition_that_the_node_names(client: kvd.Client) -> None:
    ring = cluster_pb2.GetRingResponse(key_tags=True)
    for number in range(256):
        ring.nodes.add(name=str(number))
        ring.partitions.add(owner=number)
    for key in b"a", b"x{a}{b}", b"{}{b}", b"{a", b"}a{b}", b"k" * 999:
        answer = finish(client._caller.read("get", pb.GetRequest(key=key), None))
        assert Routes(ring).owner_of(key) == str(answer.served.partition)


def test_nodes_forward_nothing_even_after_wrong_guesses(
    three_nodes: Nodes, endpoints: list[str], dead: str
) -> None:
    def work() -> None:
        client.put_many(dict.fromkeys(KEYS, "value"))
        assert all(client.get(key) for key in KEYS)

    def guess_wrong() -> None:
        for partition in range(16):
            client._caller.nodes.routes.learn(pb.Served(partition=partition, owner="n1"))
        work()

    with kvd.Client([*endpoints, dead], timeout=PATIENCE) as client:
        eventually(lambda: forwards_of(work, three_nodes) == 0)
        eventually(lambda: forwards_of(guess_wrong, three_nodes) > 0)
        eventually(lambda: forwards_of(work, three_nodes) == 0)


def test_nodes_forward_nothing_for_asyncio(three_nodes: Nodes, endpoints: list[str]) -> None:
    client = kvd.aio.Client(endpoints, timeout=PATIENCE)
    get_each = functools.partial(client.get_many, KEYS, atomic=False)
    with asyncio.Runner() as loop:
        eventually(lambda: forwards_of(lambda: loop.run(get_each()), three_nodes) == 0)


def test_a_few_gets_go_to_one_node_which_is_their_owner_if_they_have_one_tag(
    three_nodes: Nodes, endpoints: list[str]
) -> None:
    def nodes_asked_for(keys: list[str]) -> set[str]:
        attempts.clear()
        client.get_many(keys, atomic=False)
        return {each.endpoint for each in attempts if each.number == 1}

    def get_tagged() -> None:
        for tag in KEYS[:30]:
            client.get_many([f"{{{tag}}}/{number}" for number in range(3)], atomic=False)

    attempts: list[kvd.Attempt] = []
    with kvd.Client(endpoints, timeout=PATIENCE, on_attempt=attempts.append) as client:
        eventually(lambda: nodes_asked_for(KEYS) == set(endpoints))
        assert len(nodes_asked_for(KEYS[:100])) == 1
        eventually(lambda: forwards_of(get_tagged, three_nodes) == 0)


def test_calls_join_a_crowded_stream_only_while_it_answers(
    three_nodes: Nodes, endpoints: list[str]
) -> None:
    def work() -> None:
        for key in KEYS:
            stream.heard_at = heard_at
            client.get(key)

    with kvd.Client(endpoints, timeout=PATIENCE) as client:
        get_each = functools.partial(client.get_many, KEYS, atomic=False)
        eventually(lambda: forwards_of(get_each, three_nodes) == 0)
        crowded, *_ = [client._caller.nodes.acquire(()) for _ in range(8)]
        assert crowded
        stream, heard_at = crowded.pipeline(), math.inf
        assert forwards_of(work, three_nodes) > 0
        heard_at = -math.inf
        eventually(lambda: forwards_of(work, three_nodes) == 0)


def test_a_call_on_an_open_connection_waits_for_no_lock(client: kvd.Client) -> None:
    client.get_many(KEYS, atomic=False)
    with ThreadPoolExecutor() as pool, _fork.gate:
        pool.submit(client.get_many, KEYS, atomic=False).result(PATIENCE)


def test_a_node_of_another_cluster_is_not_kept(endpoints: list[str], endpoint: str) -> None:
    with kvd.Client([endpoints[0], endpoint], timeout=PATIENCE) as client:
        client.get("key")
        nodes = client._caller.nodes
        finish(nodes._look(endpoint))
        assert endpoint not in nodes._open
