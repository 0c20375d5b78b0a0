#!/usr/bin/env python3
"""Prints the costly steps of .ci/run that a change gets. CONTRIBUTING.md has the rules.

The first line has the required steps, and the second a step that runs if there is time for it.
"""

import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from change import base_of, git

# A path counts for the step that has its longest prefix.
PATHS = {
    "memory": ("server/node/", "server/driver/", "server/resp/", "server/rpc/codec/", "proto/",
               "tests/integration/", "tests/simulation/", "tests/redis/bad_input_test.py",
               "tests/redis/faults_test.py", "tests/redis/large_test.py",
               "tests/redis/port_test.py"),
    "memory_server": ("server/", "tests/unit/server/"),
    "memory_client": ("client/", "common/", "config/", "tests/unit/"),
    "races": ("server/daemon/", "server/gateway/", "server/resp/port/", "server/rpc/",
              "server/runtime/"),
    "races_units": ("client/core/", "client/transport/", "client/watch/", "client/load/",
                    "client/net/", "server/observability/",
                    "server/storage/", "tests/sanitizers/"),
    "alone": ("tests/tidy/headers.py", "tests/tidy/compilations.py"),
    "upgrade": ("common/features.h", "proto/kvd/peer/", "server/topology/", "tests/released/"),
    "redis": ("server/resp/commands/", "server/resp/types/", "tests/redis/"),
    "queues": ("tests/redis/queues", "tests/redis/job_queues.py", "tests/redis/clients/go/asynq/",
               "tests/redis/clients/node/queues/", "tests/redis/clients/python/queues/",
               "tests/redis/clients/ruby/", "server/resp/waiting/"),
    "package": ("CMake", "client/library/", "deploy/", "tests/bench/", "tests/library/",
                "tests/package/"),
    "power_cuts": ("tests/machines/",),
}
# The steps of every run check these completely.
_CHECKED_ALWAYS = ("client/go/", "client/node/", "client/python/")
# A few lines change a format, or take an include from many sources. Each counts as this many.
_FAR_REACHING = 100
_FORMATS = ("common/features.h", "proto/kvd/peer/")
# What writes files that must survive a power cut.
WRITES_FILES = ("server/storage/", "server/daemon/data/", "server/driver/",
                "server/partition/recovery/", "client/backup/", "client/files/",
                "client/kvctl/bulk/undo_", "client/kvctl/cert/", "client/kvctl/cli/contexts.",
                "client/kvctl/transfer/export_file.")
_SERVER = ("server/", "common/", "config/", "proto/")  # What kvd is compiled from.


class Steps(NamedTuple):
    required: list[str]
    optional: list[str]


def step_of(path: str) -> str | None:
    if path.endswith(".md") or path.startswith(_CHECKED_ALWAYS):
        return None
    found = [(len(prefix), step) for step, prefixes in PATHS.items()
             for prefix in prefixes if path.startswith(prefix)]
    return max(found)[1] if found else None


def _changed_lines(checkout: Path, commits: str) -> Counter[str]:
    lines: Counter[str] = Counter()
    for row in git(checkout, "log", "--format=", "--numstat", "--no-renames", commits).splitlines():
        added, deleted, path = row.split("\t")
        lines[path] += 1 if added == "-" else int(added) + int(deleted)
    return lines


def _sanitized_server(changed: Counter[str]) -> str | None:
    """`races` if most changed lines of the server are in modules with threads, else `memory`."""
    lines: Counter[str] = Counter()
    for path, count in changed.items():
        if path.startswith(_SERVER) and (step := step_of(path)):
            lines["races" if step.startswith("races") else "memory"] += count
    return max(sorted(lines), key=lambda step: lines[step]) if lines else None


def _most_changed(checkout: Path, commits: str, changed: Counter[str]) -> str:
    lines: Counter[str] = Counter()
    for path, count in changed.items():
        if step := step_of(path):
            lines[step] += count * (_FAR_REACHING if path.startswith(_FORMATS) else 1)
    headers = git(checkout, "log", "--format=", "--patch", commits, "--", "*.h")
    lines["alone"] += _FAR_REACHING * headers.count('\n-#include "')
    if lines.total():
        return max(PATHS, key=lambda step: lines[step])
    return list(PATHS)[int(git(checkout, "rev-parse", "HEAD"), 16) % len(PATHS)]


def _named_by_trailer(checkout: Path, commits: str) -> list[str]:
    named = git(checkout, "log", "--format=%(trailers:key=CI-Step,valueonly)", commits).split()
    if named and named[0] not in PATHS:
        raise ValueError(f"a commit says 'CI-Step: {named[0]}'; let a later one name one of: "
                         + ", ".join(PATHS))
    return named[:1]


def pick(checkout: Path) -> Steps:
    base = base_of(checkout)
    commits = f"{base}..HEAD" if base else "HEAD"
    changed = _changed_lines(checkout, commits)
    most_changed = _most_changed(checkout, commits, changed)
    required = [_sanitized_server(changed) or most_changed]
    further = _named_by_trailer(checkout, commits)
    if any(path.startswith(WRITES_FILES) and step_of(path) for path in changed):
        further.append("power_cuts")
    required += [step for step in dict.fromkeys(further) if step not in required]
    return Steps(required, [] if most_changed in required else [most_changed])


if __name__ == "__main__":
    try:
        for steps in pick(Path(__file__).resolve().parents[2]):
            print(*steps)
    except (ValueError, subprocess.CalledProcessError) as error:
        sys.exit(f"ci: cannot pick the costly steps: {error}")
