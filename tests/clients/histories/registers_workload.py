"""Gets, scans, puts, compare-and-sets and deletes on shared keys. No value is written twice."""

import dataclasses
from typing import Iterator

import linearizable
from effects import check_count
from history import ANSWERED, Call, Final, Finding, Json, grouped
from linearizable import LAST_READ, NEVER, last_read, step
from workload import Caller, Workload

KEYS = "abcd"


def turn(caller: Caller) -> None:
    key, value = caller.random.choice(KEYS), f"v{caller.ticket()}"
    action, = caller.random.choices(("get", "scan", "put", "swap", "delete"), (5, 4, 7, 4, 1))
    if action == "put":
        caller.call("put", key=key, value=value)
    elif action == "delete":
        caller.call("delete", key=key)
    elif action == "scan":
        caller.call("scan_page", prefix=key, limit=caller.random.choice((1, 1000)))
    elif (get := caller.call("get", key=key)).outcome == ANSWERED and action == "swap":
        seen = get.answer.get("value")
        condition = {"if_value": seen} if seen else {"if_exists": False}
        caller.call("put", key=key, value=value, **condition)


def _expected(call: Call) -> str | None:
    """The value that the condition of a put names."""
    return "" if "if_exists" in call.fields else call.fields.get("if_value")


def _step_of_put(call: Call, key: str, seen_at: dict[str, int]) -> Json:
    value, expected = call.fields["value"], _expected(call)
    end = max(call.begin, seen_at[value]) if call.is_open else call.end
    return step(call, end, sees={} if expected is None else {key: expected}, puts={key: value})


def _steps(key: str, calls: list[Call], seen_at: dict[str, int]) -> Iterator[Json]:
    """Leaves out the unknown puts that nobody saw, because each doubles Porcupine's search.

    Such a put may still be why a condition failed or a delete found a key. From its begin on,
    these two answers are therefore believed.
    """
    is_unseen = [call.op == "put" and call.is_open and call.fields["value"] not in seen_at
                 for call in calls]
    unseen_from = min((call.begin for call, unseen in zip(calls, is_unseen) if unseen),
                      default=NEVER)
    for call, unseen in zip(calls, is_unseen):
        misses = {key: _expected(call) or ""} if call.end < unseen_from else {}
        if unseen or not (call.outcome == ANSWERED or call.is_open and call.op != "get"):
            continue
        if call.op == "get":
            yield step(call, sees={key: call.answer.get("value", "")})
        elif call.op == "put" and (call.is_written or call.is_open):
            yield _step_of_put(call, key, seen_at)
        elif call.op == "put":
            yield step(call, misses=misses)
        elif call.is_open:
            yield step(call, NEVER, puts={key: ""})
        elif call.is_written:
            yield step(call, misses=misses, puts={key: ""})
        else:
            yield step(call, sees={key: ""})


def _judge_key(key: str, calls: list[Call], final: Final) -> Iterator[Finding]:
    seen_at = {final[key].value: LAST_READ} if key in final else {}
    for call in sorted(calls, key=lambda each: -each.end):
        if call.op == "get" and "value" in call.answer:
            seen_at[call.answer["value"]] = call.end
    late = [finding for call in calls if call.op == "put" and call.fields["value"] in seen_at
            for finding in check_count(call, 1)]
    steps = [*_steps(key, calls, seen_at), last_read(final, [key])]
    yield from late or linearizable.check(f"{key}, which ends as {final.get(key)}", steps, calls)


def _as_get(scan: Call) -> Call:
    """The prefix of a scan has only one key."""
    found: Json = (scan.answer.get("entries") or [{}])[0]
    return dataclasses.replace(scan, op="get", fields={"key": scan.fields["prefix"]}, ok=found)


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    calls = [_as_get(call) if call.op == "scan_page" else call for call in calls]
    for key, of_key in grouped((call.fields["key"], call) for call in calls).items():
        yield from _judge_key(key, of_key, final)


WORKLOAD = Workload(5, turn, judge)
