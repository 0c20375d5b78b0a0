"""Keys with parts: the large collections and strings of the Redis port.

The client cannot read their values. Their entries and events raise when the value is used, so that
no program takes it for an empty one. They can be printed, compared and copied like any other.
"""

from dataclasses import dataclass, fields
from typing import Any, NoReturn, cast

from ..errors import RefusedError
from ..results import Entry, Event
from .arguments import quoted


@dataclass(frozen=True, slots=True)
class LargeValue:
    """Takes the place of the value. The callbacks of a mirror get it, as they get no entry."""

    key: bytes
    version: int

    def refuse(self, *_: object, **__: object) -> NoReturn:
        raise RefusedError(
            f"key {quoted(self.key)} is a large collection or string of the Redis port, whose value"
            " this client cannot read; read it with a Redis client, or check has_parts and skip it",
            reason="BAD_REQUEST",
            metadata={"field": "accepts_parts"},
        )

    # Python itself raises for the other uses, because this is not a `bytes`.
    decode = __bytes__ = __len__ = __getitem__ = __add__ = __radd__ = refuse


def large_value(key: bytes, version: int) -> bytes:
    return cast(bytes, LargeValue(key, version))


def held_value(holder: Entry | Event) -> bytes:
    """Returns the value, or the `LargeValue` in its place. It never raises."""
    return cast(bytes, object.__getattribute__(holder, "value"))


def _fields_of(holder: Any) -> dict[str, object]:
    return {each.name: object.__getattribute__(holder, each.name) for each in fields(holder)}


class _RefusesValue:
    __slots__ = ()

    def __getattribute__(self, name: str) -> Any:
        found = object.__getattribute__(self, name)
        return found.refuse() if isinstance(found, LargeValue) else found

    def __repr__(self) -> str:
        listed = ", ".join(f"{name}={each!r}" for name, each in _fields_of(self).items())
        return f"{type(self).__name__}({listed})"

    def __eq__(self, other: object) -> bool:
        return type(other) is type(self) and _fields_of(other) == _fields_of(self)

    def __reduce__(self) -> tuple[type, tuple[object, ...]]:
        return type(self), tuple(_fields_of(self).values())


class LargeEntry(_RefusesValue, Entry):
    __slots__ = ()


class LargeEvent(_RefusesValue, Event):
    __slots__ = ()
