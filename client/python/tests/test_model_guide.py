"""Runs the examples of the manual's guide "Model your data"."""

import re
from pathlib import Path

import pytest
from conftest import run_program

PAGE = (Path(__file__).parents[3] / "deploy/manual/model.md").read_text(encoding="utf-8")
BEGINNING, *TOPICS = re.split(r"^## ", PAGE, flags=re.MULTILINE)[1:]


def program_of(section: str) -> str:
    return "\n".join(re.findall(r"```python\n(.*?)```", section, re.DOTALL))


@pytest.mark.parametrize("topic", TOPICS, ids=lambda topic: topic.partition("\n")[0])
def test_each_example_runs_by_itself_and_prints_what_its_comments_say(topic: str) -> None:
    program = program_of(BEGINNING + topic)
    promised = re.findall(r"print\(.*\)  # (.*)", program)
    assert len(promised) == program.count("print(") > 0

    assert run_program(program).splitlines() == promised
