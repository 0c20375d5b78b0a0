#!/usr/bin/env python3
"""Prints the costly step of .ci/run that a change gets. CONTRIBUTING.md has the rules."""

import os
import subprocess
import sys
from collections import Counter
from pathlib import Path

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
    "races_units": ("client/engine/", "client/load/", "client/net/", "server/observability/",
                    "server/storage/", "tests/sanitizers/"),
    "alone": ("tests/tidy/headers.py", "tests/tidy/compilations.py"),
    "upgrade": ("common/features.h", "proto/kvd/peer/", "server/topology/", "tests/released/"),
    "redis": ("server/resp/commands/", "server/resp/types/", "tests/redis/"),
    "queues": ("tests/redis/queues", "tests/redis/job_queues.py", "tests/redis/clients/go/asynq/",
               "tests/redis/clients/node/queues/", "tests/redis/clients/python/queues/",
               "tests/redis/clients/ruby/", "server/resp/waiting/"),
    "package": ("CMake", "client/library/", "deploy/", "tests/bench/", "tests/library/",
                "tests/package/"),
}
# The steps of every run check these completely.
_CHECKED_ALWAYS = ("client/go/", "client/node/", "client/python/")
# A few lines change a format, or take an include from many sources. Each counts as this many.
_FAR_REACHING = 100
_FORMATS = ("common/features.h", "proto/kvd/peer/")
_SECONDS_WITHOUT_BASE = 3 * 3600


def step_of(path: str) -> str | None:
    if path.endswith(".md") or path.startswith(_CHECKED_ALWAYS):
        return None
    found = [(len(prefix), step) for step, prefixes in PATHS.items()
             for prefix in prefixes if path.startswith(prefix)]
    return max(found)[1] if found else None


def pick(checkout: Path, base: str | None = None) -> str:
    def git(*words: str) -> str:
        return subprocess.check_output(["git", *words], cwd=checkout, text=True, errors="replace")

    since = int(git("log", "-1", "--format=%ct")) - _SECONDS_WITHOUT_BASE
    change = f"{base}..HEAD" if base else f"--max-age={since}"
    if named := git("log", "--format=%(trailers:key=CI-Step,valueonly)", change).split():
        if named[0] not in PATHS:
            raise ValueError(f"a commit says 'CI-Step: {named[0]}'; let a later one name one of: "
                             + ", ".join(PATHS))
        return named[0]
    lines: Counter[str] = Counter()
    for row in git("log", "--format=", "--numstat", "--no-renames", change).splitlines():
        added, deleted, path = row.split("\t")
        if step := step_of(path):
            weight = _FAR_REACHING if path.startswith(_FORMATS) else 1
            lines[step] += weight * (1 if added == "-" else int(added) + int(deleted))
    headers = git("log", "--format=", "--patch", change, "--", "*.h")
    lines["alone"] += _FAR_REACHING * headers.count('\n-#include "')
    if lines.total():
        return max(PATHS, key=lambda step: lines[step])
    return list(PATHS)[int(git("rev-parse", "HEAD"), 16) % len(PATHS)]


if __name__ == "__main__":
    try:
        print(pick(Path(__file__).resolve().parents[2], os.environ.get("KVD_CI_BASE")))
    except (ValueError, subprocess.CalledProcessError) as error:
        sys.exit(f"ci: cannot pick the costly step: {error}")
