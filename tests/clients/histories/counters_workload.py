"""Increments of a shared key, whose sum shows how often each one was applied."""

from typing import Iterator

import linearizable
import sums
from history import Call, Final, Finding, grouped
from linearizable import last_read, step
from workload import Caller, Workload


def turn(caller: Caller) -> None:
    number, amount = sums.place_of(caller.ticket())
    caller.call("increment", key=str(number), by=amount)


def _judge_key(key: str, calls: list[Call], final: Final) -> Iterator[Finding]:
    total = int(final[key].value) if key in final else 0
    seen = [(call.answer["sum"], call) for call in calls if call.is_written]
    steps = [last_read(final, [key])]
    for call in calls:
        amount = call.fields["by"]
        if call.is_written:
            before = str(call.answer["sum"] - amount or "")
            steps.append(step(call, sees={key: before}, adds={key: amount}))
        elif call.is_open and sums.times(amount, total):
            steps.append(step(call, sums.latest_end(call, amount, seen), adds={key: amount}))
    miscounts = list(sums.check_counts([(call.fields["by"], call) for call in calls], total))
    yield from miscounts or linearizable.check(f"{key}, which ends as {total}", steps, calls)


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    for key, of_key in grouped((call.fields["key"], call) for call in calls).items():
        yield from _judge_key(key, of_key, final)


WORKLOAD = Workload(3, turn, judge)
