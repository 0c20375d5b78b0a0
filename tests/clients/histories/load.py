"""Starts turns of the workloads at a steady rate, whether or not earlier turns have ended.

Turns come in bursts of one client, because only concurrent calls share a stream.
"""

import contextlib
import dataclasses
import itertools
import random
import threading
import time
import traceback
from collections import defaultdict
from typing import Any, Callable, Iterator, Sequence

from apps import App, Client
from driver import Request
from expect import PATIENCE, Failure
from history import Call, History, Json, now
from workload import all_workloads

TIMEOUTS_MS = (5, 10, 20, 50, 100, 200, 300, 400, 650, 650, 1000, 2000)
OPS_WITHOUT_TIMEOUT = ("held", "mirrored", "mirror_updates")  # They call no node.
BURSTS = (1, 1, 2, 3, 5)
BURSTS_PER_SECOND = 34
MOST_TURNS = 300  # At a time.
PRESS_EVERY = 0.06  # Seconds.
PRESS_TIMEOUTS_MS = (30, 60, 100, 300)  # Most of these writes end before their fault does.


class Round:
    def __init__(self, number: int) -> None:
        self.number = number
        self.newcomers: list[Client] = []  # They get half of the bursts.
        self.tickets: dict[str, Iterator[int]] = defaultdict(itertools.count)


class Turn:
    """The Caller of a workload."""

    def __init__(self, history: History, played: Round, workload: str, client: Client,
                 timeouts_ms: Sequence[int]) -> None:
        self.random = random.Random()
        self.round = played.number
        self.calls: list[Call] = []
        self._history = history
        self._tickets = played.tickets[workload]
        self._workload = workload
        self._client = client
        self._timeouts_ms = timeouts_ms
        self._lasting: dict[int, tuple[Call, Request]] = {}

    def ticket(self) -> int:
        return next(self._tickets)

    def call(self, op: str, **fields: Any) -> Call:
        if op not in OPS_WITHOUT_TIMEOUT:
            fields = {"timeout_ms": self.random.choice(self._timeouts_ms)} | fields
        return self._record(op, fields, Request.answer)[0]

    def begin(self, op: str, note: str, **fields: Any) -> tuple[Call, int]:
        def await_note(request: Request) -> Json:
            try:
                return {"ok": {note: request.note(note), "id": request.id}}
            except Failure:
                return request.answer()

        call, request = self._record(op, fields, await_note)
        self._lasting[request.id] = call, request
        return call, request.id

    def start(self, op: str, **fields: Any) -> int:
        call = Call(self._workload, self._client.name, op, fields, now(), now(), {"notes": []})
        request = self._send(op, fields)
        self._lasting[request.id] = call, request
        return request.id

    def look(self, request_id: int, seconds: float) -> bool:
        call, request = self._lasting[request_id]
        known = len(call.answer["notes"])
        with contextlib.suppress(Failure):
            request.await_notes("news", lambda notes: len(notes) > known, seconds)
        return self._record_news(request_id)

    def await_note(self, request_id: int, holds: Callable[[Json], bool]) -> None:
        request, hang = self._lasting[request_id][1], None
        try:
            request.await_notes("the awaited note", lambda notes: any(map(holds, notes)))
        except Failure as failure:
            hang = {"kind": "hang", "message": str(failure)}
        self._record_news(request_id, hang)

    def end(self, request_id: int) -> Json:
        self._client.send("cancel", target=request_id).ok()
        return self._lasting.pop(request_id)[1].answer()

    def end_with_notes(self, request_id: int) -> None:
        call, request = self._lasting[request_id]
        error = self.end(request_id).get("error")
        self._history.add(self.round, dataclasses.replace(call, end=now(), error=error,
                                                          ok={"notes": request.notes}))

    @contextlib.contextmanager
    def own_client(self) -> Iterator[None]:
        shared, self._client = self._client, self._client.open_twin()
        yield
        self._client.close()
        self._client = shared

    def _send(self, op: str, fields: Json) -> Request:
        return self._client.send(op, f"{self.round}/{self._workload}/", **fields)

    def _record_news(self, request_id: int, error: Json | None = None) -> bool:
        known, request = self._lasting[request_id]
        if request.is_answered():
            error = request.answer().get("error", {"kind": "fault", "message": "it has ended"})
        answer = {"notes": list(request.notes)}
        if (answer, error) == (known.ok, known.error):
            return False
        call = dataclasses.replace(known, end=now(), ok=answer, error=error)
        self._lasting[request_id] = call, request
        self._history.add(self.round, call)
        self.calls.append(call)
        return True

    def _record(self, op: str, fields: Json,
                wait: Callable[[Request], Json]) -> tuple[Call, Request]:
        begin = now()
        request = self._send(op, fields)
        try:
            message = wait(request)
        except Failure as failure:
            message = {"error": {"kind": "hang", "message": str(failure)}}
        call = Call(self._workload, self._client.name, op, fields, begin, now(), message.get("ok"),
                    message.get("error"))
        self._history.add(self.round, call)
        self.calls.append(call)
        return call, request


class Load:
    def __init__(self, history: History, clients: list[Client], first: Round) -> None:
        self.round = first
        self.failure = ""  # Why the run cannot go on, such as the end of a driver.
        self._history = history
        self._clients = clients
        self._random = random.Random()
        self._workloads = all_workloads()
        self._successes: set[tuple[str, str]] = set()  # Drivers and workloads.
        self._places = threading.Semaphore(MOST_TURNS)
        self._is_over = threading.Event()
        self._pacer = threading.Thread(target=self._pace, daemon=True)
        self._pacer.start()

    def press(self, clients: list[Client], seconds: float) -> None:
        """Each client also writes receipts in quick succession, so some wait in all its queues."""
        due = time.monotonic() + seconds
        while time.monotonic() < due:
            for client in clients:
                self._start_turn(self.round, "receipts", client, PRESS_TIMEOUTS_MS)
            time.sleep(PRESS_EVERY)

    def await_successes(self, apps: list[App]) -> None:
        """Gives a driver more turns of the workloads in which chance has denied it a success."""
        due = time.monotonic() + PATIENCE
        while time.monotonic() < due and not self.failure:
            missing = [(app, name) for app in apps for name in self._workloads
                       if (app.name, name) not in self._successes]
            if not missing:
                return
            for app, name in missing:
                self._start_turn(self.round, name, app.direct, TIMEOUTS_MS)
            time.sleep(0.5)

    def stop(self) -> None:
        """Waits for all turns."""
        self._is_over.set()
        self._pacer.join()
        for _ in range(MOST_TURNS):
            self._places.acquire()

    def _pace(self) -> None:
        while not self._is_over.wait(self._random.expovariate(BURSTS_PER_SECOND)):
            self._start_burst(self.round)

    def _start_burst(self, played: Round) -> None:
        is_for_newcomer = played.newcomers and self._random.random() < 0.5
        client = self._random.choice(played.newcomers if is_for_newcomer else self._clients)
        weights = [each.weight for each in self._workloads.values()]
        for name in self._random.choices(list(self._workloads), weights,
                                         k=self._random.choice(BURSTS)):
            self._start_turn(played, name, client, TIMEOUTS_MS)

    def _start_turn(self, played: Round, workload: str, client: Client,
                    timeouts_ms: Sequence[int]) -> None:
        if self._places.acquire(blocking=False):
            turn = Turn(self._history, played, workload, client, timeouts_ms)
            threading.Thread(target=self._play, args=(workload, turn), daemon=True).start()

    def _play(self, workload: str, turn: Turn) -> None:
        try:
            self._workloads[workload].turn(turn)
            for call in filter(self._workloads[workload].is_success, turn.calls):
                self._successes.add((call.driver, workload))
        except Exception:
            self.failure = self.failure or traceback.format_exc()
        finally:
            self._places.release()
