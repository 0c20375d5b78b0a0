"""clang-tidy over the product and the tests.

The files of a target are linted as one source, so that the headers of gRPC are parsed once. Their
texts are copied into it: several checks, and the analyzer, skip what is only included.
"""

import re
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from compilations import Compilation, nearest, read_compilations
from tree import Finding, with_their_sources

# Programs of earlier releases stay as they were written.
_FROZEN = re.compile(r"tests/released/\w+/")
# The analyzer follows both branches of every assertion: seconds for one test.
_TEST_CHECKS = "-clang-analyzer-*"
_FLAGS = ("-UNDEBUG", "-Wthread-safety", "-Werror", "-Wno-unknown-warning-option")
# A ninth of the steps that the analyzer takes in one function before it gives up.
_QUICK = ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=25000")
# gRPC's verifiers delete themselves, which the analyzer takes for a leak in the first header.
# It misses that a move empties an AnyInvocable, and so finds a double free in the second.
_FALSE_ALARMS = ("grpcpp/security/tls_certificate_verifier.h",
                 "absl/functional/internal/any_invocable.h")
_MESSAGE = re.compile(r"^(\S+?):(\d+):\d+: (error|note): (.*)$", re.MULTILINE)


class Unit:
    """Files that are linted together."""

    def __init__(self, compilation: Compilation) -> None:
        self.compilation = compilation
        self.lines: list[str] = []
        self._origins: list[tuple[str, int]] = []

    def add(self, path: str, text: str) -> None:
        lines = [f'#include "{path}"'] if path.endswith(".h") else text.split("\n")
        self.lines += lines
        self._origins += [(path, number) for number in range(1, len(lines) + 1)]

    def origin(self, line: int) -> tuple[str, int]:
        return self._origins[line - 1]


def units_of(paths: set[str], texts: dict[str, str], compilations: list[Compilation]) -> list[Unit]:
    """The longest first, so that the jobs end together."""
    units: dict[str, Unit] = {}
    for path in sorted(paths):
        compilation = nearest(re.sub(r"\.h$", ".cc", path), compilations)
        is_of_no_target = path.endswith(".cc") and compilation.path != path
        name = path if is_of_no_target else compilation.unit
        units.setdefault(name, Unit(compilation)).add(path, texts[path])
    return sorted(units.values(), key=lambda unit: -len(unit.lines))


def library_flags(compiler: str) -> list[str]:
    """What makes clang use the libstdc++ of a GCC that deploy/install-toolchain has installed."""
    config = Path(compiler).with_name("clang++.cfg")
    return [f"--config={config}"] if config.is_absolute() and config.exists() else []


def lint(root: Path, unit: Unit, is_quick: bool) -> list[Finding]:
    with tempfile.NamedTemporaryFile("w", suffix=".cc", encoding="utf-8") as source:
        source.write("\n".join(unit.lines) + "\n")
        source.flush()
        checks = [f"--checks={_TEST_CHECKS}"] if unit.compilation.path.startswith("tests/") else []
        compiler, *flags = unit.compilation.flags
        ran = subprocess.run(
            ["clang-tidy-22", "--quiet", f"--config-file={root}/.clang-tidy", *checks, source.name,
             "--", *library_flags(compiler), *flags, *_FLAGS, *(_QUICK if is_quick else ())],
            cwd=unit.compilation.folder, text=True, capture_output=True, check=False)
    findings: list[Finding] = []
    for file, number, kind, message in _MESSAGE.findall(ran.stdout):
        path, line = unit.origin(int(number)) if file == source.name else (file, int(number))
        path = path.removeprefix(f"{root}/")
        if kind == "error":
            findings.append(Finding(path, line, message))
        elif findings:
            note = f"{findings[-1].message}\n  {path}:{line}: {message}"
            findings[-1] = findings[-1]._replace(message=note)
    if ran.returncode != 0 and not findings:
        return [Finding(unit.origin(1)[0], 1, f"clang-tidy failed:\n{ran.stdout}{ran.stderr}")]
    return [each for each in findings if not each.path.endswith(_FALSE_ALARMS)]


def check(root: Path, build: Path, texts: dict[str, str], changed: set[str],
          jobs: int, is_quick: bool = False) -> list[Finding]:
    paths = {path for path in with_their_sources(changed, texts) if not _FROZEN.match(path)}
    units = units_of(paths, texts, read_compilations(root, build))
    print(f"lint: {len(paths)} files in {len(units)} sources", flush=True)
    with ThreadPoolExecutor(jobs) as pool:
        results = pool.map(lambda unit: lint(root, unit, is_quick), units)
        return sorted({each for found in results for each in found})
