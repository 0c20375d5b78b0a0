"""Runs `kvctl rolling` with a command that leaves the work on each node to the test."""

import os
import subprocess
import tempfile
from pathlib import Path
from typing import Callable, NamedTuple

from .waiting import PATIENCE

# It names the node, and exits with the code that the test then writes to the pipe $REPLY_PIPE.
COMMAND = ("sh", "-c", 'echo "turn of $1"; read -r code <"$REPLY_PIPE"; exit "$code"',
           "sh", "{node}")


class Rolled(NamedTuple):
    code: int
    turns: list[str]  # The nodes for which the command was run.
    said: str


def rolling(kvctl: Path, endpoints: str, act: Callable[[str], int | None], *words: str,
            on_line: Callable[[str], None] = lambda line: None) -> Rolled:
    """`act` gets each node, and may return the command's exit code. `words` stand before `--`.

    `on_line` gets each line that kvctl prints.
    """
    turns: list[str] = []
    said = ""
    with tempfile.TemporaryDirectory() as folder:
        pipe = Path(folder, "reply")
        os.mkfifo(pipe)
        with open(pipe, "r+b", buffering=0) as replies, subprocess.Popen(
                [kvctl, "-e", endpoints, "rolling", f"--node-timeout={PATIENCE}s", *words, "--",
                 *COMMAND], env=os.environ | {"REPLY_PIPE": str(pipe)}, text=True,
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            try:
                for line in process.stdout or ():
                    said += line
                    on_line(line)
                    if line.startswith("turn of "):
                        turns.append(line.split()[-1])
                        replies.write(b"%d\n" % (act(turns[-1]) or 0))
            except BaseException:
                process.kill()
                raise
    print(said, end="", flush=True)
    return Rolled(process.returncode, turns, said)
