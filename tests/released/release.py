"""A release, as it is kept in a folder named after its commit: its programs, and what they stored.

  bin.tar.xz       kvd and kvctl, stripped
  cluster.tar.xz   data directories n1 to n4 of the cluster "released", ended with -9 under writes
  single.tar.xz    data directory n5 of the cluster "single", stopped cleanly
  expected.jsonl   what each cluster answers: "cluster", "key" (base64), "sha256" of the value and
                   "version"; null: there is no such key
  files/           cluster files: its sample and its examples
  program.cc       a program over what the release added to the C++ library, as its users write them
"""

import hashlib
import json
import subprocess
import tarfile
from base64 import b64decode
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
CLUSTERS = {"released": ("n1", "n2", "n3", "n4"), "single": ("n5",)}
PARTITIONS = 32


def all_releases() -> list[Path]:
    return sorted(each.parent for each in HERE.glob("*/expected.jsonl"))


def unpack(archive: Path, folder: Path) -> Path:
    with tarfile.open(archive) as opened:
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


def answer_of(kvctl: Path, endpoints: str, key: str) -> dict[str, Any]:
    """To a key in base64, as in expected.jsonl."""
    found = ask(kvctl, endpoints, "get", "--key-encoding", "base64", "--", key)
    if found is None:
        return {"key": key, "sha256": None, "version": None}
    value = found["value"].encode() if found["encoding"] == "utf-8" else b64decode(found["value"])
    return {"key": key, "sha256": hashlib.sha256(value).hexdigest(), "version": found["version"]}
