"""What the deletion of a prefix does when keys are written during the call."""

import itertools
from typing import Any

import pytest

import kvd
from kvd._core import scan
from kvd._core.caller import Caller


@pytest.fixture(autouse=True)
def _short_pages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(scan, "MAX_PAGE_KEYS", 1000)


def disturbed_client(writer: kvd.Client, key: str, times: int) -> tuple[kvd.Client, list[str]]:
    """A key appears after each of the client's first scans. The list gets its operations."""
    operations: list[str] = []
    numbers = itertools.count()

    def disturb(attempt: kvd.Attempt) -> None:
        if attempt.error is None:
            operations.append(attempt.operation)
            if attempt.operation == "scan" and (number := next(numbers)) < times:
                writer.put(f"{key}/{number}", "")

    writer.put(key, "")
    return kvd.Client(on_attempt=disturb), operations


@pytest.mark.parametrize(
    ("atomic", "writes", "commits", "scans", "left"),
    [
        (None, 2, 3, 3, 0),  # The third transaction commits.
        (None, 3, 3, 5, 0),  # The second pass finds nothing.
        (None, 99, 3, 6, 1),  # It ends after three passes.
        (True, 4, 5, 5, 0),
        (False, 99, 0, 1, 1),
    ],
)
def test_conflicts_lead_to_passes_only_by_default(
    client: kvd.Client,
    key: str,
    atomic: bool | None,
    writes: int,
    commits: int,
    scans: int,
    left: int,
) -> None:
    deleter, operations = disturbed_client(client, key, writes)
    with deleter:
        deleted = deleter.delete_prefix(key, atomic=atomic)
    assert (operations.count("transact"), operations.count("scan")) == (commits, scans)
    assert (client.count(key), deleted) == (left, 1 + min(writes, scans) - left)


def test_a_refused_commit_leads_to_passes_unless_they_would_fail_halfway(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    write, reasons = Caller.write, ["PERMISSION_DENIED", "NO_MAJORITY", "DISK_FULL"]

    async def refuse_commits(caller: Caller, kind: str, *rest: Any, **options: Any) -> Any:
        if kind == "transact":
            raise kvd.RefusedError("refused", reason=reasons.pop(0))
        return await write(caller, kind, *rest, **options)

    client.put(key, "")
    monkeypatch.setattr(Caller, "write", refuse_commits)
    for _ in range(2):
        with pytest.raises(kvd.RefusedError):
            client.delete_prefix(key)
    assert (client.delete_prefix(key), reasons) == (1, [])


def fill_log(client: kvd.Client, log: str, events: int) -> None:
    for first in range(0, events, 1000):
        client.batch([kvd.Append(log, "")] * min(1000, events - first))


@pytest.mark.parametrize("events", [3, 2500])
def test_a_pass_keeps_the_counter_of_a_log_that_grows_meanwhile(
    client: kvd.Client, key: str, events: int
) -> None:
    log = f"{key}/{{log}}"
    fill_log(client, log, events)
    positions: list[int] = []

    def append(attempt: kvd.Attempt) -> None:
        if attempt.operation == "scan" and attempt.error is None:
            positions.append(client.append(log, ""))

    with kvd.Client(on_attempt=append) as deleter:
        assert deleter.delete_prefix(key, atomic=False) >= events
    positions.append(client.append(log, ""))
    assert positions == list(range(events + 1, events + 1 + len(positions)))
    assert [event.position for event in client.events(log)] == positions[-2:]


def test_a_pass_deletes_a_counter_after_its_events(client: kvd.Client, key: str) -> None:
    log = f"{key}/{{log}}"
    fill_log(client, log, 2500)
    client.put_many({f"{log}-before": "", f"{log}~behind": ""})
    counters: list[bytes | None] = []

    def look(attempt: kvd.Attempt) -> None:
        if attempt.operation == "scan" and client.exists(f"{log}/{2500:020}"):
            counters.append(client.get(log))

    with kvd.Client(on_attempt=look) as deleter:
        assert deleter.delete_prefix(key, atomic=False) == 2503
    assert len(counters) > 1
    assert (set(counters), client.count(key)) == ({b"2500"}, 0)


def test_a_pass_takes_one_batch_for_each_partition_and_counts_exactly(
    client: kvd.Client, key: str
) -> None:
    """The two tags are in different partitions. An event is never held back as a counter."""
    calm, changed = ([f"{key}/{{{tag}}}/{number:020}" for number in range(5)] for tag in "ab")
    client.put_many(dict.fromkeys(calm + changed, ""))
    operations: list[str] = []

    def disturb(attempt: kvd.Attempt) -> None:
        if attempt.error is None:
            operations.append(attempt.operation)
            if attempt.operation == "scan":
                client.put(changed[0], "newer")
                client.delete(changed[1])

    with kvd.Client(on_attempt=disturb) as deleter:
        assert deleter.delete_prefix(key, atomic=False) == 9
    assert operations == ["scan", *["batch"] * 2, *["delete"] * 5]
    assert client.count(key) == 0
