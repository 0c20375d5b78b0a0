"""The conformance driver of kvd.Client: a thread for each request."""

import collections
import itertools
import json
import math
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import wire
from wire import Json

import kvd

clients: dict[str, kvd.Client] = {}
mirrors: dict[str, kvd.Mirror] = {}
locks: dict[int, kvd.Lock] = {}
watches: dict[int, kvd.Watch | kvd.Follower] = {}
snapshots: dict[int, kvd.Snapshot] = {}
sessions: dict[int, kvd.Session] = {}
updates: dict[str, list[Json]] = collections.defaultdict(list)
attempts: dict[str, list[kvd.Attempt]] = {}
unsettled: dict[int, kvd.OutcomeUnknownError] = {}
cancelled: set[int] = set()  # A thread may begin its request after that of its `cancel`.
gates: dict[int, threading.Event] = collections.defaultdict(threading.Event)


class Request:
    """Each method is an `op`."""

    def __init__(self, request: Json) -> None:
        self._request = request
        self._id = request["id"]
        self._name = request.get("client", "")
        self._gate = gates[self._id]  # `cancel` and `proceed` open it.

    def run(self) -> None:
        try:
            op, arguments = self._request["op"], wire.arguments(self._request)
            if "items" in arguments and "guard" in arguments:
                arguments["items"].append(locks[arguments.pop("guard")].guard())
            if arguments.pop("snapshot", None):
                arguments.pop("timeout", None)  # A snapshot has one timeout for all its pages.
            if op in wire.CALLS:
                method, convert = wire.CALLS[op]
                answer = convert(getattr(self._reader, method)(**arguments))
            else:
                answer = getattr(self, op)(**arguments) or {}
        except Exception as error:
            wire.send(self._request, error=wire.error(error))
        else:
            wire.send(self._request, ok=answer)
        del gates[self._id]

    @property
    def _client(self) -> kvd.Client:
        return clients[self._name]

    @property
    def _reader(self) -> kvd.Client | kvd.Snapshot:
        return snapshots[self._request["snapshot"]] if "snapshot" in self._request else self._client

    def open(self, record_attempts: bool = False, **arguments: Any) -> None:
        attempts[self._name] = []
        on_attempt = attempts[self._name].append if record_attempts else None
        clients[self._name] = kvd.Client(on_attempt=on_attempt, **arguments)

    def attempts(self) -> Json:
        return {"attempts": [wire.attempt(each) for each in attempts[self._name]]}

    def wrong_type(self, what: str) -> None:
        self._client.put(**wire.wrong_put(what))

    def increments(self, times: int, **arguments: Any) -> Json:
        with ThreadPoolExecutor(32) as pool:
            outcomes = pool.map(lambda _: self._client.increment(**arguments), range(times))
            return {"sums": [str(each.value) for each in outcomes]}

    def transfer(self, timeout: Any = None, **order: Any) -> None:
        runs = itertools.count(1)

        def move(transaction: kvd.Transaction) -> None:
            run = next(runs)
            stops_between = run == 1 and order.get("gate_between")
            if "guard" in order:
                transaction.require(locks[order["guard"]])
            left = int(transaction.get(order["from"]) or 0)
            if stops_between:
                self._note_run(run, gated=True)
            right = int(transaction.get(order["to"]) or 0)
            if not stops_between:
                self._note_run(run, gated=order.get("gated", False))
            wire.finish_transfer(transaction, order, left, right)

        try:
            self._client.transact(move, timeout=timeout)
        except kvd.OutcomeUnknownError as error:
            unsettled[self._id] = error
            raise

    def function(
        self, steps: list[tuple[str, Json]], gated: bool = False, timeout: Any = None
    ) -> Json:
        runs = itertools.count(1)

        def perform(transaction: kvd.Transaction) -> Json:
            scans, stopped, run = [], False, next(runs)
            for action, given in steps:
                fields = {name: each for name, each in given.items() if name != "stop_at"}
                found = getattr(transaction, action)(**fields)
                if action == "scan":
                    scans.append(wire.entries(found)["entries"])
                    if stopped := len(found) >= given.get("stop_at", math.inf):
                        break
            self._note_run(run, gated)
            return {"scans": scans, "stopped": stopped}

        return self._client.transact(perform, timeout=timeout)

    def snapshot(self, ranges: list[kvd.Range], timeout: Any = None) -> None:
        with self._client.snapshot(*ranges, timeout=timeout) as snapshots[self._id]:
            wire.send(self._request, note={"open": True})
            self._gate.wait()

    def session(self, ttl: float, timeout: Any = None) -> None:
        callbacks = wire.session_callbacks(self._request)
        with self._client.session(ttl, **callbacks) as sessions[self._id]:
            wire.send(self._request, note={"open": True})
            self._gate.wait()

    def session_put(self, target: int, **arguments: Any) -> Json:
        return {"written": sessions[target].put(**arguments)}

    def session_delete(self, target: int, **arguments: Any) -> None:
        sessions[target].delete(**arguments)

    def _note_run(self, run: int, gated: bool) -> None:
        wire.send(self._request, note={"run": run})
        if gated:
            self._gate.wait()

    def settle(self, target: int, **arguments: Any) -> Json:
        settlement = self._client.settle(unsettled[target], **arguments)
        return {"committed": settlement.committed}

    def scan(self, **arguments: Any) -> Json:
        loop = wire.ScanLoop(self._request, arguments)
        for entry in self._reader.scan(**arguments):
            if loop.add(entry):
                self._gate.wait()
            if loop.has_enough():
                break
        return loop.answer()

    def events(self, **arguments: Any) -> Json:
        loop = wire.ScanLoop(self._request, arguments)
        for event in self._client.events(**arguments):
            loop.add(event)
        return loop.answer()

    def follow(self, timeout: Any = None, **arguments: Any) -> None:
        loop = wire.ScanLoop(self._request, arguments)
        follower = watches[self._id] = self._client.follow(**arguments)
        if self._id not in cancelled:
            for event in follower:
                if loop.add(event):
                    self._gate.wait()

    def watch(self, timeout: Any = None, **arguments: Any) -> None:
        watch = watches[self._id] = self._client.watch(**arguments)
        if self._id not in cancelled:
            for update in watch.updates():
                wire.send(self._request, note=wire.update(update))

    def mirror(
        self, prefix: bytes, record_updates: bool = False, timeout: Any = None, **options: Any
    ) -> None:
        def record(changes: dict[bytes, bytes | None]) -> None:
            updates[self._name].append(wire.mirror_update(changes, mirrors.get(self._name)))

        on_update = record if record_updates else None
        mirrors[self._name] = self._client.mirror(prefix, on_update=on_update, **options)

    def mirror_updates(self) -> Json:
        return wire.take_all(updates[self._name])

    def mirror_sync(self, **arguments: Any) -> None:
        mirrors[self._name].sync(**arguments)

    def holder(self, key: bytes, mirrored: bool = False, timeout: Any = None) -> Json:
        if mirrored:
            return wire.holder(mirrors[self._name].lock_holder(key))
        return wire.holder(self._client.lock_holder(key, timeout=timeout))

    def mirrored(self) -> Json:
        return wire.entries(list(mirrors[self._name].entries()))

    def lock(self, timeout: Any = None, **arguments: Any) -> Json:
        lock = locks[self._id] = self._client.lock(
            on_lost=lambda _: wire.send(self._request, note={"lost": True}), **arguments
        )
        if not lock.acquire():
            return {"acquired": False}
        wire.send(self._request, note={"token": str(lock.token)})
        self._gate.wait()
        lock.release()
        return {"acquired": True}

    def held(self, target: int) -> Json:
        return {"held": locks[target].held}

    def cancel(self, target: int) -> None:
        cancelled.add(target)
        if target in watches:
            watches.pop(target).close()
        self.proceed(target)

    def proceed(self, target: int) -> None:
        gates[target].set()


if __name__ == "__main__":
    for line in sys.stdin:
        threading.Thread(target=Request(json.loads(line)).run).start()
    os._exit(0)  # Without waiting for watches and locks.
