"""The window alone, with writes of 1 MiB that enter at time 0."""

from kvd import _threads
from kvd._core.window import Feedback, SendWindow, Slot


class Burst:
    def __init__(self, deadlines: list[float]) -> None:
        self.window = SendWindow()
        self._slots = {i: Slot(1 << 20, at, _threads.Signal()) for i, at in enumerate(deadlines)}
        for slot in self._slots.values():
            self.window.enter(slot, 0, is_unanswered=False)

    def end(self, feedback: Feedback, time: float) -> list[int]:
        """Ends the writes in flight, and returns those that follow them."""
        for number in self._in_flight():
            self.window.leave(self._slots.pop(number), feedback, time)
        return self._in_flight()

    def _in_flight(self) -> list[int]:
        return [number for number, slot in self._slots.items() if slot.admitted.is_set]


def test_only_quick_answers_widen_the_window() -> None:
    burst = Burst([60] * 20)
    assert burst.end("answered", 0.01) == [4, 5, 6, 7, 8]
    assert burst.end("answered", 1) == [9, 10, 11, 12, 13]


def test_writes_that_are_lost_together_halve_the_window_once() -> None:
    burst = Burst([60] * 20)
    assert burst.end("congested", 2) == [4, 5]
    assert burst.window.delay() == 2


def test_without_time_for_the_oldest_write_the_newest_is_sent() -> None:
    burst = Burst([*[2] * 8, 60])
    assert burst.end("answered", 1) == [8]
    assert burst.end("none", 1) == [7]


def test_more_bytes_in_flight_are_expected_to_take_longer() -> None:
    burst = Burst([60])
    burst.window.enter(Slot(3 << 20, 60, _threads.Signal()), 0, is_unanswered=False)
    burst.end("answered", 0.125)
    assert burst.window.delay() == 0.375


def test_a_write_of_put_many_may_wait_for_a_later_one_on_the_same_thread() -> None:
    admitted = _threads.Signal()

    async def later() -> bool:
        await _threads.Signal().wait(0.01)
        admitted.set()
        return True

    assert _threads.finish(_threads.Threads().gather([admitted.wait(30), later()])) == [True, True]
