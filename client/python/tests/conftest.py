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
    assert (ran.returncode, ran.stderr) == (0, ""), ran.stderr
    return ran.stdout


def _reserve() -> socket.socket:
    """Takes a free port. Nobody else gets it, and a node can listen on it."""
    reserved = socket.socket()
    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reserved.bind(("127.0.0.1", 0))
    return reserved


def kvd_program() -> str:
    built = Path(__file__).parent / "../../../build/release/bin/kvd"
    return os.getenv("KVD_BIN") or (str(built) if built.exists() else "kvd")


@pytest.fixture(scope="session")
def redis_endpoint() -> Iterator[tuple[str, int]]:
    """The Redis port of the node at `endpoint`."""
    with _reserve() as reserved:
        yield reserved.getsockname()


@pytest.fixture(scope="session")
def endpoint(
    tmp_path_factory: pytest.TempPathFactory, redis_endpoint: tuple[str, int]
) -> Iterator[str]:
    folder = tmp_path_factory.mktemp("kvd")
    command = [kvd_program(), "--dev", "--listen", "127.0.0.1:0", "--log-level", "error"]
    command += ["--resp-listen", f"127.0.0.1:{redis_endpoint[1]}"]
    environment = os.environ | {"TMPDIR": str(folder)}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as node:
        try:
            assert node.stdout
            address = node.stdout.readline().strip()
            assert address, "kvd has ended before it served"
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
                node[field] = f"127.0.0.1:{stack.enter_context(_reserve()).getsockname()[1]}"
        file = folder / "cluster.yaml"
        cluster = {"name": "test", "partitions": 16}
        file.write_text(json.dumps({"version": 1, "cluster": cluster, "nodes": nodes}))
        for node in nodes:
            command = [kvd_program(), "-c", str(file), "-n", node["name"], "--log-level", "error"]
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
    with _reserve() as reserved:
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


@pytest.fixture
def silent() -> Iterator[str]:
    """An endpoint that takes connections, and never answers."""
    with _reserve() as reserved:
        reserved.listen()
        yield f"127.0.0.1:{reserved.getsockname()[1]}"
