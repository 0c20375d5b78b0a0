"""A busy pipeline of the blocking client gathers operations into larger messages."""

import contextlib
import math
from collections.abc import Callable, Iterator
from unittest.mock import Mock

import pytest
from grpc import StatusCode

from kvd import _threads
from kvd._core.pipeline import Pipeline
from kvd._core.runtime import CallError
from kvd.v1 import kv_pb2 as pb

Begin = Callable[[int], Pipeline]


@pytest.fixture
def begin() -> Iterator[Begin]:
    """Begins so many gets on a pipeline that nobody answers."""
    pipeline = Pipeline(Mock())

    def add(count: int) -> Pipeline:
        for _ in range(count):
            call = pipeline.call("get", pb.GetRequest(key=b"k"), _threads.Signal(), 1, math.inf)
            calls.callback(call.close)
            call.send(None)
        return pipeline

    with contextlib.ExitStack() as calls:
        yield add


def send(pipeline: Pipeline) -> int:
    return len(pb.PipelineRequest.FromString(_threads._gather(pipeline)).operations)


@pytest.mark.parametrize(("in_flight", "sent"), [(0, 1), (8, 1), (20, 20)])
def test_only_a_busy_pipeline_waits_for_further_calls(
    begin: Begin, monkeypatch: pytest.MonkeyPatch, in_flight: int, sent: int
) -> None:
    monkeypatch.setattr(_threads, "now", lambda: 0)
    monkeypatch.setattr(_threads, "time", Mock(sleep=lambda _: begin(1)))
    assert send(begin(in_flight)) == in_flight
    assert send(begin(1)) == sent


def test_calls_that_are_stuck_do_not_keep_another_from_being_sent(begin: Begin) -> None:
    assert send(begin(20)) == 20
    assert send(begin(1)) == 1


@pytest.mark.parametrize("has_answered", [False, True])
def test_only_a_stream_that_never_answered_is_refused_as_a_whole(has_answered: bool) -> None:
    pipeline = Pipeline(Mock())
    if has_answered:
        pipeline.on_response(b"")
    pipeline.on_end(CallError(StatusCode.UNIMPLEMENTED, ""))
    assert pipeline.end
    assert (pipeline.end.code == StatusCode.UNAVAILABLE) == has_answered
