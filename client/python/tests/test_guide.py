"""Runs the examples of client/guide.md, each on an empty node of its own."""

import contextlib
import json
import os
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from conftest import _reserve, kvd_program, run_program

import kvd

PAGE = (Path(__file__).parents[2] / "guide.md").read_text(encoding="utf-8")
EXAMPLES = {
    section.partition("\n")[0]: "\n".join(blocks)
    for section in re.split(r"^#+ (?=.*\n\n)", PAGE, flags=re.MULTILINE)
    if (blocks := re.findall(r"```python\n(.*?)```", section, re.DOTALL))
}
BEGINNING = EXAMPLES.pop("Connecting")
SHORT_TIMEOUT = 3  # Seconds. A call to a frozen node fails after this time.


@pytest.fixture
def node(_environment: None, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[int]:
    """Starts an empty node, to which `kvd.Client()` connects, and returns its process id.

    `kvd --dev` would not do, because it runs the node in a child process.
    """
    with contextlib.ExitStack() as stack:
        entry = {"name": "n1", "data_dir": str(tmp_path / "n1"), "http_listen": ""}
        for field in "address", "peer_address":
            entry[field] = f"127.0.0.1:{stack.enter_context(_reserve()).getsockname()[1]}"
        file = tmp_path / "cluster.yaml"
        cluster = {"name": "guide", "partitions": 16}
        file.write_text(json.dumps({"version": 1, "cluster": cluster, "nodes": [entry]}))
        command = [kvd_program(), "-c", str(file), "-n", "n1", "--log-level", "error"]
        process = stack.enter_context(subprocess.Popen(command))
        stack.callback(process.kill)
        monkeypatch.setenv("KVCTL_ENDPOINTS", entry["address"])
        with kvd.Client() as client:
            client.wait_ready()
        yield process.pid


@contextlib.contextmanager
def after_example(title: str) -> Iterator[dict[str, Any]]:
    """Runs an example in this process, and returns the names that it has defined."""
    names: dict[str, Any] = {}
    exec(BEGINNING + EXAMPLES[title], names)
    with names["client"]:
        yield names


def freeze(node: int) -> None:
    os.kill(node, signal.SIGSTOP)
    os.waitpid(node, os.WUNTRACED)


def lose_next_answer(client: kvd.Client, method: str, node: int) -> list[kvd.Error]:
    """Makes the next `increment` or `transact` of the client end with an unknown outcome.

    The node is frozen just before the write is sent, and continues once the call has timed out.
    The returned list receives the error.
    """
    original, errors = getattr(client, method), list[kvd.Error]()

    def freezing_at_its_end(function: Callable[[kvd.Transaction], object]) -> object:
        def run(transaction: kvd.Transaction) -> object:
            result = function(transaction)
            freeze(node)
            return result

        return run

    def interrupted(argument: Any) -> object:
        delattr(client, method)
        try:
            if method == "transact":
                return original(freezing_at_its_end(argument), timeout=SHORT_TIMEOUT)
            freeze(node)
            return original(argument, timeout=SHORT_TIMEOUT)
        except kvd.OutcomeUnknownError as error:
            errors.append(error)
            raise
        finally:
            os.kill(node, signal.SIGCONT)

    setattr(client, method, interrupted)
    return errors


def test_no_example_is_overlooked() -> None:
    assert len(EXAMPLES) + 1 == PAGE.count("```python")


@pytest.mark.usefixtures("node")
@pytest.mark.parametrize("title", EXAMPLES)
def test_each_example_runs_by_itself_and_prints_what_its_comments_say(title: str) -> None:
    program = BEGINNING + EXAMPLES[title]
    promised = re.findall(r"print\(.*\)  # (.*)", program)
    assert len(promised) == program.count("print(") > 0

    assert run_program(program).splitlines() == promised


def test_a_visit_with_an_unknown_outcome_counts_once(node: int) -> None:
    with after_example("Unknown outcomes") as names:
        errors = lose_next_answer(names["client"], "increment", node)

        assert names["count_visit"]("visits") == 2
        assert len(errors) == 1
        assert names["client"].get("visits") == b"2"


def test_a_transfer_that_is_repeated_after_an_unknown_outcome_moves_money_once(node: int) -> None:
    with after_example("Transactions") as names:
        lose_next_answer(names["client"], "transact", node)
        with pytest.raises(kvd.OutcomeUnknownError):
            names["transfer"]("t3", "savings", "giro", 10)

        assert names["transfer"]("t3", "savings", "giro", 10)
        assert names["client"].get_many(["savings", "giro"]) == [b"20", b"80"]


def test_a_settled_transaction_takes_one_ticket(node: int) -> None:
    with after_example("Settling a transaction") as names:
        errors = lose_next_answer(names["client"], "transact", node)

        assert names["take_ticket"]() == 3
        assert len(errors) == 1
        assert names["client"].get("tickets") == b"3"
