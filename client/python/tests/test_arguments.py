"""Bad input. The client's endpoint is dead, so a call that got further would fail otherwise."""

import asyncio
import math
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import kvd

WRONG_CALLS: list[tuple[Callable[[Any], object], type[Exception], str]] = [
    (lambda c: c.put(7, "v"), TypeError, "the key is of type int; give bytes or str"),
    (lambda c: c.put("k", None), TypeError, "the value is of type NoneType"),
    (lambda c: c.get(""), ValueError, "the key is empty"),
    (lambda c: c.get("k" * 4097), kvd.RefusedError, "no cluster takes more than 4 KiB"),
    (lambda c: c.get("k", timeout=0), ValueError, "math.inf for none"),
    (lambda c: c.get_many("key"), TypeError, "the list of keys is of type str"),
    (lambda c: c.delete_many(b"key"), TypeError, "the list of keys is of type bytes"),
    (lambda c: c.put("k", "v", ttl=0), ValueError, "the TTL is 0 ms"),
    (lambda c: c.put("k", "v", ttl=math.nan), ValueError, "a TTL is 1 ms to 100 years"),
    (lambda c: c.put("k", "v", ttl="5s"), TypeError, "seconds or a timedelta"),
    (lambda c: c.put("k", "v", ttl=1, keep_ttl=True), ValueError, "only one of"),
    (lambda c: c.put("k", "v", tll=1), TypeError, "unexpected keyword argument 'tll'"),
    (lambda c: c.put("k", "v", expires_at=0), ValueError, "since 1970"),
    (lambda c: c.put("k", "v", if_version=-1), ValueError, "if_version is -1"),
    (lambda c: c.put("k", "v", if_exists="no"), TypeError, "True or False"),
    (lambda c: c.put("k", "v", request_id="7"), ValueError, "is not a request id"),
    (lambda c: c.delete("k", ttl=1), ValueError, "a deletion takes no expiry"),
    (lambda c: c.increment("k", 1.5), TypeError, "give an int"),
    (lambda c: c.increment("k", 2**63), ValueError, "the amount is"),
    (lambda c: c.touch("k", if_end="later"), ValueError, "none, set, before, after"),
    (lambda c: c.batch([]), ValueError, "the batch is empty"),
    (lambda c: c.batch([("k", "v")]), TypeError, "kvd.Put, Delete"),
    (lambda c: c.batch([kvd.Check("k")]), ValueError, "the check has no condition"),
    (lambda c: c.append("{l}", 7), TypeError, "the value is of type int"),
    (lambda c: c.append("{l}", "v", ttl=1, expires_at=1), ValueError, "only one of"),
    (lambda c: c.batch([kvd.Append("{l}", "")] * 1001), ValueError, "1001 operations"),
    (lambda c: c.batch(kvd.Append("{l}", "", ttl=n) for n in (1, 2)), ValueError, "different exp"),
    (
        lambda c: c.batch(kvd.Append("{l}", "", if_version=n) for n in (1, 2)),
        ValueError,
        "only one",
    ),
    (lambda c: c.transact(lambda t: [t.append("l", ""), t.delete("l")]), ValueError, "counter"),
    (lambda c: c.events("{l}", after=-1), ValueError, "the position `after` is -1"),
    (lambda c: c.follow("{l}", after=b"7"), TypeError, "is of type bytes; give an int"),
    (lambda c: c.follow("{l}", on_outage=asyncio.sleep), TypeError, "on_outage is async"),
    (lambda c: c.trim("{l}", through=None), TypeError, "`through` is of type NoneType"),
    (lambda c: c.session().put("k", "v", if_exists=True), ValueError, "if_exists=False to claim"),
    (lambda c: c.session().put("k", "v", if_exists=None), TypeError, "False, or leave it out"),
    (lambda c: c.scan(start="b", end="a"), ValueError, "upside down"),
    (lambda c: c.scan(limit=0), ValueError, "the limit is 0"),
    (lambda c: c.scan(stale=True, atomic=True), ValueError, "a stale read cannot be atomic"),
    (lambda c: c.get_many(["a"], stale=True, atomic=True), ValueError, "cannot be atomic"),
    (lambda c: c.count(atomic="no"), TypeError, "atomic is of type str"),
    (lambda c: c.read(b"%4096d" % n for n in range(1025)), ValueError, "4 MiB of keys"),
    (lambda c: c.delete_prefix(""), ValueError, "the prefix is empty"),
    (lambda c: c.delete_prefix(None), TypeError, "the prefix is of type NoneType"),
    (lambda c: c.settle(kvd.OutcomeUnknownError("")), ValueError, "not raised by transact"),
    (lambda c: c.lock("k").guard(), ValueError, "acquire it first"),
    (lambda c: c.lock("k", on_lost=asyncio.sleep), TypeError, "on_lost is async"),
    (lambda c: c.mirror("k", atomic="no"), TypeError, "atomic"),
    (lambda c: c.mirror("k", on_change=asyncio.sleep), TypeError, "on_change is async"),
    (lambda c: c.watch("a", key="b"), ValueError, "not both"),
    (lambda c: c.lock("k", ttl=0), ValueError, "the TTL is 0 ms"),
]


@pytest.mark.parametrize(("call", "kind", "words"), WRONG_CALLS)
def test_a_wrong_call_is_refused_before_it_is_sent(
    dead: str, call: Callable[[Any], object], kind: type[Exception], words: str
) -> None:
    with kvd.Client(dead) as client, pytest.raises(kind, match=words):
        call(client)


@pytest.mark.parametrize(
    ("endpoints", "words"),
    [
        ("http://localhost:7400", "is a URL"),
        ("localhost", "has no port"),
        ("localhost:0", "cannot be dialled"),
        ("::1:7400", "needs brackets"),
        ("kvd.example:7400", "is not a loopback address"),
        (" ,", "no endpoint given"),
    ],
)
def test_a_wrong_endpoint_is_refused_when_the_client_opens(endpoints: str, words: str) -> None:
    with pytest.raises(ValueError, match=words):
        kvd.Client(endpoints)


def test_a_tls_file_is_read_when_the_client_opens(tmp_path: Path) -> None:
    file = tmp_path / "ca.pem"
    with pytest.raises(FileNotFoundError, match=f"read {file}: No such file"):
        kvd.Client(ca_file=file)
    file.write_text("nothing")
    with pytest.raises(ValueError, match="not a PEM file"):
        kvd.Client(ca_file=file)


def test_the_environment_counts_only_without_endpoints(
    monkeypatch: pytest.MonkeyPatch, dead: str
) -> None:
    monkeypatch.setenv("KVCTL_TIMEOUT", "soon")
    kvd.Client(dead)
    with pytest.raises(ValueError, match="KVCTL_TIMEOUT: 'soon' is not a duration"):
        kvd.Client()


def test_the_default_endpoint_does_not_stand_in_for_a_context(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.delenv("KVCTL_ENDPOINTS")
    assert kvd.Client()._caller.settings.endpoints == ["127.0.0.1:7400"]  # It is not dialled.
    monkeypatch.setenv("KVCTL_CONTEXT", "production")
    with pytest.raises(ValueError, match="KVCTL_CONTEXT is set"):
        kvd.Client()
