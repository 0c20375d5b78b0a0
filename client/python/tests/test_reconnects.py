"""gRPC must not replace a lost connection, because the new one may lead to another cluster."""

import asyncio
import contextlib
import select
import socket
import threading
from collections.abc import Iterator
from unittest.mock import Mock

import grpc
import pytest
from conftest import PATIENCE, eventually

from kvd._core.cluster_guard import ping
from kvd._core.runtime import CallError
from kvd._tasks import Link, Tasks


def relay(client: socket.socket, endpoint: str) -> None:
    host, port = endpoint.split(":")
    with contextlib.suppress(OSError), client, socket.create_connection((host, int(port))) as node:
        while ready := select.select([client, node], [], [], PATIENCE)[0]:
            if not (data := ready[0].recv(1 << 16)):
                return
            (node if ready[0] is client else client).sendall(data)


@contextlib.contextmanager
def tunnel_to(endpoint: str) -> Iterator[tuple[str, list[socket.socket]]]:
    """Yields its address, and the connections that it has accepted."""
    accepted: list[socket.socket] = []

    def serve() -> None:
        with contextlib.suppress(OSError):
            while True:
                accepted.append(listener.accept()[0])
                threading.Thread(target=relay, args=(accepted[-1], endpoint), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}", accepted
        listener.shutdown(socket.SHUT_RDWR)


async def use(link: Link, kind: str) -> None:
    if kind == "call":
        await ping(link, PATIENCE)
    elif kind == "stream":
        await link.stream("/kvd.v1.KV/Watch", b"").read(PATIENCE)
    else:
        end = asyncio.get_running_loop().create_future()
        link.carry(Mock(on_end=end.set_exception))
        await asyncio.wait_for(end, PATIENCE)


@pytest.mark.parametrize("kind", ["call", "stream", "pipeline"])
def test_a_connection_that_ends_while_the_loop_is_busy_is_not_replaced(
    endpoint: str, kind: str
) -> None:
    async def main() -> None:
        def hang_up() -> None:
            accepted[0].shutdown(socket.SHUT_RDWR)
            eventually(lambda: link._channel.get_state() != grpc.ChannelConnectivity.READY)

        link = Tasks().link(address, None)
        await ping(link, PATIENCE)
        asyncio.get_running_loop().call_soon(hang_up)
        with pytest.raises(CallError):
            await use(link, kind)

    with tunnel_to(endpoint) as (address, accepted):
        asyncio.run(main())
        assert len(accepted) == 1
