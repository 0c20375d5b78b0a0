"""Turns writes, with their conditions and expiry, into the messages of the protocol."""

import inspect
import math
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from typing import Any, Literal, TypedDict, Unpack, get_args

from ..v1 import kv_pb2 as pb
from . import arguments
from .arguments import Data, Range, Seconds, to_amount, to_integer, to_key, to_ttl_ms, to_value

MAX_ITEMS = 1000
MAX_RANGES = 16
MAX_COMPARED_BYTES = 4096
_EVENT_SUFFIX_BYTES = 21  # The key of an event is the log's name, a slash and 20 digits.


class _NoVersion(int):
    """The 0 that a transaction reports as its version. As a condition it would mean "absent"."""


NO_VERSION = _NoVersion()

_INSTEAD_OF_NONE = {
    "if_version": 'a version, or 0 for "absent"',
    "if_value": 'a value, or if_version=0 for "absent"',
    "if_exists": 'True, or False for "absent"',
    "if_end": '"none", "set", "before" or "after"',
}


class Conditions(TypedDict, total=False):
    """A write is applied only if all its conditions hold. None is not a condition, but an error."""

    if_version: int
    """The key has this version. 0: it is absent."""
    if_value: Data
    """The key exists and has this value."""
    if_exists: bool
    """True: the key exists. False: it is absent."""


class _Expiry(Conditions, total=False):
    ttl: Seconds | None
    """The key expires so long after the write."""
    expires_at: datetime | float | None
    """The key expires at this time, which is a datetime or seconds since 1970."""


class PutTerms(_Expiry, total=False):
    """The conditions and the expiry of a put or an increment."""

    keep_ttl: bool | None
    """The key keeps its expiry time."""
    ttl_if_new: Seconds | None
    """Like `ttl` if the write creates the key, and otherwise like `keep_ttl`."""


class TouchTerms(_Expiry, total=False):
    """The conditions and the expiry of a touch."""

    if_end: Literal["none", "set", "before", "after"]
    """The key has no expiry time, has one, or has one before or after the new one."""


class AppendTerms(_Expiry, total=False):
    """The expiry of an event, and the conditions on the counter of its log."""


def names_its_terms[Function: Callable[..., Any]](function: Function) -> Function:
    """Lets `help` and `inspect` show each keyword of a final `**terms: Unpack[...]`."""
    signature = inspect.signature(function)
    *parameters, terms = signature.parameters.values()
    for name, kind in get_args(terms.annotation)[0].__annotations__.items():
        default = ... if name in _INSTEAD_OF_NONE else None
        parameters.append(
            inspect.Parameter(name, terms.KEYWORD_ONLY, default=default, annotation=kind)
        )
    vars(function)["__signature__"] = signature.replace(parameters=parameters)
    return function


class Item:
    """One write of a batch or a transaction."""

    def __init__(self, action: str, key: Data, terms: Mapping[str, Any], **fields: Any) -> None:
        self.key = to_key(key)
        self._bytes = len(self.key) + len(fields.get("value", b""))
        if action in ("put", "delete") and _is_plain(terms):
            self._message = _make(pb.BatchItem, self.key, terms, **{action: fields})
        else:
            self._message = pb.BatchItem(key=self.key, write=_key_write(action, terms, fields))
            self._bytes += len(self._message.write.if_value)


class Put(Item):
    """Gives a key a value."""

    @names_its_terms
    def __init__(self, key: Data, value: Data, **terms: Unpack[PutTerms]) -> None:
        value = to_value(value)
        if terms:
            super().__init__("put", key, terms, value=value)
            return
        # This is the usual item, for which the general way takes three times as long.
        message = self._message = pb.BatchItem()
        message.key = self.key = to_key(key)
        message.put.value = value
        self._bytes = len(self.key) + len(value)


class Delete(Item):
    """Deletes a key."""

    @names_its_terms
    def __init__(self, key: Data, **conditions: Unpack[Conditions]) -> None:
        super().__init__("delete", key, conditions)


class Increment(Item):
    """Adds to a decimal number, where absent is 0. The outcome has no sum."""

    @names_its_terms
    def __init__(self, key: Data, by: int = 1, **terms: Unpack[PutTerms]) -> None:
        super().__init__("increment", key, terms, by=to_amount(by))


class Touch(Item):
    """Sets or removes the expiry time of a key. An absent key counts as a failed condition."""

    @names_its_terms
    def __init__(self, key: Data, **terms: Unpack[TouchTerms]) -> None:
        super().__init__("touch", key, terms)


class Check(Item):
    """Writes nothing, but its conditions must hold."""

    @names_its_terms
    def __init__(self, key: Data, **conditions: Unpack[Conditions]) -> None:
        super().__init__("check", key, conditions)


class Append(Item):
    """Appends an event to an event log. The expiry is the event's. Conditions test the counter.

    The events of one log keep the order of their items, and must all have the same expiry.
    """

    @names_its_terms
    def __init__(self, log: Data, value: Data, **terms: Unpack[AppendTerms]) -> None:
        value = to_value(value)
        super().__init__("append", log, terms, values=[value])
        self._bytes += _EVENT_SUFFIX_BYTES + len(value)


class RangeCheck(Item):
    def __init__(self, **condition: Any) -> None:
        self.key, self._bytes = b"", 0
        self._message = pb.BatchItem(range=pb.RangeCheck(**condition))


class CheckEmpty(RangeCheck):
    """Only in a transaction: the range must have no key, before the transaction's own writes."""

    def __init__(self, prefix: Data = b"", *, start: Data = b"", end: Data = b"") -> None:
        super().__init__(empty=arguments.to_range(Range(prefix, start, end)))


def request(action: str, key: Data, terms: Mapping[str, Any], **fields: Any) -> tuple[str, Any]:
    """Returns the kind of operation that writes one key, and its message."""
    key = to_key(key)
    if action in _PLAIN and (not terms or (action != "increment" and _is_plain(terms))):
        return action, _make(_PLAIN[action], key, terms, **fields)
    return "write", pb.WriteRequest(key=key, write=_key_write(action, terms, fields))


def item_messages(whole: str, given: Iterable[Item]) -> list[pb.BatchItem]:
    """Returns the items in the protocol's order. `whole` is "batch" or "transaction"."""
    appends: list[Append] = []
    others: list[Item] = []
    ranges: list[Item] = []
    for item in given:
        if not isinstance(item, Item):
            raise arguments.wrong_type(
                "an item", item, "kvd.Put, Delete, Increment, Touch, Append or Check"
            )
        if isinstance(item, Append):
            appends.append(item)
        else:
            (ranges if isinstance(item, RangeCheck) else others).append(item)
    if ranges and whole == "batch":
        raise ValueError("a batch cannot check a range; use transact_items")
    keys = len(appends) + len(others)
    if not (keys or ranges):
        raise ValueError(f"the {whole} is empty; it has 1 operation to {MAX_ITEMS}")
    if keys > MAX_ITEMS:
        raise ValueError(f"the {whole} has {keys} operations, the limit is {MAX_ITEMS}")
    if (size := size_of(appends + others)) > arguments.MAX_VALUE_BYTES:
        message = f"{whole} is {size} bytes, the limit is 4 MiB"
        raise arguments.too_large("items", message, arguments.MAX_VALUE_BYTES)
    return [*_merge_appends(appends), *[item._message for item in others + ranges]]


def size_of(items: Iterable[Item]) -> int:
    return sum([item._bytes for item in items])


def _merge_appends(appends: Iterable[Append]) -> Iterable[pb.BatchItem]:
    """Returns one item for each log, because the keys of a request must be distinct."""
    merged: dict[bytes, pb.BatchItem] = {}
    for append in appends:
        if append.key in merged:
            _check_same_terms(append.key, merged[append.key].write, append._message.write)
        merged.setdefault(append.key, pb.BatchItem()).MergeFrom(append._message)
    return merged.values()


def _check_same_terms(log: bytes, earlier: pb.KeyWrite, later: pb.KeyWrite) -> None:
    if (earlier.ttl_ms, earlier.expires_at_ms) != (later.ttl_ms, later.expires_at_ms):
        raise ValueError(
            f"two appends to the log {arguments.quoted(log)} have a different expiry; not written; "
            "give them the same ttl or expires_at, or append them in separate calls"
        )
    for name in "if_version", "if_value", "if_exists":
        in_both = earlier.HasField(name) and later.HasField(name)
        if in_both and getattr(earlier, name) != getattr(later, name):
            raise ValueError(
                f"two appends to the log {arguments.quoted(log)} have a different {name}; not "
                "written; conditions test the counter before all appends, so give only one"
            )


def _is_plain(terms: Mapping[str, Any]) -> bool:
    return terms.keys() <= {"if_version"}


def _make(kind: Any, key: bytes, terms: Mapping[str, Any], **fields: Any) -> Any:
    if "if_version" in terms:
        _refuse_none("if_version", terms["if_version"])
        fields["if_version"] = _version(terms["if_version"])
    return kind(key=key, **fields)


def _key_write(action: str, terms: Mapping[str, Any], fields: Mapping[str, Any]) -> pb.KeyWrite:
    write: dict[str, Any] = {action: dict(fields)}
    for name, given in terms.items():
        if name not in _TERMS:
            raise TypeError(f"unexpected keyword argument {name!r}")
        _refuse_none(name, given)
        if given is None or (name == "keep_ttl" and given is False):
            continue
        if name not in _TERMS_OF[action].__optional_keys__:
            raise ValueError(_misplaced(action, name))
        field, convert = _TERMS[name]
        (write[action] if name == "if_end" else write)[field] = convert(given)
    if sum("ttl" in field or "expires" in field for field in write) > 1:
        raise ValueError("give only one of ttl, expires_at, keep_ttl and ttl_if_new")
    if action == "check" and len(write) == 1:
        raise ValueError("the check has no condition; give it one at least")
    return pb.KeyWrite(**write)


def _refuse_none(term: str, given: object) -> None:
    if given is None and term in _INSTEAD_OF_NONE:
        raise TypeError(
            f"the condition {term} is None; give {_INSTEAD_OF_NONE[term]}, "
            f"or leave {term} out to write without it"
        )


def _misplaced(action: str, term: str) -> str:
    if term == "if_end":
        return "only a touch takes the condition if_end; leave it out"
    if action == "touch":
        return "a touch cannot keep the end of the key; give it a TTL, an end, or no expiry"
    if action == "append":
        return f"an append always makes a new key, so it takes no {term}; give ttl or expires_at"
    return f"a {'deletion' if action == 'delete' else action} takes no expiry; leave it out"


def _version(given: int) -> int:
    if isinstance(given, _NoVersion):
        raise ValueError(
            "if_version comes from a transaction, which returns no version; "
            'read the version with get_entry, or give 0 for "absent"'
        )
    return to_integer(given, "if_version", 0, 2**64 - 1)


def _flag(given: bool) -> bool:
    if not isinstance(given, bool):
        raise arguments.wrong_type("if_exists or keep_ttl", given, "True or False")
    return given


def _compared(given: Data) -> bytes:
    value = arguments.to_bytes(given, "if_value")
    if len(value) > MAX_COMPARED_BYTES:
        raise ValueError(
            f"the value to compare is {len(value)} bytes, the limit is 4 KiB; "
            "compare the version instead"
        )
    return value


def _end_ms(given: datetime | float) -> int:
    if not isinstance(given, (datetime, int, float)):
        raise arguments.wrong_type("expires_at", given, "a datetime or seconds since 1970")
    seconds = given.timestamp() if isinstance(given, datetime) else given
    if not 1 <= seconds * 1000 < math.inf:
        raise ValueError(f"the end is {seconds}; an end is a positive number of seconds since 1970")
    return round(seconds * 1000)


def _if_end(given: str) -> str:
    if given not in ("none", "set", "before", "after"):
        raise ValueError(f"if_end: {given!r} is not one of none, set, before, after")
    return f"IF_END_{given.upper()}"


_PLAIN = {"put": pb.PutRequest, "delete": pb.DeleteRequest, "increment": pb.IncrementRequest}
_TERMS_OF: dict[str, Any] = {
    "put": PutTerms,
    "increment": PutTerms,
    "touch": TouchTerms,
    "append": AppendTerms,
    "delete": Conditions,
    "check": Conditions,
}
_TERMS: dict[str, tuple[str, Any]] = {
    "if_version": ("if_version", _version),
    "if_value": ("if_value", _compared),
    "if_exists": ("if_exists", _flag),
    "if_end": ("if_end", _if_end),
    "ttl": ("ttl_ms", to_ttl_ms),
    "expires_at": ("expires_at_ms", _end_ms),
    "keep_ttl": ("keep_ttl", _flag),
    "ttl_if_new": ("ttl_if_new_ms", to_ttl_ms),
}
