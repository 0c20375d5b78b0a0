"""A temporary checkout for the tests of checks that run a tool."""

import json
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator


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
