"""Each write has new keys, so no later write can hide whether it was applied."""

from typing import Iterator

from effects import check_count
from history import Call, Final, Finding
from workload import Caller, Workload


def turn(caller: Caller) -> None:
    number = caller.ticket()
    op = caller.random.choice(("put", "put", "put", "batch", "transact"))
    if op == "put":
        caller.call(op, key=str(number), value="x")
        return
    stem = f"{{{number}}}" if op == "batch" else str(number)
    caller.call(op, items=[{"action": "put", "key": stem + end, "value": "x"} for end in "ab"])


def check_keys(call: Call, keys: list[str], final: Final) -> Iterator[Finding]:
    """Only this call writes `keys`."""
    found = [final[key] for key in keys if key in final]
    if 0 < len(found) < len(keys):
        yield Finding("not atomic", f"{len(found)} of the write's {len(keys)} keys exist", [call])
    yield from check_count(call, int(bool(found)))
    if found and call.op != "transact" and call.answer.get("version", 0) not in (
            0, found[0].version):
        yield Finding("applied twice", f"the key has the version {found[0].version}", [call])


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    for call in calls:
        items = call.fields.get("items", [call.fields])
        yield from check_keys(call, [item["key"] for item in items], final)


WORKLOAD = Workload(5, turn, judge)
