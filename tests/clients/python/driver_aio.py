"""The conformance driver of kvd.aio.Client: a task for each request."""

import asyncio
import collections
import itertools
import json
import math
import sys
from typing import Any

import wire
from wire import Json

import kvd

clients: dict[str, kvd.aio.Client] = {}
mirrors: dict[str, kvd.aio.Mirror] = {}
locks: dict[int, kvd.aio.Lock] = {}
watches: dict[int, kvd.aio.Watch | kvd.aio.Follower] = {}
tasks: dict[int, asyncio.Task[None]] = {}
snapshots: dict[int, kvd.aio.Snapshot] = {}
sessions: dict[int, kvd.aio.Session] = {}
updates: dict[str, list[Json]] = collections.defaultdict(list)
attempts: dict[str, list[kvd.Attempt]] = {}
unsettled: dict[int, kvd.OutcomeUnknownError] = {}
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
            if "items" in arguments and "guard" in arguments:
                arguments["items"].append(locks[arguments.pop("guard")].guard())
            if arguments.pop("snapshot", None):
                arguments.pop("timeout", None)  # A snapshot has one timeout for all its pages.
            if op in wire.CALLS:
                method, convert = wire.CALLS[op]
                answer = convert(await getattr(self._reader, method)(**arguments))
            else:
                answer = await getattr(self, op)(**arguments) or {}
        except asyncio.CancelledError:
            wire.send(self._request, error={"kind": "cancelled", "message": "cancelled"})
        except Exception as error:
            wire.send(self._request, error=wire.error(error))
        else:
            wire.send(self._request, ok=answer)
        del tasks[self._id]

    @property
    def _client(self) -> kvd.aio.Client:
        return clients[self._name]

    @property
    def _reader(self) -> kvd.aio.Client | kvd.aio.Snapshot:
        return snapshots[self._request["snapshot"]] if "snapshot" in self._request else self._client

    async def open(self, record_attempts: bool = False, **arguments: Any) -> None:
        attempts[self._name] = []
        on_attempt = attempts[self._name].append if record_attempts else None
        clients[self._name] = kvd.aio.Client(on_attempt=on_attempt, **arguments)

    async def attempts(self) -> Json:
        return {"attempts": [wire.attempt(each) for each in attempts[self._name]]}

    async def wrong_type(self, what: str) -> None:
        await self._client.put(**wire.wrong_put(what))

    async def increments(self, times: int, **arguments: Any) -> Json:
        calls = (self._client.increment(**arguments) for _ in range(times))
        return {"sums": [str(each.value) for each in await asyncio.gather(*calls)]}

    async def transfer(self, timeout: Any = None, **order: Any) -> None:
        runs = itertools.count(1)

        async def move(transaction: kvd.aio.Transaction) -> None:
            run = next(runs)
            stops_between = run == 1 and order.get("gate_between")
            if "guard" in order:
                transaction.require(locks[order["guard"]])
            left = int(await transaction.get(order["from"]) or 0)
            if stops_between:
                await self._note_run(run, gated=True)
            right = int(await transaction.get(order["to"]) or 0)
            if not stops_between:
                await self._note_run(run, gated=order.get("gated", False))
            wire.finish_transfer(transaction, order, left, right)

        try:
            await self._client.transact(move, timeout=timeout)
        except kvd.OutcomeUnknownError as error:
            unsettled[self._id] = error
            raise

    async def function(
        self, steps: list[tuple[str, Json]], gated: bool = False, timeout: Any = None
    ) -> Json:
        runs = itertools.count(1)

        async def perform(transaction: kvd.aio.Transaction) -> Json:
            scans, stopped, run = [], False, next(runs)
            for action, given in steps:
                fields = {name: each for name, each in given.items() if name != "stop_at"}
                found = getattr(transaction, action)(**fields)
                if action in ("get", "scan", "delete_prefix"):
                    found = await found
                if action == "scan":
                    scans.append(wire.entries(found)["entries"])
                    if stopped := len(found) >= given.get("stop_at", math.inf):
                        break
            await self._note_run(run, gated)
            return {"scans": scans, "stopped": stopped}

        return await self._client.transact(perform, timeout=timeout)

    async def snapshot(self, ranges: list[kvd.Range], timeout: Any = None) -> None:
        async with self._client.snapshot(*ranges, timeout=timeout) as snapshots[self._id]:
            wire.send(self._request, note={"open": True})
            await gates[self._id].wait()

    async def session(self, ttl: float, timeout: Any = None) -> None:
        callbacks = wire.session_callbacks(self._request)
        async with self._client.session(ttl, **callbacks) as sessions[self._id]:
            wire.send(self._request, note={"open": True})
            await gates[self._id].wait()

    async def session_put(self, target: int, **arguments: Any) -> Json:
        return {"written": await sessions[target].put(**arguments)}

    async def session_delete(self, target: int, **arguments: Any) -> None:
        await sessions[target].delete(**arguments)

    async def _note_run(self, run: int, gated: bool) -> None:
        wire.send(self._request, note={"run": run})
        if gated:
            await gates[self._id].wait()

    async def settle(self, target: int, **arguments: Any) -> Json:
        settlement = await self._client.settle(unsettled[target], **arguments)
        return {"committed": settlement.committed}

    async def scan(self, **arguments: Any) -> Json:
        loop = wire.ScanLoop(self._request, arguments)
        async for entry in self._reader.scan(**arguments):
            if loop.add(entry):
                await gates[self._id].wait()
            if loop.has_enough():
                break
        return loop.answer()

    async def events(self, **arguments: Any) -> Json:
        loop = wire.ScanLoop(self._request, arguments)
        async for event in self._client.events(**arguments):
            loop.add(event)
        return loop.answer()

    async def follow(self, timeout: Any = None, **arguments: Any) -> None:
        loop = wire.ScanLoop(self._request, arguments)
        follower = watches[self._id] = self._client.follow(**arguments)
        async for event in follower:
            if loop.add(event):
                await gates[self._id].wait()

    async def watch(self, timeout: Any = None, **arguments: Any) -> None:
        watch = watches[self._id] = self._client.watch(**arguments)
        async for update in watch.updates():
            wire.send(self._request, note=wire.update(update))

    async def mirror(
        self, prefix: bytes, record_updates: bool = False, timeout: Any = None, **options: Any
    ) -> None:
        def record(changes: dict[bytes, bytes | None]) -> None:
            updates[self._name].append(wire.mirror_update(changes, mirrors.get(self._name)))

        on_update = record if record_updates else None
        mirrors[self._name] = await self._client.mirror(prefix, on_update=on_update, **options)

    async def mirror_updates(self) -> Json:
        return wire.take_all(updates[self._name])

    async def mirror_sync(self, **arguments: Any) -> None:
        await mirrors[self._name].sync(**arguments)

    async def holder(self, key: bytes, mirrored: bool = False, timeout: Any = None) -> Json:
        if mirrored:
            return wire.holder(mirrors[self._name].lock_holder(key))
        return wire.holder(await self._client.lock_holder(key, timeout=timeout))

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
            gates[target].set()
        elif target in locks or target in snapshots or target in sessions:
            gates[target].set()
        elif target in tasks:
            tasks[target].cancel()

    async def proceed(self, target: int) -> None:
        gates[target].set()


async def main() -> None:
    while line := await asyncio.to_thread(sys.stdin.readline):
        request = json.loads(line)
        tasks[request["id"]] = asyncio.create_task(Request(request).run())


if __name__ == "__main__":
    asyncio.run(main())
