"""A session keeps two keys of one tag through some renewals, and somebody overwrites one."""

import time
from typing import Iterator

from history import Call, Final, Finding
from receipts_workload import check_keys
from workload import Caller, Workload

TTL_MS = 900


def turn(caller: Caller) -> None:
    tag = f"{{{caller.ticket()}}}"
    opened, session = caller.begin("session", "open", ttl_ms=TTL_MS)
    if "open" not in opened.answer:
        return
    caller.call("session_put", target=session, key=f"{tag}kept", value="own")
    if caller.call("session_put", target=session, key=f"{tag}taken", value="own",
                   timeout_ms=1000).is_written:
        caller.call("put", key=f"{tag}taken", value="other")
    time.sleep(caller.random.choice((0.4, 1.2)))
    caller.end_with_notes(session)


def judge(calls: list[Call], final: Final) -> Iterator[Finding]:
    others = {key: entry for key, entry in final.items() if entry.value == "other"}
    for key in final.keys() - others.keys():
        yield Finding("wrong session", f"{key} has outlived its session",
                      [call for call in calls if call.fields.get("key") == key])
    puts = [call for call in calls if call.op == "put"]
    for put in puts:  # A renewal would change its version, and make it expire.
        yield from check_keys(put, [put.fields["key"]], others)
    overwritten = {put.fields["key"] for put in puts} & others.keys()
    for call in calls:
        for note in call.answer.get("notes", []):
            if "dropped" in note and note["dropped"] not in overwritten:
                yield Finding("wrong session", "it has dropped a key that was its own", [call])


WORKLOAD = Workload(1, turn, judge, ("session_put",))
