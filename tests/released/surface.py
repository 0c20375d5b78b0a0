"""What people and programs see of a release, as a set of lines, so that two can be compared:
commands, options and flags; metrics; fields of JSON answers; cluster files that are accepted.
"""

import json
import re
import subprocess
from pathlib import Path
from typing import Any, Iterator

from harness import Cluster, fetch

ASKED = ("get k", "exists k", "put k w", "incr n", "del nosuch", "ring", "ring k", "nodes",
         "status", "jobs", "ping", "version --server", "doctor", "get nosuch")


def printed(program: Path, *words: str) -> str:
    ran = subprocess.run([program, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                         text=True, check=False)
    return ran.stdout


def options(text: str) -> set[str]:
    return set(re.findall(r"--[a-z][a-z-]+", text))


def words(binaries: Path) -> set[str]:
    """Of both programs' help: "kvctl get --out"."""
    kvctl = binaries / "kvctl"
    help_page = printed(kvctl, "--help")
    seen = {f"kvd {each}" for each in options(printed(binaries / "kvd", "--help"))}
    seen |= {f"kvctl {each}" for each in options(help_page)}
    for command in re.findall(r"^  ([a-z][a-z-]+) ", help_page.partition("\nOptions")[0], re.M):
        own = printed(kvctl, "help", command).partition("Options:")[2].partition("Examples")[0]
        seen |= {f"kvctl {command}"} | {f"kvctl {command} {each}" for each in options(own)}
    return seen


def fields(value: Any, at: str) -> Iterator[str]:
    """".nodes[].name"."""
    if isinstance(value, dict):
        for key, each in value.items():
            yield f"{at}.{key}"
            yield from fields(each, f"{at}.{key}")
    elif isinstance(value, list) and value:
        yield from fields(value[0], f"{at}[]")


def answers(kvctl: Path, cluster: Cluster) -> set[str]:
    """Of a node that runs: its metrics, and the fields of what kvctl prints as JSON."""
    endpoint = cluster.endpoints()
    printed(kvctl, "-e", endpoint, "put", "k", "v")
    page = fetch(cluster.http("n1"), "/metrics") or ""
    seen = {f"metric {each}" for each in re.findall(r"^kvd_\w+", page, re.M)}
    for command in ASKED:
        for line in printed(kvctl, "-e", endpoint, "-o", "json", *command.split()).splitlines():
            if line.startswith("{"):
                seen |= {f"{command}: {each}" for each in fields(json.loads(line), "")}
    return seen


def refused_files(release: Path, old: Path, new: Path) -> list[str]:
    """Cluster files of the release that its own kvd accepts and the new one does not."""
    refused = []
    for file in sorted((release / "files").glob("*.yaml")):
        check = ["--config", str(file), "--check-config"]
        if subprocess.run([old, *check], capture_output=True, check=False).returncode != 0:
            continue
        ran = subprocess.run([new, *check], capture_output=True, text=True, check=False)
        if ran.returncode != 0:
            refused.append(f"{file.name} is refused: {ran.stderr}")
    return refused
