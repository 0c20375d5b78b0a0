"""A snapshot of a bank of transfers is read in two pages, with a write between them.

Its pages together count as an atomic read during the call that took it.
"""

from typing import Iterator

import sums
import transfers_workload as transfers
from history import ANSWERED, Call, Final, Finding
from workload import Caller, Workload


def turn(caller: Caller) -> None:
    bank, amount = sums.place_of(caller.ticket())
    taken, snapshot = caller.begin("snapshot", "open", ranges=[{"prefix": f"{bank}/"}])
    if "open" not in taken.answer:
        return
    first = caller.call("scan_page", snapshot=snapshot, limit=1, timeout_ms=1000)
    transfers.transact(caller, bank, amount)
    if "cursor" in first.answer:
        caller.call("scan_page", snapshot=snapshot, limit=3, cursor=first.answer["cursor"])
    caller.end(snapshot)


def _reads(calls: list[Call]) -> Iterator[Call]:
    for taken in (call for call in calls if "open" in call.answer):
        pages = [call for call in calls if call.outcome == ANSWERED and call.client == taken.client
                 and call.fields.get("snapshot") == taken.answer["id"]]
        if pages and "cursor" not in pages[-1].answer:
            state = {entry["key"]: entry["value"]
                     for page in pages for entry in page.answer["entries"]}
            yield transfers.as_read(taken, taken.fields["ranges"][0]["prefix"], state)


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    writes = [call for call in calls if call.op == "transact"]
    return transfers.judge([*writes, *_reads(calls)], final)


WORKLOAD = Workload(1, turn, judge, ("snapshot",))
