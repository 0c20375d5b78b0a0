"""errors.md and the code agree: every reason with its gRPC code, every exit code, and no
others; and some test, unless it says why not, meets each reason where it is made.
"""

import re
from typing import Iterator

from tree import Finding, line_of

CATALOGUE = "deploy/manual/reference/errors.md"
REASONS = "common/refusal.cc"
CODES = "server/rpc/codec/errors.cc"
EXIT_CODES = {"kvctl": "client/kvctl/cli/exit_code.h", "kvd": "server/daemon/process/exit_code.h"}

# The reason of a Failure, with or without the name of the field, or of a warning.
KVCTL_REASON = re.compile(
    r'(?:\.reason =|ExitCode::k\w+,|Warn\(|surprises\.push_back\(\s*\{|Surprise\{)'
    r'\s*"([A-Z_]+)"')
FAILURES = "client/kvctl/cli/failure.cc"

# How a shell has the end by a signal; no code of ours names it.
BY_SIGNAL = {"kvctl": {130, 143}, "kvd": {134}}

# Tests of those who make refusals, not of those who pass them on.
MAKERS = ("tests/integration/", "tests/unit/server/node/", "tests/unit/server/topology/",
          "tests/unit/server/rpc/links_test.cc")
UNMADE = {"UNAUTHENTICATED": "made by gRPC, see client/codec/translate.cc",
          "PERMISSION_DENIED": "likewise"}


def _section(text: str, title: str) -> tuple[int, str]:
    start = text.index(f"## {title}\n")
    end = text.find("\n## ", start)
    return start, text[start:] if end < 0 else text[start:end]


def _rows(text: str, title: str) -> Iterator[tuple[int, list[str]]]:
    """Line and cells of every row of the section's table."""
    start, section = _section(text, title)
    for match in re.finditer(r"^\|(.*)\|$", section, re.MULTILINE):
        yield line_of(text, start + match.start()), [c.strip() for c in match[1].split("|")]


def _codes_of(source: str) -> dict[str, str]:
    """gRPC's code by enumerator, from the one switch that has it."""
    codes: dict[str, str] = {}
    waiting = []
    for label, code in re.findall(r"case Reason::(\w+):|return grpc::StatusCode::(\w+);", source):
        if label:
            waiting.append(label)
        else:
            codes |= dict.fromkeys(waiting, code)
            waiting = []
    return codes


def _check_reasons(texts: dict[str, str]) -> Iterator[Finding]:
    catalogue = texts[CATALOGUE]
    code_of = _codes_of(texts[CODES])
    made = {name: label for label, name in
            re.findall(r'Named\{Reason::(\w+), "(\w+)"\}', texts[REASONS])}
    told = set()
    for line, cells in _rows(catalogue, "Reasons"):
        for name in re.findall(r"`([A-Z_]+)`", cells[0]):
            told.add(name)
            if name not in made:
                yield Finding(CATALOGUE, line, f"{name} is no reason of {REASONS}")
            elif cells[1] != code_of.get(made[name]):
                yield Finding(CATALOGUE, line, f"{name} is {code_of.get(made[name])} in {CODES}")
    tests = "".join(t for path, t in sorted(texts.items()) if path.startswith(MAKERS))
    for name, label in made.items():
        if name not in told:
            yield Finding(CATALOGUE, 1, f"{name} is missing")
        if name not in UNMADE and not re.search(rf"\b(?:Reason::{label}|{name})\b", tests):
            yield Finding(REASONS, 1, f"no test meets {name}")


def _check_reasons_of_kvctl(texts: dict[str, str]) -> Iterator[Finding]:
    sources = "".join(text for path, text in sorted(texts.items())
                      if path.startswith("client/kvctl/") and path.endswith(".cc"))
    made = set(KVCTL_REASON.findall(sources) + re.findall(r'return "([A-Z_]+)";', texts[FAILURES]))
    told = {title: {name for _, cells in _rows(texts[CATALOGUE], title)
                    for name in re.findall(r"`([A-Z_]+)`", cells[0])}
            for title in ("Reasons", "Errors reported by kvctl")}
    for name in sorted(made - told["Reasons"] - told["Errors reported by kvctl"]):
        yield Finding(CATALOGUE, 1, f"kvctl's {name} is missing")
    for name in sorted(told["Errors reported by kvctl"] - made):
        yield Finding(CATALOGUE, 1, f"{name} is no reason of kvctl")


def _check_exit_codes(texts: dict[str, str]) -> Iterator[Finding]:
    for program, header in EXIT_CODES.items():
        made = {int(code) for code in re.findall(r"^  k\w+ = (\d+),", texts[header], re.MULTILINE)}
        made |= BY_SIGNAL[program]
        told = set()
        for _, cells in _rows(texts[CATALOGUE], f"Exit codes of {program}"):
            told |= {int(code) for code in re.findall(r"\d+", cells[0])}
        for code in sorted(made ^ told):
            where = "missing" if code in made else f"not in {header}"
            yield Finding(CATALOGUE, 1, f"{program}'s exit code {code} is {where}")


def check(texts: dict[str, str]) -> list[Finding]:
    return [*_check_reasons(texts), *_check_reasons_of_kvctl(texts), *_check_exit_codes(texts)]
