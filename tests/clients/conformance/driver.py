"""A driver process, and its protocol (../README.md).

In the suite, bytes are a str with one character per byte, and all numbers are int.
"""

import contextlib
import itertools
import json
import os
import queue
import re
import signal
import subprocess
import tempfile
import threading
from base64 import b64decode, b64encode
from pathlib import Path
from typing import Any, Callable

from expect import PATIENCE, Failure, Hang, expect, short

Json = dict[str, Any]

_KEYS = {"key", "keys", "failed_key", "prefix", "start", "end", "from", "to", "count", "dropped",
         "restored"}
_BYTES = _KEYS | {"value", "if_value", "resume", "cursor"}
_WIDE = {"version", "if_version", "actual_version", "token", "by", "sum", "sums", "total",
         "position", "after", "through", "next_position"}


def _encode(value: Any, space: str, name: str = "") -> Any:
    """Puts `space` before every key, except an empty one."""
    if isinstance(value, dict):
        return {field: _encode(each, space, field) for field, each in value.items()}
    if isinstance(value, list):
        return [_encode(each, space, name) for each in value]
    if name in _KEYS and (value or name == "prefix"):
        value = space + value
    if name in _BYTES:
        return b64encode(value.encode("latin-1")).decode()
    return str(value) if name in _WIDE else value


def _decode(value: Any, space: str, name: str = "") -> Any:
    if isinstance(value, dict):
        return {field: _decode(each, space, field) for field, each in value.items()
                if each is not None}
    if isinstance(value, list):
        return [_decode(each, space, name) for each in value]
    if name in _BYTES and not isinstance(value, int):  # In an answer, `count` is a number.
        return b64decode(value).decode("latin-1").removeprefix(space if name in _KEYS else "")
    if name in _WIDE:
        expect(isinstance(value, str), f"{name} as a decimal string", value)
        return int(value)
    return value


class Program:
    """A process in a group of its own, whose stderr is kept for the report of a failure."""

    def __init__(self, command: list[str | Path], environment: dict[str, str]) -> None:
        inherited = {name: value for name, value in os.environ.items()
                     if not re.fullmatch("KVCTL_.*|PYTHONPATH|.*_proxy", name, re.IGNORECASE)}
        self._stderr = tempfile.TemporaryFile()
        try:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._stderr,
                env=inherited | {"PYTHONFAULTHANDLER": "1"} | environment, start_new_session=True)
        except OSError as error:
            raise Failure(f"{error}; tests/clients/check prepares what is missing") from error
        assert self.process.stdin and self.process.stdout
        self.stdin, self.stdout = self.process.stdin, self.process.stdout

    def send_signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def expect_end(self, cause: str, *codes: int) -> None:
        try:
            code = self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            raise Hang(f"the program still runs {PATIENCE} s after {cause}") from None
        expect(code in codes, f"the exit code {codes[0]} after {cause}", code)

    def end(self, with_stacks: bool = False) -> str:
        """Kills it, and returns its stderr. Python and Go print their stacks at SIGABRT."""
        if with_stacks:
            self.send_signal(signal.SIGABRT)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(2)
        self.send_signal(signal.SIGKILL)
        self.process.wait()
        self._stderr.seek(0)
        return self._stderr.read().decode(errors="replace")[-8000:]


class Request:
    """One request, and what the driver has said about it so far."""

    def __init__(self, number: int, fields: Json, space: str) -> None:
        self.id = number
        self.op: str = fields["op"]
        self.notes: list[Json] = []
        self._fields = fields
        self._space = space
        self._answer: Json | None = None
        self._changed = threading.Condition()

    def receive(self, message: Json) -> None:
        message = _decode(message, self._space)
        with self._changed:
            if "note" in message:
                self.notes.append(message["note"])
            else:
                self._answer = message
            self._changed.notify_all()

    def is_answered(self) -> bool:
        return self._answer is not None

    def answer(self) -> Json:
        """Waits for the last message, which has `ok` or `error`."""
        with self._changed:
            if not self._changed.wait_for(self.is_answered, PATIENCE):
                raise Hang(f"no answer after {PATIENCE} s to {short(self._fields)}")
        assert self._answer is not None
        if "broken" in self._answer:
            raise Failure(f"{self._answer['broken']}, with no answer to {short(self._fields)}")
        return self._answer

    def ok(self) -> Json:
        expect("ok" in self.answer(), f"success of {short(self._fields)}", self.answer())
        return dict(self.answer()["ok"])

    def error(self, *kinds: str, says: str = "") -> Json:
        error = self.answer().get("error", {})
        expect(error.get("kind") in kinds and says in error["message"],
               f"{' or '.join(kinds)}{says and f' with {says!r}'} for {short(self._fields)}",
               self.answer())
        return dict(error)

    def await_notes(self, what: str, holds: Callable[[list[Json]], object],
                    within: float = PATIENCE) -> None:
        with self._changed:
            self._changed.wait_for(lambda: self.is_answered() or holds(self.notes), within)
            if holds(self.notes):
                return
        kind = Failure if self.is_answered() else Hang
        raise kind(f"expected within {within} s: {what}\n  request: {short(self._fields)}\n"
                   f"  last notes: {short(self.notes[-3:])}\n  answer: {self._answer}")

    def note(self, field: str, within: float = PATIENCE) -> Any:
        """Waits for the first note in which `field` is true, and returns that field."""
        self.await_notes(f"a note with {field}",
                         lambda notes: any(note.get(field) for note in notes), within)
        return next(note[field] for note in self.notes if note.get(field))


class Driver(Program):
    def __init__(self, command: list[str | Path], environment: dict[str, str]) -> None:
        super().__init__(command, environment)
        self._numbers = itertools.count(1)
        self._lock = threading.Lock()
        self._open: dict[int, Request] = {}
        self._answered_with_callbacks: dict[int, Request] = {}
        self._broken = ""
        self._lines: queue.SimpleQueue[bytes] = queue.SimpleQueue()
        for work in (self._read, self._write):
            threading.Thread(target=work, daemon=True).start()

    def send(self, fields: Json, space: str) -> Request:
        """Never blocks, even if the driver does not read."""
        with self._lock:
            if self._broken:
                raise Failure(self._broken)
            request = Request(next(self._numbers), fields, space)
            self._open[request.id] = request
        self._lines.put(json.dumps({"id": request.id} | _encode(fields, space)).encode() + b"\n")
        return request

    def open_requests(self) -> list[Request]:
        with self._lock:
            return list(self._open.values())

    def finish(self) -> None:
        self._lines.put(b"")
        self.expect_end("the end of its input", 0)

    def _write(self) -> None:
        with contextlib.suppress(BrokenPipeError), self.stdin:  # _read() reports the driver's end.
            while line := self._lines.get():
                self.stdin.write(line)
                self.stdin.flush()

    def _read(self) -> None:
        for line in self.stdout:
            try:
                message = json.loads(line)
                with self._lock:
                    self._deliver(message)
            except (ValueError, KeyError, TypeError, Failure) as error:
                self._break(f"the driver wrote {short(line)} ({error!r})")
                return
        self._break(f"the driver ended with {self.process.wait()}")

    def _deliver(self, message: Json) -> None:
        if "note" not in message:
            request = self._open.pop(message["id"])
            if request.op in ("session", "lock"):
                self._answered_with_callbacks[request.id] = request
        else:
            # Closing a session or releasing a lock does not wait for a callback that has started.
            request = self._answered_with_callbacks.get(message["id"]) or self._open[message["id"]]
        request.receive(message)

    def _break(self, why: str) -> None:
        with self._lock:
            self._broken = why
            for request in self._open.values():
                request.receive({"broken": why})
