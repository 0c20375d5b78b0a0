import re
from pathlib import Path

from conftest import run_program


def test_the_examples_print_what_their_comments_say() -> None:
    page = (Path(__file__).parent.parent / "README.md").read_text(encoding="utf-8")
    program = "\n".join(re.findall(r"```python\n(.*?)```", page, re.DOTALL))
    promised = re.findall(r"print\(.*\)  # (.*)", program)
    assert len(promised) == program.count("print(") > 10

    assert run_program(program).splitlines() == promised
