"""Runs the example of proto/README.md, which uses generated code instead of the client."""

import re
import subprocess
from pathlib import Path

import pytest
from conftest import PATIENCE, run_program

PROTO = Path(__file__).parents[3] / "proto"
PAGE = (PROTO / "README.md").read_text(encoding="utf-8")


def test_the_example_runs_with_the_code_that_the_page_generates(
    endpoint: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (command,) = re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL)
    (program,) = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
    (promised,) = re.findall(r"print\(.*\)  # (.*)", program)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PROTO", str(PROTO))

    command = command.replace("/usr/share/kvd/proto", '"$PROTO"')
    subprocess.run(["sh", "-ec", command], check=True, timeout=PATIENCE)
    (tmp_path / "kvd/__init__.py").touch()  # Otherwise Python prefers the installed client.

    assert run_program(program.replace("127.0.0.1:7400", endpoint)) == f"{promised}\n"
