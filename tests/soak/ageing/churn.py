"""Keys that come and go, and backups. No name of a key is used twice."""

import contextlib
import secrets

from caller import Caller
from fleet import Fleet
from harness import await_that
from loads import Outage
from progress import Tally

PREFIX = "churn/"
BATCH = 500
WAVE = 50_000  # Keys that exist at once. They exceed the write buffer, so they reach the files.
QUEUE_LENGTH = 10_000
JOBS_AT_ONCE = 2000
VALUE = "v" * 32


def _new_keys(count: int) -> list[str]:
    """All in one partition."""
    tag = secrets.token_hex(6)
    return [f"{PREFIX}{{{tag}}}{number}" for number in range(count)]


def delete_keys(fleet: Fleet, tally: Tally) -> None:
    with Caller(fleet) as client:
        while owed := tally.owed("deleted keys"):
            wave = [_new_keys(BATCH) for _ in range(0, min(owed, WAVE), BATCH)]
            for keys in wave:
                client.insist(("MSET", *(word for key in keys for word in (key, VALUE))))
            for keys in wave:
                tally.add("deleted keys", _delete(client, keys))


def _delete(client: Caller, keys: list[str]) -> int:
    try:
        deleted = client.ask(("DEL", *keys))
    except Outage:
        return client.insist(("DEL", *keys))
    assert deleted == len(keys), f"{len(keys) - deleted} keys beside {keys[0]} were lost"
    return deleted


def expire_keys(fleet: Fleet, tally: Tally) -> None:
    with Caller(fleet) as client:
        while tally.owed("expired keys"):
            sets = [("SET", key, VALUE, "PX", 2000) for key in _new_keys(100)]
            tally.add("expired keys", client.insist(("MULTI",), *sets, ("EXEC",)).count("OK"))


def queue_jobs(fleet: Fleet, tally: Tally) -> None:
    """Gives up a queue after an unknown outcome."""
    with Caller(fleet) as client:
        while owed := tally.owed("queued jobs"):
            (queue,) = _new_keys(1)
            batches = [[b"job %020d" % job for job in range(first, first + JOBS_AT_ONCE)]
                       for first in range(0, min(owed, QUEUE_LENGTH), JOBS_AT_ONCE)]
            with contextlib.suppress(Outage):
                for jobs in batches:
                    client.ask(("RPUSH", queue, *jobs))
                for jobs in batches:
                    assert client.ask(("LPOP", queue, len(jobs))) == jobs, f"{queue} has other jobs"
                    tally.add("queued jobs", len(jobs))
            client.insist(("DEL", queue))


def await_gone(fleet: Fleet) -> None:
    await_that("the keys have gone", lambda: int(fleet.kvctl(f"count {PREFIX}")) == 0)


def back_up_accounts(fleet: Fleet, tally: Tally) -> None:
    while tally.owed("backups"):
        fleet.kvctl("backup create backups --prefix account/ --no-cut --rate 0")
        tally.add("backups")


def back_up_and_thin(fleet: Fleet) -> None:
    """Thinning verifies the backups that stay."""
    fleet.kvctl("backup create backups --cut --rate 0")
    fleet.kvctl("backup prune backups --keep 3 --keep-weekly 6 --yes")
    kept = len(fleet.rows("backup list backups"))
    assert kept <= 2 * (3 + 6), f"thinning has left {kept} backups of two prefixes"
