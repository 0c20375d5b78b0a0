"""Asks Porcupine whether steps on a map of keys have an order: see ../go/cmd/linearizable."""

import functools
import json
import subprocess
from pathlib import Path
from typing import Iterable, Iterator, Sequence

from history import Call, Final, Finding, Json

CHECKER = Path(__file__).resolve().parents[3] / "build/clients/go/linearizable"
LAST_READ = 2**60  # The time of the read at the end of the run.
NEVER = LAST_READ + 1  # A step with this end can be ordered last, where it has no effect.


def step(call: Call, end: int | None = None, **effects: Json) -> Json:
    """`effects` are `sees`, `misses`, `puts` and `adds`. An absent key has the value ""."""
    return {"begin": call.begin, "end": call.end if end is None else end} | effects


def last_read(final: Final, keys: Iterable[str]) -> Json:
    sees = {key: final[key].value if key in final else "" for key in keys}
    return {"begin": LAST_READ, "end": LAST_READ, "sees": sees}


@functools.cache
def _checker(timeout: str) -> subprocess.Popen[str]:
    return subprocess.Popen([CHECKER, "-timeout", timeout], stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, text=True)


def check(what: str, steps: list[Json], calls: Sequence[Call],
          timeout: str = "1m") -> Iterator[Finding]:
    checker = _checker(timeout)
    assert checker.stdin and checker.stdout
    print(json.dumps(steps), file=checker.stdin, flush=True)
    verdict = checker.stdout.readline().strip()
    if verdict == "Illegal":
        yield Finding("not linearizable", f"no order explains the calls on {what}", calls)
    elif verdict != "Ok":
        yield Finding("not judged", f"Porcupine has come to no verdict about {what}", calls)
