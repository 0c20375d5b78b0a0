"""A client asks for the members while it needs them, and no longer."""

import gc

import pytest
from conftest import eventually

import kvd
from kvd._core import discovery
from kvd._core.members import Members
from kvd._core.nodes import Connection
from kvd.v1.cluster_pb2 import GetRingResponse, RingNode


def test_asking_ends_with_the_last_lock_and_with_a_dropped_watch(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(discovery, "_ASK_EVERY", 0.05)
    of_calls, of_watches = client._caller.discovery, client._caller.watch_discovery
    with client.lock(key):
        watch = client.watch(key)
        next(iter(watch))
        eventually(lambda: of_calls._is_running and of_watches._is_running)
    del watch
    gc.collect()
    eventually(lambda: not of_calls._is_running and not of_watches._is_running)


def test_a_watch_goes_on_asking_between_its_calls_until_it_is_closed(
    client: kvd.Client, key: str
) -> None:
    """A node that leaves ends the call first, and can name its successors for a while longer."""
    users = client._caller.watch_discovery._users
    client.put(key, "v")
    with client.watch(key) as watch:
        next(iter(watch))
        watch._session.hang_up()
        assert users
    assert not users


def test_an_older_ring_of_the_same_cluster_is_ignored(client: kvd.Client) -> None:
    members = Members(client._caller.settings)

    def port_after(cluster_id: bytes, epoch: int, port: int) -> int:
        node = RingNode(address=f"127.0.0.1:{port}")
        members.learn(GetRingResponse(cluster_id=cluster_id, epoch=epoch, nodes=[node]))
        (address,) = members.addresses()
        return int(address.rpartition(":")[2])

    assert port_after(b"own", epoch=9, port=1) == 1
    assert port_after(b"own", epoch=8, port=2) == 1
    assert port_after(b"recovered", epoch=1, port=3) == 3


def test_nodes_that_have_left_are_forgotten(client: kvd.Client) -> None:
    """A client kept a window, its failures and an idle channel for every address it had used."""
    nodes, endpoints = client._caller.nodes, client._caller.settings.endpoints
    used: list[Connection] = []
    for port in range(1, 61):  # A channel dials only at its first call.
        address = f"127.0.0.1:{port}"
        nodes._members.learn(GetRingResponse(nodes=[RingNode(address=address)]))
        connection = nodes.acquire([*endpoints, *(each.address for each in used)])
        assert connection
        nodes._failed_at[address] = nodes._silent_greetings[address] = 1
        if used:  # The first stays in use.
            nodes.release(connection)
        used.append(connection)
    assert [each for each in used if not each.link.is_closed] == [used[0], used[-1]]
    for kept in nodes._open, nodes._windows, nodes._failed_at, nodes._silent_greetings:
        assert set(kept) == {used[0].address, used[-1].address}
