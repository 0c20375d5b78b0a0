"""Sends the commit of a transaction function, and again to settle an unknown outcome."""

import weakref
from dataclasses import dataclass

from ..errors import Error, OutcomeUnknownError
from ..results import Settlement
from ..v1 import kv_pb2 as pb
from .arguments import Seconds, wrong_type
from .caller import Caller
from .retry import advice_to_repeat


@dataclass(slots=True)
class Commit:
    items: list[pb.BatchItem]
    result: object
    """What the function returned."""

    async def send(self, caller: Caller, reservation: bytes, timeout: float) -> pb.TransactResponse:
        request = pb.TransactRequest(items=self.items, reservation=reservation)
        try:
            response: pb.TransactResponse = await caller.write("transact", request, timeout)
        except OutcomeUnknownError as error:
            raise self.unsettled(str(error), error.metadata) from None
        return response

    def unsettled(self, message: str, metadata: dict[str, str]) -> OutcomeUnknownError:
        """Returns an error that `settle` takes."""
        advice = advice_to_repeat(metadata.get("request_id"))
        message = message.replace(advice, "find out with client.settle(error)")
        error = OutcomeUnknownError(message, reason="OUTCOME_UNKNOWN", metadata=metadata)
        _unsettled[error] = self
        return error


# Not an attribute of the error, which must stay fit for pickle whatever the function returned.
_unsettled: weakref.WeakKeyDictionary[Error, Commit] = weakref.WeakKeyDictionary()


async def settle(caller: Caller, error: OutcomeUnknownError, timeout: Seconds | None) -> Settlement:
    if not isinstance(error, OutcomeUnknownError):
        raise wrong_type("the error", error, "the OutcomeUnknownError of transact")
    if (commit := _unsettled.get(error)) is None:
        raise ValueError(
            "the error was not raised by transact in this process; "
            "repeat any other write with its request_id"
        )
    if error.request_id is None:
        raise error
    request = pb.TransactRequest(items=commit.items)
    try:
        response = await caller.write("transact", request, timeout, error.request_id)
    except Error as cause:  # Even a refusal says nothing about the first commit.
        raise commit.unsettled(f"the outcome is still unknown: {cause}", error.metadata) from cause
    return Settlement(response.written, commit.result if response.written else None)
