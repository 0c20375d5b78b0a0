"""Converts between the driver protocol (../README.md) and the client, for both drivers."""

import base64
import json
import sys
import threading
from collections.abc import Callable
from typing import Any

import kvd

Json = dict[str, Any]


class FunctionError(Exception):
    """The error that the function of `transfer` makes itself."""


_printing = threading.Lock()
_KINDS: dict[type[BaseException], str] = {
    kvd.UnreachableError: "unreachable",
    kvd.RefusedError: "refused",
    kvd.TimedOutError: "timed_out",
    kvd.OutcomeUnknownError: "unknown",
    kvd.LockLostError: "lock_lost",
    FunctionError: "function",
    TypeError: "bad_input",
    ValueError: "bad_input",
    OSError: "bad_input",
}
_BYTES = (
    "key",
    "value",
    "if_value",
    "prefix",
    "start",
    "end",
    "resume",
    "cursor",
    "count",
    "from",
    "to",
)
_ITEMS = {
    "put": kvd.Put,
    "delete": kvd.Delete,
    "increment": kvd.Increment,
    "touch": kvd.Touch,
    "append": kvd.Append,
    "check": kvd.Check,
    "empty": kvd.CheckEmpty,
}
_OF_A_LOG = ("append", "events", "follow", "trim")


def arguments(request: Json) -> Json:
    """The fields of a request under the names and in the units of the client."""
    converted: Json = {}
    for name, given in request.items():
        if name in _BYTES:
            converted[name] = base64.b64decode(given)
        elif name in ("if_version", "by", "amount", "total", "after", "through"):
            converted[name] = int(given)
        elif name.endswith("_ms"):
            converted[name.removesuffix("_ms")] = given / 1000
        elif name == "keys":
            converted[name] = [base64.b64decode(key) for key in given]
        elif name == "entries":
            pairs = map(arguments, given)
            converted["values"] = {pair["key"]: pair["value"] for pair in pairs}
        elif name == "items":
            converted[name] = [_ITEMS[item["action"]](**arguments(item)) for item in given]
        elif name == "ranges":
            converted[name] = [kvd.Range(**arguments(each)) for each in given]
        elif name == "steps":
            converted[name] = [(step["action"], arguments(step)) for step in given]
        elif name not in ("id", "op", "client", "action"):
            converted[name] = given
    if request.get("op", request.get("action")) in _OF_A_LOG:
        converted["log"] = converted.pop("key")
    return converted


def send(request: Json, **message: Json) -> None:
    line = json.dumps({"id": request["id"], **message})
    with _printing:
        sys.stdout.write(line + "\n")
        sys.stdout.flush()


def error(raised: BaseException) -> Json:
    kind = next((name for each, name in _KINDS.items() if isinstance(raised, each)), "fault")
    names = "reason", "request_id", "next_position"
    details = {name: str(given) for name in names if (given := getattr(raised, name, None))}
    return {"kind": kind, "message": str(raised)} | details


def text(data: bytes) -> str:
    return base64.b64encode(data).decode()


def entry(found: kvd.Entry | None) -> Json:
    if found is None:
        return {"found": False}
    expiry = {"expires_in_ms": round(found.expires_in * 1000)} if found.expires_in else {}
    return {"found": True} | _versioned(found) | expiry


def entries(found: list[kvd.Entry | None]) -> Json:
    return {"entries": [entry(each) for each in found]}


def log_event(event: kvd.LogEvent) -> Json:
    return {"position": str(event.position), "value": text(event.value)}


def holder(name: bytes | None) -> Json:
    return {} if name is None else {"holder": name.decode(errors="replace")}


class ScanLoop:
    """What the loop of `scan`, `events` or `follow` does with its entries or events.

    It takes its fields from the arguments.
    """

    def __init__(self, request: Json, arguments: Json) -> None:
        self._request = request
        self._gate_after = arguments.pop("gate_after", None)
        self._take = arguments.pop("take", None)
        self._is_summary = arguments.pop("summary", False)
        self._found: list[Any] = []
        self._count = self._bytes = 0

    def add(self, found: kvd.Entry | kvd.LogEvent) -> bool:
        """Returns whether the loop has to wait at its gate."""
        self._count += 1
        if isinstance(found, kvd.LogEvent) and self._request["op"] == "follow":
            send(self._request, note=log_event(found))
        elif self._is_summary:
            self._bytes += len(found.value)
        else:
            self._found.append(found)
        if is_at_gate := self._count == self._gate_after:
            send(self._request, note={"delivered": self._count})
        return bool(is_at_gate)

    def has_enough(self) -> bool:
        return bool(self._count == self._take)

    def answer(self) -> Json:
        if self._is_summary:
            return {"count": self._count, "bytes": self._bytes}
        if self._request["op"] == "events":
            return {"events": [log_event(each) for each in self._found]}
        return entries(self._found)


def page(found: kvd.Page) -> Json:
    return entries(list(found.entries)) | ({"cursor": text(found.cursor)} if found.cursor else {})


def attempt(made: kvd.Attempt) -> Json:
    fields = {name: getattr(made, name) for name in ("operation", "endpoint", "number")}
    return fields | {"failed": made.error is not None}


def finish_transfer(
    transaction: kvd.Transaction | kvd.aio.Transaction, order: Json, left: int, right: int
) -> None:
    """What the function of `transfer` does with the balances that it has read."""
    if order.get("total", left + right) != left + right:
        raise FunctionError(f"the total is {left + right}")
    transaction.put(order["from"], str(left - order["amount"]))
    transaction.put(order["to"], str(right + order["amount"]))
    if "count" in order:
        transaction.increment(order["count"])


def outcome(answer: kvd.Outcome) -> Json:
    if answer:
        written = {"written": True, "version": str(answer.version), "sum": str(answer.value)}
        positions = [{"key": text(log), "position": str(n)} for log, n in answer.positions.items()]
        return written | ({"positions": positions} if positions else {})
    refusal: Json = {"written": False, "range_failed": answer.range_failed}
    if answer.actual_version is not None:
        refusal["actual_version"] = str(answer.actual_version)
    if answer.failed_key:
        refusal["failed_key"] = text(answer.failed_key)
    return refusal


def update(news: kvd.Update) -> Json:
    events = [
        {"kind": each.kind, "catching_up": each.catching_up, "renewal": each.renewal}
        | _versioned(each)
        for each in news.events
    ]
    return {"events": events, "caught_up": news.caught_up, "resume": text(news.resume)}


def mirror_update(
    changes: dict[bytes, bytes | None], mirror: kvd.Mirror | kvd.aio.Mirror | None
) -> Json:
    """`mirror` is None while it opens."""
    listed = [
        {"key": text(key), "value": None if value is None else text(value)}
        for key, value in changes.items()
    ]
    return {"changes": listed} | entries(list(mirror.entries()) if mirror else [])


def session_callbacks(request: Json) -> Json:
    return {
        "on_dropped": lambda key: send(request, note={"dropped": text(key)}),
        "on_restored": lambda key: send(request, note={"restored": text(key)}),
    }


def take_all(updates: list[Json]) -> Json:
    return {"updates": [updates.pop(0) for _ in range(len(updates))]}


def wrong_put(what: str) -> Json:
    return {"key": "key", "value": "value", what: 7}


def _versioned(each: kvd.Entry | kvd.Event) -> Json:
    content: Json = {"has_parts": each.has_parts}
    try:
        content["value"] = text(each.value)
    except kvd.RefusedError as error:
        content["value_refused"] = error.reason
    return {"key": text(each.key), "version": str(each.version), **content}


# For an `op` that is one call: the method of the client, and the form of its answer.
CALLS: dict[str, tuple[str, Callable[[Any], Json]]] = {
    "get": ("get_entry", entry),
    "get_many": ("get_entries", entries),
    "read": ("read", entries),
    "put_many": ("put_many", lambda _: {}),
    "delete_many": ("delete_many", lambda count: {"deleted": count}),
    "delete_prefix": ("delete_prefix", lambda count: {"deleted": count}),
    "append": ("append", lambda position: {"position": str(position)}),
    "trim": ("trim", lambda count: {"deleted": count}),
    "scan_page": ("scan_page", page),
    "count": ("count", lambda count: {"count": count}),
    "wait_ready": ("wait_ready", lambda _: {}),
    "transact": ("transact_items", outcome),
    "close": ("close", lambda _: {}),
    **{op: (op, outcome) for op in ("put", "delete", "touch", "increment", "batch")},
}
