"""A cluster from `kvd --dev` for all tests, and a prefix of keys for each."""

import contextlib
import json
import os
import socket
import subprocess
import sys
import textwrap
import time
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

import kvd

PATIENCE = 60  # Seconds. Machines that run tests are busy.


def eventually(holds: Callable[[], object]) -> None:
    until = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < until
        time.sleep(0.01)


def run_program(program: str) -> str:
    """Runs Python in a process of its own, which must not complain. Returns what it prints."""
    command = [sys.executable, "-c", textwrap.dedent(program)]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    assert (ran.returncode, ran.stderr) == (0, "")
    return ran.stdout


def _reserve(port: int) -> socket.socket:
    """Nobody else gets the port, and a node can listen on it."""
    reserved = socket.socket()
    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        reserved.bind(("127.0.0.1", port))
    except OSError:
        reserved.close()
        raise
    return reserved


def _reserve_neighbours() -> tuple[socket.socket, socket.socket]:
    while True:
        first = _reserve(0)
        try:
            return first, _reserve(first.getsockname()[1] + 1)
        except OSError:
            first.close()


def _kvd() -> str:
    built = Path(__file__).parent / "../../../build/release/bin/kvd"
    return os.getenv("KVD_BIN") or (str(built) if built.exists() else "kvd")


@pytest.fixture(scope="session")
def redis_endpoint() -> Iterator[tuple[str, int]]:
    """The Redis port of the node at `endpoint`."""
    with _reserve(0) as reserved:
        yield reserved.getsockname()


@pytest.fixture(scope="session")
def endpoint(
    tmp_path_factory: pytest.TempPathFactory, redis_endpoint: tuple[str, int]
) -> Iterator[str]:
    folder = tmp_path_factory.mktemp("kvd")
    for_clients, for_peers = _reserve_neighbours()
    address = f"127.0.0.1:{for_clients.getsockname()[1]}"
    command = [_kvd(), "--dev", "--listen", address, "--log-level", "error"]
    command += ["--resp-listen", f"127.0.0.1:{redis_endpoint[1]}"]
    environment = os.environ | {"TMPDIR": str(folder)}
    with (
        for_clients,
        for_peers,
        subprocess.Popen(command, env=environment, stdout=subprocess.PIPE) as node,
    ):
        try:
            assert node.stdout
            assert address.encode() in node.stdout.readline()
            yield address
        finally:
            node.terminate()
            node.communicate()


@pytest.fixture(scope="module")
def three_nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[dict[str, str]]]:
    """Their entries in the cluster file. They may still be starting."""
    folder = tmp_path_factory.mktemp("cluster")
    with contextlib.ExitStack() as stack:
        nodes = [{"name": name, "data_dir": str(folder / name)} for name in ("n1", "n2", "n3")]
        for node in nodes:
            for field in "address", "peer_address", "http_listen":
                node[field] = f"127.0.0.1:{stack.enter_context(_reserve(0)).getsockname()[1]}"
        file = folder / "cluster.yaml"
        cluster = {"name": "test", "partitions": 16}
        file.write_text(json.dumps({"version": 1, "cluster": cluster, "nodes": nodes}))
        for node in nodes:
            command = [_kvd(), "-c", str(file), "-n", node["name"], "--log-level", "error"]
            stack.callback(stack.enter_context(subprocess.Popen(command)).kill)
        yield nodes


@pytest.fixture(autouse=True)
def _environment(monkeypatch: pytest.MonkeyPatch, endpoint: str) -> None:
    for name in [name for name in os.environ if name.startswith("KVCTL_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("KVCTL_ENDPOINTS", endpoint)
    monkeypatch.setenv("KVCTL_TIMEOUT", f"{PATIENCE}s")


@pytest.fixture
def client(_environment: None) -> Iterator[kvd.Client]:
    with kvd.Client() as opened:
        yield opened


@pytest.fixture
def key() -> str:
    return uuid.uuid4().hex


@pytest.fixture
def dead() -> Iterator[str]:
    """An endpoint that refuses connections."""
    with _reserve(0) as reserved:
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


@pytest.fixture
def silent() -> Iterator[str]:
    """An endpoint that takes connections, and never answers."""
    with _reserve(0) as reserved:
        reserved.listen()
        yield f"127.0.0.1:{reserved.getsockname()[1]}"
