"""Transaction functions and transactions move amounts between two accounts, and count themselves.

Reads without options look at all three keys, which are mostly in different partitions. Each must
show one state, as the explicit atomic read does.
"""

import dataclasses
from typing import Iterator

import linearizable
import sums
from history import ANSWERED, Call, Final, Finding, Json, grouped
from linearizable import last_read, step
from workload import Caller, Workload

_READS = ("read", "get_many", "scan", "scan_page", "count")


def _changes(bank: str, amount: int) -> Json:
    return {f"{bank}/from": -amount, f"{bank}/to": amount, f"{bank}/count": 1}


def transact(caller: Caller, bank: int, amount: int) -> None:
    caller.call("transact", items=[{"action": "increment", "key": key, "by": by}
                                   for key, by in _changes(str(bank), amount).items()])


def as_read(call: Call, prefix: str, state: dict[str, str]) -> Call:
    """For other workloads, whose call has found this state of the bank with this prefix."""
    keys = list(_changes(prefix.removesuffix("/"), 0))
    return dataclasses.replace(call, op="read", fields={"keys": keys}, error=None,
                               ok={"entries": [{"value": state.get(key, "")} for key in keys]})


def turn(caller: Caller) -> None:
    number, amount = sums.place_of(caller.ticket())
    changes = _changes(str(number), amount)
    is_read = caller.random.random() < 0.5
    op = caller.random.choice(_READS if is_read else ("transfer", "transfer", "transact"))
    if op == "transfer":
        caller.call(op, amount=amount, total=0, **dict(zip(("from", "to", "count"), changes)))
    elif op == "transact":
        transact(caller, number, amount)
    elif op in ("read", "get_many"):
        caller.call(op, keys=list(changes))
    else:
        caller.call(op, prefix=f"{number}/", **({"limit": 3} if op == "scan_page" else {}))


def _bank_of(call: Call) -> str:
    fields = call.fields
    key: str = (fields.get("from") or fields.get("prefix") or fields.get("keys", [""])[0]
                or fields["items"][0]["key"])
    return key.partition("/")[0]


def _values_seen(call: Call, keys: list[str]) -> list[str]:
    """Returns what an answered read has seen of each key, with "" for an absent one."""
    if call.op == "count":  # It has found no key.
        return [""] * len(keys)
    if "keys" in call.fields:
        return [entry.get("value", "") for entry in call.answer["entries"]]
    state = {entry["key"]: entry["value"] for entry in call.answer["entries"]}
    return [state.get(key, "") for key in keys]


def _judge_bank(bank: str, calls: list[Call], final: Final) -> Iterator[Finding]:
    keys = list(_changes(bank, 0))
    total = int(final[keys[1]].value) if keys[1] in final else 0
    answered = [call for call in calls if call.op in _READS and call.outcome == ANSWERED]
    for call in answered:
        if call.answer.get("count", 0) not in (0, len(keys)):  # The first write creates all keys.
            yield Finding("not atomic", "the count has only some keys of a write", [call])
    reads = [(_values_seen(call, keys), call) for call in answered if not call.answer.get("count")]
    writes = [(call.fields.get("amount") or call.fields["items"][1]["by"], call)
              for call in calls if call.op not in _READS]
    seen = [(int(values[1] or 0), call) for values, call in reads]
    steps = [step(call, sees=dict(zip(keys, values))) for values, call in reads]
    steps += [step(call, sums.latest_end(call, amount, seen), adds=_changes(bank, amount))
              for amount, call in writes if sums.times(amount, total)]
    end = last_read(final, keys)
    miscounts = list(sums.check_counts(writes, total))
    yield from miscounts or linearizable.check(f"{end['sees']}", [*steps, end], calls)


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    for bank, of_bank in grouped((_bank_of(call), call) for call in calls).items():
        yield from _judge_bank(bank, of_bank, final)


WORKLOAD = Workload(4, turn, judge)
