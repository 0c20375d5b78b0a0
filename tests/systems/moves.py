"""A data directory and a backup move between builds of kvd, from each to each other one:

  tests/python tests/systems/moves.py FOLDER FOLDER...

Each folder has a kvd and a kvctl. Each build must find all keys, and adds its own: some before a
clean stop, which puts them into RocksDB's files, and some before a kill, which leaves them in the
log.
"""

import json
import subprocess
import sys
import tempfile
from itertools import permutations
from pathlib import Path

from harness import Cluster, await_that

KEYS_PER_VISIT = 500


class Directory:
    """The data of one node, and what it must contain."""

    def __init__(self, folder: Path) -> None:
        self.cluster = Cluster(folder, ("n1",), "moving", 32)
        self._backups = folder / "backups"
        self._expected: dict[str, str] = {}

    def visit(self, build: Path) -> None:
        for end in (self.cluster.stop, self.cluster.kill):
            self.cluster.start("n1", build / "kvd")
            await_that(f"{build} opens the directory", self.cluster.is_ready)
            self._compare(build)
            self._write(build)
            end("n1")

    def _kvctl(self, build: Path, *words: str | Path, stdin: str = "") -> str:
        return subprocess.check_output(
            [build / "kvctl", "-e", self.cluster.endpoints(), "-t", "60s", "-q", *words],
            input=stdin, text=True)

    def _compare(self, build: Path) -> None:
        exported = map(json.loads, self._kvctl(build, "export", "-").splitlines())
        found = {each["key"]: each["value"] for each in exported if "key" in each}
        if differing := found.items() ^ self._expected.items():
            sys.exit(f"{build}: {len(differing)} entries differ, such as {min(differing)}")
        # A get computes the partition from the key, which an export does not.
        for key, value in list(self._expected.items())[::KEYS_PER_VISIT + 1]:
            if self._kvctl(build, "get", key) != value:
                sys.exit(f"{build}: {key} has another value")
        if self._expected:
            self._kvctl(build, "backup", "verify", self._backups)

    def _write(self, build: Path) -> None:
        """With bytes above 127, which are negative where a char is signed."""
        first = len(self._expected)
        added = {f"{'zé李'[number % 3]}{number}": f"wert ü {number} " * 20
                 for number in range(first, first + KEYS_PER_VISIT)}
        lines = [json.dumps({"key": key, "value": value}) + "\n" for key, value in added.items()]
        self._kvctl(build, "import", "-", stdin="".join(lines))
        self._expected |= added
        self._kvctl(build, "backup", "create", self._backups)


def main() -> None:
    builds = [Path(each).resolve() for each in sys.argv[1:]]
    if len(builds) < 2:
        sys.exit(__doc__)
    for first, second in permutations(builds, 2):
        with tempfile.TemporaryDirectory(prefix="kvd-moves-") as folder:
            directory = Directory(Path(folder))
            try:
                for build in (first, second, first):
                    directory.visit(build)
            except BaseException:
                directory.cluster.show_logs()
                raise
            finally:
                directory.cluster.end()
    print(f"data moves between {len(builds)} builds")


if __name__ == "__main__":
    main()
