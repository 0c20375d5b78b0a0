"""A release, as it is kept in a folder named after its commit: what its programs stored.

  cluster.tar.xz   data directories n1 to n4 of the cluster "released", ended with -9 under writes
  single.tar.xz    data directory n5 of the cluster "single", stopped cleanly
  backups.tar.xz   of the cluster "released", from feature level 4 on: the folder "backups", the
                   backup "piped", and "export.jsonl"
  expected.jsonl   what each cluster answers: "cluster", "key" (base64), "sha256" of the value,
                   "version" and, if the release has expiry, "expires_at_ms"; null: there is none
  program.cc       a program over what the release added to the C++ library, as users write them;
                   absent if it added nothing

Only the last release also has these:

  package.tar.xz   its deploy/debian and deploy/systemd, for tests/package/upgrade_test.py
  files/           cluster files: its sample and its examples
"""

import hashlib
import json
import re
import subprocess
import tarfile
from base64 import b64decode
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
CLUSTERS = {"released": ("n1", "n2", "n3", "n4"), "single": ("n5",)}
PARTITIONS = 32
LOWEST_LEVEL = 10  # As in common/features.h.


def levels() -> dict[str, int]:
    """The feature level of each commit in the changelog and of "this one", the oldest first."""
    table = (ROOT / "deploy/manual/reference/releases.md").read_text(encoding="utf-8")
    rows = re.findall(r"\| ([0-9a-f]{7}|this one) \| (\d+) \|", table)
    return {commit: int(level) for commit, level in rows}


def all_releases() -> list[Path]:
    """The oldest first."""
    return [HERE / commit for commit in levels() if commit != "this one"]


def level_of(release: Path) -> int:
    return levels()[release.name]


def this_level() -> int:
    return levels()["this one"]


def needs_cold_start(release: Path) -> bool:
    return level_of(release) < LOWEST_LEVEL


def unpack(archive: Path, folder: Path) -> Path:
    with tarfile.open(archive) as opened:
        # Since Python 3.14, the default filter drops the modes of folders, which kvd checks.
        setattr(opened, "extraction_filter", lambda member, _: member)
        opened.extractall(folder)
    return folder


def run(kvctl: Path, endpoints: str, *words: str,
        stdin: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run([kvctl, "-e", endpoints, "-o", "json", "-t", "30s", *words], input=stdin,
                          capture_output=True, text=True, check=False)


def ask(kvctl: Path, endpoints: str, *words: str) -> dict[str, Any] | None:
    """The answer to a command that prints JSON; None if what it asks for does not exist."""
    ran = run(kvctl, endpoints, *words)
    if ran.returncode not in (0, 3):
        raise SystemExit(f"kvctl {' '.join(words)}: {ran.stderr}")
    return json.loads(ran.stdout) if ran.returncode == 0 else None


def bytes_of(answer: dict[str, Any], field: str) -> bytes:
    return answer[field].encode() if answer["encoding"] == "utf-8" else b64decode(answer[field])


def answers_of(kvctl: Path, endpoints: str, keys: list[str]) -> list[dict[str, Any]]:
    """To keys in base64, as in expected.jsonl."""
    ran = run(kvctl, endpoints, "get", "--key-encoding", "base64", "--", *keys)
    if ran.returncode not in (0, 3):
        raise SystemExit(f"kvctl get: {ran.stderr}")
    found = {bytes_of(each, "key"): each for each in map(json.loads, ran.stdout.splitlines())}

    def answer_of(key: str) -> dict[str, Any]:
        entry = found.get(b64decode(key), {})
        digest = hashlib.sha256(bytes_of(entry, "value")).hexdigest() if entry else None
        return {"key": key, "sha256": digest, "version": entry.get("version"),
                "expires_at_ms": entry.get("expires_at_ms")}

    return [answer_of(key) for key in keys]


def expected_of(release: Path, cluster: str) -> list[dict[str, Any]]:
    lines = (release / "expected.jsonl").read_text(encoding="utf-8").splitlines()
    return [each for each in map(json.loads, lines) if each.pop("cluster") == cluster]


def compare(kvctl: Path, endpoints: str, expected: list[dict[str, Any]]) -> None:
    """Ends the check unless each key has the fields that are expected of it."""
    answers = answers_of(kvctl, endpoints, [each["key"] for each in expected])
    for each, found in zip(expected, answers):
        if not each.items() <= found.items():
            raise SystemExit(f"expected {each}, found {found}")
