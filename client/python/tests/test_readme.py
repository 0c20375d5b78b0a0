import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from conftest import PATIENCE, kvd_program, run_program

PAGE = (Path(__file__).parent.parent / "README.md").read_text(encoding="utf-8")
EXAMPLES: list[str] = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)


def test_the_examples_print_what_their_comments_say() -> None:
    program = "\n".join(each for each in EXAMPLES if "@pytest.fixture" not in each)
    promised = re.findall(r"print\(.*\)  # (.*)", program)
    assert len(promised) == program.count("print(") > 5

    assert run_program(program).splitlines() == promised


def test_the_fixture_gives_each_test_an_empty_node_and_leaves_nothing(tmp_path: Path) -> None:
    (example,) = (each for each in EXAMPLES if "@pytest.fixture" in each)
    (tmp_path / "test_example.py").write_text(f"{example}\ntest_again = test_a_visit_is_counted\n")
    (tmp_path / "kvd").symlink_to(os.path.abspath(shutil.which(kvd_program()) or kvd_program()))
    data = tmp_path / "data"
    data.mkdir()
    paths = {"PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}", "TMPDIR": str(data)}

    command = [sys.executable, "-m", "pytest", "--quiet", "-W", "error", "test_example.py"]
    ran = subprocess.run(
        command,
        cwd=tmp_path,
        env=os.environ | paths,
        capture_output=True,
        text=True,
        timeout=3 * PATIENCE,
    )
    assert (ran.returncode, "2 passed" in ran.stdout) == (0, True), ran.stdout + ran.stderr
    assert list(data.iterdir()) == []
