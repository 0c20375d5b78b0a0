"""The C++ files that have not passed a slow check yet.

CI gets a clean clone and may get no base commit, so the history must say what has been checked.
.ci/passed has a line for each slow check, with the last tree of git that passed the check. Trees
keep their hashes when a commit's message or date is rewritten.
"""

import os
import re
import subprocess
from pathlib import Path

import tree

PASSED = ".ci/passed"
# What counts as a file's code. Whether a file compiles alone depends on its includes.
_CODE_OF = {"lint": tree.essence, "alone": tree.essence_with_includes}


def git(root: Path, *arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=root, text=True,
                                   errors="replace").strip()


def exists(root: Path, revision: str) -> bool:
    return subprocess.run(["git", "cat-file", "-e", f"{revision}^{{tree}}"], cwd=root,
                          capture_output=True, check=False).returncode == 0


def _read_passed(root: Path) -> dict[str, str]:
    return dict(re.findall(r"^(\w+) (\w+)$", (root / PASSED).read_text(encoding="utf-8"), re.M))


def _last_passed(root: Path, check: str) -> str | None:
    """A rebase can discard the recorded tree. The newest earlier record then takes its place."""
    history = git(root, "log", "--format=", "--patch", "--", PASSED)
    records = [_read_passed(root).get(check), *re.findall(rf"^\+{check} (\w+)$", history, re.M)]
    return next((each for each in records if each and exists(root, each)), None)


def changed_since(root: Path, base: str, check: str, texts: dict[str, str]) -> set[str]:
    return tree.changed_since(root, base, texts, _CODE_OF[check])


def not_passed(root: Path, check: str, texts: dict[str, str]) -> set[str]:
    passed = _last_passed(root, check)
    return changed_since(root, passed, check, texts) if passed else set(texts)


def pending(root: Path, check: str, texts: dict[str, str]) -> set[str]:
    """The files that the check has to read. No record is trusted for changes since KVD_CI_BASE."""
    base = os.environ.get("KVD_CI_BASE")
    if base and not exists(root, base):
        raise SystemExit(f"KVD_CI_BASE={base} is no commit of this clone; fetch or unset it")
    under_review = changed_since(root, base, check, texts) if base else set()
    return not_passed(root, check, texts) | under_review


def record_pass(root: Path, check: str, texts: dict[str, str]) -> bool:
    """Records HEAD if `texts`, which have passed the check, are its code. CI changes no file."""
    if os.environ.get("CI") or git(root, "status", "--porcelain", "--", "*.h", "*.cc"):
        return False
    if texts != tree.all_cpp(root):  # A commit was made while the check ran.
        return False
    passed = _read_passed(root) | {check: git(root, "rev-parse", "HEAD^{tree}")}
    lines = [f"{name} {value}\n" for name, value in passed.items()]
    (root / PASSED).write_text("".join(lines), encoding="utf-8")
    return True
