"""A temporary checkout for the tests of checks that run a tool."""

import json
import os
import subprocess
import tempfile
import unittest
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator
from unittest import mock


@contextmanager
def checkout_of(texts: dict[str, str]) -> Iterator[Path]:
    """Has the files, and a folder `build` that compiles all sources as one."""
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        unity = root / "build/Unity/unity_0_cxx.cxx"
        entry = {"directory": str(root / "build"), "file": str(unity),
                 "command": f"c++ -std=c++20 -I{root} -o unity.o -c {unity}"}
        made = {"build/compile_commands.json": json.dumps([entry]),
                str(unity): "".join(f'#include "{root / path}"\n'
                                    for path in texts if path.endswith(".cc"))}
        for path, text in (texts | made).items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_text(text, encoding="utf-8")
        yield root


class RepositoryTest(unittest.TestCase):
    """Has an empty repository of git, and none of the variables of CI."""

    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, CI="", KVD_CI_BASE=""))
        self.git("init", "-q")

    def git(self, *arguments: str) -> None:
        subprocess.run(
            ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments],
            cwd=self.root, check=True)

    def commit_text(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")
        self.git("add", "-A")
        self.git("commit", "-qm", "change")
