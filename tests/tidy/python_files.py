"""flake8 and mypy read the Python files. Functions outside of tests/ need type annotations."""

import os
import subprocess
import tempfile
from pathlib import Path, PurePath

from text import is_python
from tree import Finding

# tests/clients/python/check reads these, with stricter tools and with the package's dependencies.
_OF_THE_CLIENT = ("client/python/", "tests/clients/python/")

# Debian's Python has the tools, and is the oldest one that these files must run on.
_PYTHON = "/usr/bin/python3"


def _run(root: Path, where: str, tool: str, *arguments: str) -> list[Finding]:
    ran = subprocess.run([_PYTHON, "-B", "-m", tool, *arguments], cwd=root, text=True,
                         env=os.environ | {"MYPYPATH": "tests"}, capture_output=True,
                         check=False)
    if ran.returncode == 0:
        return []
    return [Finding(where, 1, f"{tool} finds fault:\n{ran.stdout}{ran.stderr}")]


def check(root: Path, texts: dict[str, str]) -> list[Finding]:
    scripts = [path for path, text in texts.items()
               if is_python(path, text) and not path.startswith(_OF_THE_CLIENT)]
    folders: dict[str, list[str]] = {}
    for path in scripts:
        folders.setdefault(str(PurePath(path).parent), []).append(path)
    findings = _run(root, ".flake8", "flake8", *scripts)
    with tempfile.TemporaryDirectory() as cache:
        for folder, paths in folders.items():  # One by one: several have modules of the same name.
            is_lax = folder.startswith("tests/") and not folder.startswith("tests/clients/")
            strict = [] if is_lax else ["--disallow-untyped-defs"]
            findings += _run(root, folder, "mypy", "--ignore-missing-imports", *strict,
                             "--no-namespace-packages",  # The folder tests/redis is not `redis`.
                             "--scripts-are-modules", f"--cache-dir={cache}", *paths)
    return findings
