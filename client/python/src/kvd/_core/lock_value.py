"""The value of a lock's key: the holder's name, a space, and 16 random hex digits."""

import os
import re

_LOCK_VALUE = re.compile(rb"(.*) [0-9a-f]{16}", re.DOTALL)


def new_lock_value(holder: bytes) -> bytes:
    return holder + b" " + os.urandom(8).hex().encode()


def holder_of(value: bytes | None) -> bytes | None:
    """A value of another form is returned whole."""
    match = None if value is None else _LOCK_VALUE.fullmatch(value)
    return match[1] if match else value
