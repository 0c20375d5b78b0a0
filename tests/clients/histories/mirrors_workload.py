"""A mirror without options follows a bank of transfers. Each state counts as an atomic read.

Each turn has a client of its own, because a driver keeps one mirror for each client, until that
client is closed.
"""

import dataclasses
import time
from typing import Iterator

import sums
import transfers_workload as transfers
from history import ANSWERED, Call, Final, Finding, Json
from watches_workload import judge_states
from workload import Caller, Workload


def turn(caller: Caller) -> None:
    bank, amount = sums.place_of(caller.ticket())
    with caller.own_client():
        opened = caller.call("mirror", prefix=f"{bank}/", record_updates=True, timeout_ms=2000)
        if opened.outcome == ANSWERED:
            transfers.transact(caller, bank, amount)
            caller.call("mirrored")
            time.sleep(caller.random.choice((0.2, 0.2, 1.5)))
            caller.call("mirror_updates")


def _states(look: Call) -> Iterator[dict[str, str]]:
    """Yields the state that `mirrored` has read, or that after each of the `mirror_updates`."""
    updates: list[Json] = look.answer.get("updates", [{"changes": look.answer.get("entries")}])
    state: dict[str, str] = {}
    for update in updates:
        state |= {change["key"]: change.get("value", "") for change in update["changes"]}
        yield state


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    opened = {call.client: call for call in calls if call.op == "mirror"}
    series: list[list[Call]] = []
    for look in calls:
        if look.op in ("mirrored", "mirror_updates") and look.outcome == ANSWERED:
            span = dataclasses.replace(opened[look.client], end=look.end)
            series.append([transfers.as_read(span, span.fields["prefix"], state)
                           for state in _states(look)])
    return judge_states(series, calls, final)


WORKLOAD = Workload(1, turn, judge, ("mirror",))
