"""The conformance driver of kvd.aio.Client: a task for each request."""

import asyncio
import collections
import itertools
import json
import sys
from typing import Any

import wire
from wire import Json

import kvd

clients: dict[str, kvd.aio.Client] = {}
mirrors: dict[str, kvd.aio.Mirror] = {}
locks: dict[int, kvd.aio.Lock] = {}
watches: dict[int, kvd.aio.Watch] = {}
tasks: dict[int, asyncio.Task[None]] = {}
gates: dict[int, asyncio.Event] = collections.defaultdict(asyncio.Event)


class Request:
    """Each method is an `op`."""

    def __init__(self, request: Json) -> None:
        self._request = request
        self._id = request["id"]
        self._name = request.get("client", "")

    async def run(self) -> None:
        try:
            op, arguments = self._request["op"], wire.arguments(self._request)
            if op in wire.CALLS:
                method, convert = wire.CALLS[op]
                answer = convert(await getattr(self._client, method)(**arguments))
            else:
                answer = await getattr(self, op)(**arguments) or {}
        except asyncio.CancelledError:
            wire.send(self._request, error={"kind": "cancelled", "message": "cancelled"})
        except Exception as error:
            wire.send(self._request, error=wire.error(error))
        else:
            wire.send(self._request, ok=answer)

    @property
    def _client(self) -> kvd.aio.Client:
        return clients[self._name]

    async def open(self, **arguments: Any) -> None:
        clients[self._name] = kvd.aio.Client(**arguments)

    async def wrong_type(self, what: str) -> None:
        await self._client.put(**wire.wrong_put(what))

    async def increments(self, times: int, **arguments: Any) -> Json:
        calls = (self._client.increment(**arguments) for _ in range(times))
        return {"sums": [str(each.value) for each in await asyncio.gather(*calls)]}

    async def transfer(
        self, to: bytes, amount: int, gated: bool = False, timeout: Any = None, **source: bytes
    ) -> None:
        runs = itertools.count(1)

        async def move(transaction: kvd.aio.Transaction) -> None:
            left, right = [int(await transaction.get(key) or 0) for key in (source["from"], to)]
            wire.send(self._request, note={"run": next(runs)})
            if gated:
                await gates[self._id].wait()
            transaction.put(source["from"], str(left - amount))
            transaction.put(to, str(right + amount))

        await self._client.transact(move, timeout=timeout)

    async def scan(self, **arguments: Any) -> Json:
        return wire.entries([entry async for entry in self._client.scan(**arguments)])

    async def watch(self, timeout: Any = None, **arguments: Any) -> None:
        watch = watches[self._id] = self._client.watch(**arguments)
        async for update in watch.updates():
            wire.send(self._request, note=wire.update(update))

    async def mirror(self, prefix: bytes, timeout: Any = None) -> None:
        mirrors[self._name] = await self._client.mirror(prefix)

    async def mirrored(self) -> Json:
        return wire.entries(list(mirrors[self._name].entries()))

    async def lock(self, timeout: Any = None, **arguments: Any) -> Json:
        lock = self._client.lock(
            on_lost=lambda _: wire.send(self._request, note={"lost": True}), **arguments
        )
        if not await lock.acquire():
            return {"acquired": False}
        locks[self._id] = lock
        wire.send(self._request, note={"token": str(lock.token)})
        await gates[self._id].wait()
        await lock.release()
        return {"acquired": True}

    async def held(self, target: int) -> Json:
        return {"held": locks[target].held}

    async def cancel(self, target: int) -> None:
        if target in watches:
            watches.pop(target).close()
        elif target in locks:
            gates[target].set()
        else:
            tasks[target].cancel()

    async def proceed(self, target: int) -> None:
        gates[target].set()


async def main() -> None:
    while line := await asyncio.to_thread(sys.stdin.readline):
        request = json.loads(line)
        tasks[request["id"]] = asyncio.create_task(Request(request).run())


if __name__ == "__main__":
    asyncio.run(main())
