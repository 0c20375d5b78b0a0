"""A series of lone calls of the blocking client takes a standing stream."""

import contextlib
import math
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock

import grpc
import pytest
from conftest import PATIENCE, eventually, run_program
from test_reconnects import tunnel_to

import kvd
from kvd import _fork, _standing, _threads
from kvd._core import pipeline
from kvd._core.cluster_guard import ping
from kvd._core.runtime import CallError, DisconnectedError, open_channel
from kvd._grpc_internals import DirectStream, is_connected
from kvd._standing import StandingStreams

Streams = list[DirectStream]


@pytest.fixture(autouse=True)
def streams(monkeypatch: pytest.MonkeyPatch) -> Streams:
    """Gets the stream of each exchange. Every call counts as a part of a series."""
    used: Streams = []
    original = DirectStream.exchange

    def record(stream: DirectStream, message: bytes) -> bytes:
        used.append(stream)
        return original(stream, message)

    monkeypatch.setattr(_standing, "_SERIES_CALLS", 1)
    monkeypatch.setattr(DirectStream, "exchange", record)
    return used


@pytest.fixture(scope="module")
def echo_address() -> Iterator[str]:
    command = [sys.executable, str(Path(__file__).with_name("echo_server.py"))]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        assert server.stdout
        yield f"127.0.0.1:{int(server.stdout.readline())}"


@pytest.fixture
def echo(echo_address: str) -> Iterator[StandingStreams]:
    with open_channel(grpc, echo_address, None) as channel:
        yield (standing := StandingStreams(channel))
        standing.end_idle()


def exchange(standing: StandingStreams, message: bytes, seconds: float) -> bytes | None:
    return standing.exchange(lambda: message, seconds, Mock())


def test_calls_share_a_stream_and_get_their_own_answers(
    client: kvd.Client, key: str, streams: Streams
) -> None:
    def shares_a_stream() -> bool:
        streams.clear()
        total = client.increment(key).value
        assert client.get(key) == b"%d" % total
        return len(streams) == 2 and streams[0] is streams[1]

    eventually(shares_a_stream)
    assert [entry.key for entry in client.scan(key)] == [key.encode()]
    client.put(key, "text")
    with pytest.raises(kvd.RefusedError) as refused:
        client.increment(key)
    assert refused.value.reason == "BAD_REQUEST"


def test_calls_with_pauses_between_them_open_no_stream(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()
    monkeypatch.setattr(_standing, "now", Mock(side_effect=range(1, 10)))
    standing, encode = StandingStreams(Mock()), Mock()
    assert [standing.exchange(encode, 1, Mock()) for _ in range(5)] == [None] * 5
    encode.assert_not_called()


def test_a_stream_serves_only_calls_that_its_deadline_and_its_size_suit(
    echo: StandingStreams, streams: Streams, monkeypatch: pytest.MonkeyPatch
) -> None:
    def is_reused(at: float, seconds: float = PATIENCE, message: bytes = b"m") -> bool:
        monkeypatch.setattr(_standing, "now", lambda: at)
        assert exchange(echo, message, seconds) == message
        return streams[-1] in streams[:-1]

    assert [is_reused(0), is_reused(0.04), is_reused(0.06)] == [False, True, False]
    assert not is_reused(0.06, seconds=PATIENCE - 0.1)
    assert [is_reused(1, message=bytes(200_000)) for _ in range(3)] == [False, True, False]


@pytest.mark.parametrize(
    ("has_answered", "message", "code"),
    [
        (False, b"PERMISSION_DENIED", grpc.StatusCode.PERMISSION_DENIED),
        (True, b"PERMISSION_DENIED", grpc.StatusCode.UNAVAILABLE),
        (True, b"RESOURCE_EXHAUSTED", grpc.StatusCode.RESOURCE_EXHAUSTED),
        (False, b"INTERNAL", grpc.StatusCode.UNAVAILABLE),
        (True, b"end", grpc.StatusCode.UNAVAILABLE),
    ],
)
def test_the_end_of_a_stream_fails_its_call_and_not_the_next(
    echo: StandingStreams,
    monkeypatch: pytest.MonkeyPatch,
    has_answered: bool,
    message: bytes,
    code: grpc.StatusCode,
) -> None:
    monkeypatch.setattr(_standing, "now", lambda: 0)
    if has_answered:
        exchange(echo, b"first", PATIENCE)
    with pytest.raises(CallError) as raised:
        exchange(echo, message, PATIENCE)
    assert raised.value.code == code
    assert exchange(echo, b"next", PATIENCE) == b"next"


def test_silence_ends_a_call(echo: StandingStreams) -> None:
    with pytest.raises(CallError) as raised:
        exchange(echo, b"hang", 0.01)
    assert raised.value.code == grpc.StatusCode.DEADLINE_EXCEEDED


def test_an_interrupted_call_leaves_its_stream_to_no_other(echo_address: str) -> None:
    """After any interrupted call gRPC never shuts down, so this process could no longer fork."""
    program = f"""
        import grpc, signal
        from kvd import _standing
        from kvd._core.runtime import open_channel

        def interrupt(_, frame):
            if frame.f_code.co_name == "_await_event":
                raise KeyboardInterrupt
            signal.setitimer(signal.ITIMER_REAL, 0.05)

        def exchange(message):
            return standing.exchange(lambda: message, {PATIENCE}, lambda: None)

        _standing._SERIES_CALLS, _standing.now = 1, lambda: 0
        signal.signal(signal.SIGALRM, interrupt)
        with open_channel(grpc, "{echo_address}", None) as channel:
            standing = _standing.StandingStreams(channel)
            exchange(b"first")
            try:
                signal.setitimer(signal.ITIMER_REAL, 0.05)
                exchange(b"hang")
            except KeyboardInterrupt:
                print(exchange(b"next"))
            standing.end_idle()
    """
    assert run_program(program) == "b'next'\n"


def test_a_channel_with_interceptors_gets_no_stream(endpoint: str) -> None:
    with open_channel(grpc, endpoint, None) as channel:
        intercepted = grpc.intercept_channel(channel, Mock(spec=grpc.UnaryUnaryClientInterceptor))
        assert DirectStream.open(intercepted, pipeline.METHOD, 1) is None


def test_a_short_timeout_is_not_exceeded_by_a_stream(
    client: kvd.Client, key: str, streams: Streams, monkeypatch: pytest.MonkeyPatch
) -> None:
    client.get(key)
    streams.clear()
    monkeypatch.setattr(client._caller, "silence_limit", lambda *_: PATIENCE)
    assert client.put(key, "v")
    assert (client.get(key), streams) == (b"v", [])
    assert client.get(key, timeout=math.inf) == b"v"
    assert streams


def test_the_failed_first_attempt_of_a_get_is_followed_by_another(
    client: kvd.Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def is_repeated() -> bool:
        """On a busy machine, a get may find its connection replaced, and take no short path."""
        with monkeypatch.context() as patch:
            patch.setattr(_threads.Link, "exchange", broken := Mock(side_effect=CallError.closed()))
            assert client.get(key, timeout=math.inf) == b"v"
        return broken.call_count == 1

    client.put(key, "v")
    eventually(is_repeated)


def test_no_stream_is_opened_after_the_connection_is_lost(endpoint: str, streams: Streams) -> None:
    """gRPC would make a new connection, which may lead to another cluster."""
    with tunnel_to(endpoint) as (address, accepted):
        with _fork.gate:
            link = _threads.Link(address, None)
        with contextlib.closing(link):
            _threads.finish(ping(link, PATIENCE))
            accepted[0].shutdown(socket.SHUT_RDWR)
            eventually(lambda: not is_connected(link._channel))
            for writes in False, True:
                with pytest.raises(DisconnectedError):
                    link.exchange(lambda: b"", PATIENCE, writes)
        assert (len(accepted), streams) == (1, [])


@pytest.mark.parametrize("is_dropped", [False, True])
def test_an_idle_stream_does_not_spoil_a_fork(key: str, is_dropped: bool) -> None:
    program = f"""
        import gc, kvd, kvd._standing, os
        kvd._standing._SERIES_CALLS = 1
        client = kvd.Client()
        for _ in range(2):
            client.increment("{key}")
            if {is_dropped}:
                client = kvd.Client()
                gc.collect()
            if child := os.fork():
                os.waitpid(child, 0)
            else:
                print(client.increment("{key}").value, flush=True)
                os._exit(0)
    """
    assert run_program(program).split() == ["2", "4"]
