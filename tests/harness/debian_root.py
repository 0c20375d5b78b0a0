"""A Debian that has nothing, in a folder: python3 debian_root.py CODENAME FOLDER. Needs root."""

import re
import shutil
import subprocess
import sys
from pathlib import Path


def _output(*command: str) -> str:
    return subprocess.check_output(command, text=True)


def _sources(codename: str) -> list[str]:
    """The mirrors of this machine's apt, for the Debian that is named. The main one first."""
    targets = _output("apt-get", "indextargets", "--format", "$(CODENAME) $(REPO_URI)",
                      "Created-By: Packages", "Origin: Debian", "Component: main").splitlines()
    suites = {(re.sub(r"^[a-z]+", codename, suite), uri) for suite, uri in map(str.split, targets)}
    return [f"{uri} {suite} main" for suite, uri in sorted(suites)]


def make_debian(codename: str, at: Path, *packages: str) -> None:
    sources = _sources(codename)
    unfinished = at.with_suffix(".part")
    shutil.rmtree(unfinished, ignore_errors=True)
    include = [f"--include={','.join(packages)}"] if packages else []
    mirror = sources[0].split()[:1] if sources else []
    _output("debootstrap", "--variant=minbase", *include, codename, str(unfinished), *mirror)
    apt = unfinished / "etc/apt"
    if sources:
        (apt / "sources.list").write_text("".join(f"deb {source}\n" for source in sources))
    reached_by = re.findall(r"^Acquire::(?:https?::|Check-Valid-Until|Check-Date).*\n",
                            _output("apt-config", "dump"), re.MULTILINE)
    (apt / "apt.conf.d/90host").write_text("".join(reached_by))
    shutil.copy("/etc/hosts", unfinished / "etc/hosts")
    unfinished.rename(at)


if __name__ == "__main__":
    make_debian(sys.argv[1], Path(sys.argv[2]))
