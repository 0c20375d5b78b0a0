"""The reads of one call of `transact`, through all its runs. Reads of hot keys reserve them."""

from typing import Any

from ..errors import RefusedError
from ..v1 import kv_pb2 as pb
from .caller import Caller
from .runtime import Signal, now
from .writes import MAX_ITEMS

LEAST_TIME = 0.05  # Of a call, even at the deadline.

Found = dict[bytes, pb.GetResponse]


def read_request(keys: list[bytes], **options: Any) -> pb.ReadRequest:
    """The keys are distinct."""
    if len(keys) > MAX_ITEMS:
        raise ValueError(f"the read has {len(keys)} keys, the limit is {MAX_ITEMS}")
    return pb.ReadRequest(keys=keys, **options)


class Reader:
    def __init__(self, caller: Caller, deadline: float) -> None:
        self.caller = caller
        self.deadline = deadline
        self.reservation = b""
        self.may_reserve = True
        self._first_answer: Signal | None = None

    def time_left(self) -> float:
        return max(self.deadline - now(), LEAST_TIME)

    async def read(self, keys: list[bytes]) -> Found:
        """Reads distinct keys at one moment, and reserves them if that is called for."""
        if self.may_reserve and (self.reservation or self.caller.hot_keys.has_any(keys, now())):
            try:
                return await self._reserve(keys)
            except RefusedError as error:
                if error.reason != "PERMISSION_DENIED":
                    raise
                self.may_reserve = False
        return await self.peek(keys)

    async def peek(self, keys: list[bytes], **options: Any) -> Found:
        """Like `read`, but never reserves."""
        return dict(zip(keys, (await self._send(keys, **options)).values, strict=True))

    async def release(self, keys: list[bytes]) -> Found:
        """Ends the reservation of any number of keys, if there is one, and reads their versions."""
        found: Found = {}
        for first in range(0, len(keys), MAX_ITEMS):
            part = keys[slice(first, first + MAX_ITEMS)]
            found |= await self.peek(part, omit_values=True, reservation=self.reservation)
        return found

    async def check(self, items: list[pb.BatchItem]) -> Any:
        """A transaction that writes nothing has no outcome that could be unknown."""
        request = pb.TransactRequest(items=items, reservation=self.reservation)
        return await self.caller.read("transact", request, self.time_left())

    async def _reserve(self, keys: list[bytes]) -> Found:
        # Concurrent reads share the token of the first, or the commit would wait for the others.
        if self._first_answer is None:
            self._first_answer = self.caller.runtime.signal()
        else:
            await self._first_answer.wait(min(self.time_left(), 3600))
        try:
            response = await self._send(keys, reserve=True, reservation=self.reservation)
            self.reservation = response.reservation
        finally:
            self._first_answer.set()
        if response.contended:
            self.caller.hot_keys.add(keys, now())
        else:
            self.caller.hot_keys.forget(keys)
        return dict(zip(keys, response.values, strict=True))

    async def _send(self, keys: list[bytes], **options: Any) -> Any:
        return await self.caller.read("read", read_request(keys, **options), self.time_left())
