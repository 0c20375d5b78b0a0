"""Transaction functions take a seat if a scan shows a free one, and clear the keys of a prefix."""

from typing import Iterator

import linearizable
from history import ANSWERED, Call, Final, Finding, grouped
from linearizable import LAST_READ, last_read, step
from receipts_workload import check_keys
from workload import Caller, Workload

CALLERS, SEATS = 8, 3  # Of one room.


def steps_of(room: int, guest: int) -> list[dict[str, object]]:
    return [{"action": "scan", "prefix": f"{room}/seats/", "stop_at": SEATS},
            {"action": "put", "key": f"{room}/seats/{guest}", "value": "x"},
            {"action": "delete_prefix", "prefix": f"{room}/last/"},
            {"action": "put", "key": f"{room}/last/{guest}", "value": "x"}]


def turn(caller: Caller) -> None:
    caller.call("function", steps=steps_of(*divmod(caller.ticket(), CALLERS)))


def _seat_of(call: Call) -> str:
    return str(call.fields["steps"][1]["key"])


def _judge_room(room: str, calls: list[Call], final: Final) -> Iterator[Finding]:
    seats = list(map(_seat_of, calls))
    taken = sum(seat in final for seat in seats)
    last = sum(key.startswith(f"{room}/last/") for key in final)
    if taken > SEATS or last != min(taken, 1):
        yield Finding("unchecked range", f"{taken} seats are taken, and {last} are last", calls)
        return
    steps = [last_read(final, seats)]
    miscounts: list[Finding] = []
    for call, seat in zip(calls, seats):
        miscounts += check_keys(call, [seat], final)
        puts = {seat: "x"} if seat in final else {}
        if call.outcome == ANSWERED:
            seen = {entry["key"]: entry["value"] for entry in call.answer["scans"][0]}
            steps.append(step(call, sees=dict.fromkeys(seats, "") | seen, puts=puts))
        elif puts:
            steps.append(step(call, LAST_READ, puts=puts))
    yield from miscounts or linearizable.check(f"room {room}", steps, calls)


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    rooms = grouped((_seat_of(call).partition("/")[0], call) for call in calls)
    for room, of_room in rooms.items():
        yield from _judge_room(room, of_room, final)


WORKLOAD = Workload(2, turn, judge)
