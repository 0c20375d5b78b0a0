"""Decides whether, where and when an operation is tried again, and with which error it ends."""

import random

from ..errors import Error, OutcomeUnknownError, RefusedError, TimedOutError, UnreachableError
from .arguments import format_seconds
from .request_ids import RequestId
from .status import MOVE_ON

_LAST_MOMENT = 0.05
_MOST_FIRST_ROUNDS = 6

# The program's own random numbers stay as it has seeded them.
jitter = random.SystemRandom().uniform


def advice_to_repeat(request_id: object) -> str:
    return f"repeat it with request_id='{request_id}'"


class Retry:
    """The attempts of one operation. It is made at their first failure."""

    def __init__(self, timeout: float, write: RequestId | None, *, sent_before: bool) -> None:
        self.passed_over: set[str] = set()
        self.patience = 1
        """The factor on the time of an attempt."""
        self.is_unanswered = False
        """An attempt of the write may have been applied."""
        self.is_over = False
        self.write = write
        self.not_sent_to: str | None = None
        """The node in whose window the write waited when its time ran out."""
        self._timeout = timeout
        self._sent_before = sent_before
        self._last: Error | None = None
        self._refusal: Error | None = None
        self._not_admitted: RefusedError | None = None
        self._unreachable: dict[str, str] = {}
        self._rounds = 0
        self._pause = 0.005

    def on_error(self, error: Error, address: str, *, timed_out: bool) -> float:
        """Notes a failed attempt, and returns the pause before the next one."""
        self._last = error
        self.is_unanswered |= isinstance(error, OutcomeUnknownError)
        if timed_out:
            self._slow_down()
        if isinstance(error, RefusedError):
            self._refusal = error
            if error.reason == "OVERLOADED" and error.retry_after:
                return error.retry_after
            if error.reason == "BASE_TOO_OLD" and self._takes_new_base(error):
                return 0
            self.is_over = error.reason not in MOVE_ON
        self.passed_over.add(address)
        return 0

    def on_unreachable(self, address: str, why: str, refusal: RefusedError | None = None) -> None:
        """Notes an address to which nothing was sent. `refusal` is that of the `ClusterGuard`."""
        if refusal and not self._has_met_old_node():
            self._not_admitted = refusal
        self.passed_over.add(address)
        if why == "no answer":
            self._slow_down()
            self._unreachable.setdefault(address, why)  # The end of the time may have cut it short.
        else:
            self._unreachable[address] = why

    def begin_again(self, *, has_connected: bool) -> float:
        """Ends a round in which all nodes have failed, and returns the pause before the next."""
        self.passed_over.clear()
        self._rounds += 1
        whys = set(self._unreachable.values())
        if not has_connected and "no answer" not in whys:
            # A balancer that closes the connection may have a live target too.
            self.is_over = whys == {"connection refused"} or self._rounds >= _MOST_FIRST_ROUNDS
        self.is_over |= self._has_met_old_node() and self._last is None
        return self.back_off()

    def back_off(self) -> float:
        """Returns a pause, which grows with each call."""
        longest, self._pause = self._pause, min(2 * self._pause, 0.05)
        return longest * jitter(0.5, 1)

    def may_go_on(self, time_left: float) -> bool:
        """A refused write is not sent at the last moment, because its outcome would get unknown."""
        is_refused_write = self.write and self._refusal and not self.is_unanswered
        return not self.is_over and time_left > (_LAST_MOMENT if is_refused_write else 0)

    def conclude(self) -> Error:
        if self.not_sent_to and not (self.is_unanswered or self._sent_before or self._refusal):
            return TimedOutError(
                f"not sent, because earlier writes to {self.not_sent_to} took all the time; "
                "send less at once, or raise the timeout"
            )
        last = self._last
        if last is None:
            whys = ", ".join(f"{address} {why}" for address, why in self._unreachable.items())
            error = self._not_admitted or UnreachableError(
                f"no endpoint answered: {whys or 'out of time'}"
            )
            return self._unknown(error, False) if self._sent_before and not self.is_over else error
        is_forgotten = last.reason == "BASE_TOO_OLD"
        if self.is_unanswered or (self._sent_before and (is_forgotten or not self.is_over)):
            return self._unknown(last, is_forgotten)
        if refusal := self._refusal or self._not_admitted:
            return refusal
        if isinstance(last, TimedOutError):
            return TimedOutError(f"no answer after {format_seconds(self._timeout)} ({last})")
        return UnreachableError(f"no endpoint answered: {last}")

    def _has_met_old_node(self) -> bool:
        return self._not_admitted is not None and self._not_admitted.reason == "NODE_TOO_OLD"

    def _slow_down(self) -> None:
        self.patience = min(2 * self.patience, 64)

    def _takes_new_base(self, refusal: Error) -> bool:
        base = refusal.metadata.get("base", "")
        if not self.write or self.is_unanswered or self._sent_before or not base.isdecimal():
            return False
        old, self.write.base = self.write.base, int(base)
        return old != self.write.base

    def _unknown(self, last: Error, is_forgotten: bool) -> Error:
        why = last if self.is_over else f"no answer after {format_seconds(self._timeout)} ({last})"
        before = "but it was sent before: " if isinstance(last, RefusedError) else ""
        has_id = self.write is not None and not is_forgotten
        without_id = "read the key" if is_forgotten else "it is safe to repeat the call"
        advice = advice_to_repeat(self.write) if has_id else without_id
        return OutcomeUnknownError(
            f"{why}; {before}the write may or may not be applied; {advice}",
            reason="OUTCOME_UNKNOWN",
            metadata=last.metadata | ({"request_id": str(self.write)} if has_id else {}),
        )
