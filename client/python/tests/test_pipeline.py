"""Concurrent calls share a pipeline, which gathers them into larger messages while it is busy."""

import asyncio
import contextlib
import math
from collections.abc import Callable, Iterator
from typing import Any
from unittest.mock import Mock

import pytest
from conftest import PATIENCE
from grpc import StatusCode

import kvd
from kvd import _tasks, _threads
from kvd._core.pipeline import Pipeline
from kvd._core.runtime import CallError
from kvd._core.scan import MAX_PAGE_BYTES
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


@pytest.mark.parametrize("until", ["more calls", "answers", "timeout"])
def test_a_busy_pipeline_of_asyncio_waits_and_sends_no_call_that_has_ended_meanwhile(
    monkeypatch: pytest.MonkeyPatch, until: str
) -> None:
    monkeypatch.setattr(_tasks, "_GATHER_FOR", 0 if until == "timeout" else math.inf)

    async def main() -> None:
        requests: asyncio.Queue[bytes] = asyncio.Queue()
        responses: asyncio.Queue[bytes] = asyncio.Queue()
        has_more = asyncio.Event()
        pipeline = Pipeline(Mock(carry=lambda _: has_more.set))
        stream = Mock(write=requests.put, read=responses.get)
        tasks = [asyncio.create_task(_tasks._receive(stream, pipeline, has_more))]

        async def begin(count: int) -> None:
            for _ in range(count):
                call = pipeline.call("put", pb.PutRequest(), _tasks.Signal(), PATIENCE, math.inf)
                tasks.append(asyncio.create_task(call))
            await asyncio.sleep(0)

        async def sent_tags() -> list[int]:
            message = pb.PipelineRequest.FromString(await requests.get())
            return [operation.tag for operation in message.operations]

        await begin(20)
        in_flight = await sent_tags()
        assert len(in_flight) == 20
        await begin(2)
        tasks[-1].cancel()
        if until != "timeout":
            for _ in range(10):
                await asyncio.sleep(0)
            assert requests.empty()
        if until == "more calls":
            await begin(19)
        elif until == "answers":
            answers = [{"tag": tag, "put": pb.PutResponse()} for tag in in_flight]
            responses.put_nowait(pb.PipelineResponse(answers=answers).SerializeToString())
        assert len(await sent_tags()) == (20 if until == "more calls" else 1)

    asyncio.run(asyncio.wait_for(main(), PATIENCE))


def test_concurrent_pages_share_the_pipeline_unless_they_may_be_long(
    key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    shared: list[Any] = []
    call = Pipeline.call

    async def note(pipeline: Pipeline, kind: str, request: Any, *rest: Any) -> Any:
        shared.append(request)
        return await call(pipeline, kind, request, *rest)

    async def main() -> None:
        async with kvd.aio.Client() as client:
            await client.put_many(dict.fromkeys(keys, ""))
            monkeypatch.setattr(Pipeline, "call", note)
            pages = await asyncio.gather(*(client.scan_page(each, limit=10) for each in keys))
            assert [[entry.key for entry in page.entries] for page in pages] == [[k] for k in keys]
            # The first page found its connection unused, and made a call of its own.
            assert {request.prefix for request in shared} >= set(keys[1:])

            shared.clear()
            long = pb.ScanRequest(prefix=keys[0], max_bytes=MAX_PAGE_BYTES)
            await asyncio.gather(*(client._caller.read("scan", long, None) for _ in keys))
            assert not shared

    keys = [f"{key}/{number}".encode() for number in range(8)]
    asyncio.run(main())


@pytest.mark.parametrize("has_answered", [False, True])
def test_only_a_stream_that_never_answered_is_refused_as_a_whole(has_answered: bool) -> None:
    pipeline = Pipeline(Mock())
    if has_answered:
        pipeline.on_response(b"")
    pipeline.on_end(CallError(StatusCode.UNIMPLEMENTED, ""))
    assert pipeline.end
    assert (pipeline.end.code == StatusCode.UNAVAILABLE) == has_answered
