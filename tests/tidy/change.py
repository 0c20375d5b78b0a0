"""What CI has to check: the commits under review, and the files that have not passed a slow check.

.ci/passed has a line for each slow check, with the last tree of git that passed the check. The file
is committed, so a clean clone on a new machine has it. Trees keep their hashes when a commit's
message or date is rewritten.

As a program, prints the last commit before the change under review.
"""

import os
import re
import subprocess
from pathlib import Path

import tree

PASSED = ".ci/passed"
_SECONDS_WITHOUT_BASE = 3 * 3600


def git(root: Path, *arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=root, text=True,
                                   errors="replace").strip()


def exists(root: Path, revision: str) -> bool:
    return subprocess.run(["git", "cat-file", "-e", f"{revision}^{{tree}}"], cwd=root,
                          capture_output=True, check=False).returncode == 0


def base_of(root: Path) -> str | None:
    """The last commit before the change under review; None if the history has none."""
    if base := os.environ.get("KVD_CI_BASE"):
        if not exists(root, base):
            raise SystemExit(f"KVD_CI_BASE={base} is no commit of this clone; fetch or unset it")
        return base
    before = int(git(root, "log", "-1", "--format=%ct")) - _SECONDS_WITHOUT_BASE
    return git(root, "rev-list", "-1", "--first-parent", f"--min-age={before}", "HEAD") or None


def _read_passed(root: Path) -> dict[str, str]:
    return dict(re.findall(r"^(\w+) (\w+)$", (root / PASSED).read_text(encoding="utf-8"), re.M))


def _last_passed(root: Path, check: str) -> str | None:
    """A rebase can discard the recorded tree. The newest earlier record then takes its place."""
    history = git(root, "log", "--format=", "--patch", "--", PASSED)
    records = [_read_passed(root).get(check), *re.findall(rf"^\+{check} (\w+)$", history, re.M)]
    return next((each for each in records if each and exists(root, each)), None)


def _changed_since(root: Path, base: str | None, texts: dict[str, str]) -> set[str]:
    return tree.changed_since(root, base, texts) if base else set(texts)


def not_passed(root: Path, check: str, texts: dict[str, str]) -> set[str]:
    return _changed_since(root, _last_passed(root, check), texts)


def pending(root: Path, check: str, texts: dict[str, str]) -> set[str]:
    """The files that the check has to read. CI trusts no record for the change under review."""
    under_review = _changed_since(root, base_of(root), texts) if os.environ.get("CI") else set()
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


if __name__ == "__main__":
    print(base_of(Path(__file__).resolve().parents[2]) or "")
