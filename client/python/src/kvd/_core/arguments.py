"""Checks and converts the arguments of the public interface."""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import timedelta

from ..errors import RefusedError
from ..v1 import kv_pb2 as pb

Data = bytes | bytearray | memoryview | str
Seconds = float | timedelta

MAX_KEY_BYTES = 4096
MAX_VALUE_BYTES = 4 << 20
NO_LIMIT = 2**63 - 1
_MAX_TTL_MS = 36_525 * 86_400_000


@dataclass(frozen=True, slots=True)
class Range:
    """The keys of a prefix, from `start` to before `end`. An empty field sets no bound."""

    prefix: Data = b""
    start: Data = b""
    end: Data = b""


def wrong_type(what: str, given: object, wanted: str) -> TypeError:
    return TypeError(f"{what} is of type {type(given).__name__}; give {wanted}")


def too_large(field: str, message: str, limit: int) -> RefusedError:
    reason = "KEY_TOO_LARGE" if field == "key" else "VALUE_TOO_LARGE"
    return RefusedError(message, reason=reason, metadata={"field": field, "limit": str(limit)})


def quoted(key: bytes) -> str:
    return repr(key[:64])[1:] + ("..." if len(key) > 64 else "")


def to_bytes(given: Data, what: str) -> bytes:
    if type(given) is bytes:
        return given
    if isinstance(given, str):
        return given.encode()
    if isinstance(given, (bytes, bytearray, memoryview)):
        return bytes(given)
    raise wrong_type(what, given, "bytes or str")


def to_key(given: Data) -> bytes:
    key = given if type(given) is bytes else to_bytes(given, "the key")
    if not key:
        raise ValueError("the key is empty; a key has at least 1 byte")
    if len(key) > MAX_KEY_BYTES:
        message = f"key is {len(key)} bytes, no cluster takes more than 4 KiB"
        raise too_large("key", message, MAX_KEY_BYTES)
    return key


def list_keys(given: Iterable[Data]) -> list[Data]:
    if isinstance(given, Data):  # Each of its characters would be taken for a key.
        raise wrong_type("the list of keys", given, "a list")
    return list(given)


def to_keys(given: Iterable[Data]) -> list[bytes]:
    return [
        key if type(key) is bytes and 0 < len(key) <= MAX_KEY_BYTES else to_key(key)
        for key in list_keys(given)
    ]


def to_range(given: Data | Range) -> pb.KeyRange:
    given = given if isinstance(given, Range) else Range(given)
    start, end = to_bytes(given.start, "the start"), to_bytes(given.end, "the end")
    if end and start > end:
        raise ValueError(
            f"the range is upside down: its start {quoted(start)} comes after its end "
            f"{quoted(end)}; swap them"
        )
    return pb.KeyRange(prefix=to_bytes(given.prefix, "the prefix"), start=start, end=end)


def to_deleted_prefix(given: Data) -> bytes:
    if prefix := to_bytes(given, "the prefix"):
        return prefix
    raise ValueError("the prefix is empty, which would delete all keys; give 1 byte or more")


def to_atomic(given: bool | None, stale: bool = False) -> bool | None:
    """None is the default, which is atomic wherever the cluster can be. A stale read never is."""
    if given is not None and not isinstance(given, bool):
        raise wrong_type("atomic", given, "True, False or None")
    if given and stale:
        raise ValueError("a stale read cannot be atomic; leave out one of the two options")
    return False if stale else given


def to_limit(given: int | None) -> int:
    return NO_LIMIT if given is None else to_integer(given, "the limit", 1, NO_LIMIT)


def to_value(given: Data) -> bytes:
    value = to_bytes(given, "the value")
    if len(value) > MAX_VALUE_BYTES:
        message = f"value is {len(value)} bytes, no cluster takes more than 4 MiB"
        raise too_large("value", message, MAX_VALUE_BYTES)
    return value


def to_values(given: Iterable[Data]) -> list[bytes]:
    return [
        value if type(value) is bytes and len(value) <= MAX_VALUE_BYTES else to_value(value)
        for value in given
    ]


def to_integer(given: int, what: str, least: int, most: int) -> int:
    if not isinstance(given, int) or isinstance(given, bool):
        raise wrong_type(what, given, "an int")
    if not least <= given <= most:
        raise ValueError(f"{what} is {given}; it is {least} to {most}")
    return given


def to_amount(given: int) -> int:
    return to_integer(given, "the amount", -(2**63), 2**63 - 1)


def to_position(given: int, what: str) -> int:
    return to_integer(given, f"the position `{what}`", 0, 2**64 - 1)


def to_seconds(given: Seconds, what: str) -> float:
    if isinstance(given, timedelta):
        return given.total_seconds()
    if isinstance(given, (int, float)) and not isinstance(given, bool):
        return given
    raise wrong_type(what, given, "seconds or a timedelta")


def to_timeout(given: Seconds) -> float:
    seconds = to_seconds(given, "the timeout")
    if not seconds > 0:
        raise ValueError(f"the timeout is {seconds:g} s; give more than 0, or math.inf for none")
    return seconds


def to_ttl_ms(given: Seconds) -> int:
    ms = to_seconds(given, "the TTL") * 1000
    if not 1 <= ms <= _MAX_TTL_MS:
        raise ValueError(f"the TTL is {ms:.15g} ms; a TTL is 1 ms to 100 years")
    return round(ms)


def format_seconds(seconds: float) -> str:
    return f"{seconds * 1000:.0f}ms" if seconds < 1 else f"{round(seconds, 1):g}s"
