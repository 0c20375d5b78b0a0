"""What holds for every text file, whatever its language."""

import posixpath
import re
import subprocess
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from tree import Finding, is_cpp, line_of, read_text, walk


class Rule(NamedTuple):
    message: str
    pattern: re.Pattern
    but: tuple[str, ...] = ()  # Files with these endings.


# The patterns are split so that this file does not break its own rules.
RULES = (
    Rule("a tab; indent with spaces", re.compile("\t"), but=(".go", "/go.mod")),  # gofmt's way.
    Rule("a blank at the end of the line", re.compile(r"[ \r]+$", re.MULTILINE)),
    Rule("a path of somebody's machine", re.compile(
        r"(?<![\w.}~])/(?:work|home|root|Users)/" + r"\w[\w.-]*")),
    Rule("a note of unfinished work; do it, or open an issue", re.compile(
        r"\b(?:TO" r"DO|FIX" r"ME|X" r"XX)\b")),
    # What this very machine lacks is a reason; ctest names each test that did not run.
    Rule("a test switched off; fix it or delete it", re.compile(
        r"\bDISABLED" r"_\w|\bGTEST_" r"SKIP\b(?!\(\) << why;)")),
    Rule("a failure swallowed", re.compile(r"\|\|[ ]true\b")),
)

# Long files are reported, not refused: ask why, the answer may be fine.
LONG_FILE_LINES = 400

_NOT_OURS = ("LICENSE", "proto/google/")
_BYTES = ("tests/fuzz/corpus/",)


def texts_of(root: Path) -> dict[str, str]:
    """Every text file of ours, by path."""
    texts = {}
    for path in walk(root):
        if path.startswith(_NOT_OURS + _BYTES):
            continue
        text = read_text(root / path)
        if text is not None:
            texts[path] = text
    return texts


def check(texts: dict[str, str], checkout: str = "") -> list[Finding]:
    """Breaches of the rules; `checkout` is this machine's path, which no file may contain."""
    findings = []
    for path, text in texts.items():
        for rule in RULES:
            if path.endswith(rule.but):
                continue
            findings += [Finding(path, line_of(text, m.start()), f"{rule.message}: {m[0]!r}")
                         for m in rule.pattern.finditer(text)]
        if checkout.count("/") > 2 and checkout in text:
            findings.append(Finding(path, line_of(text, text.index(checkout)),
                                    "the path of this checkout"))
        if text and not text.endswith("\n"):
            findings.append(Finding(path, line_of(text, len(text)), "no newline at the end"))
        elif text.endswith("\n\n"):
            findings.append(Finding(path, line_of(text, len(text)), "empty lines at the end"))
    return sorted(findings)


_FENCE = re.compile(r"^```.*?^```$", re.DOTALL | re.MULTILINE)
_LINK = re.compile(r"\]\(([^()\s]+)\)|^\[\w+\]: (\S+)$", re.MULTILINE)


def _anchors_of(page: str) -> set[str]:
    """Of its headings, as GitHub makes them, and the `<a id>` that renamed headings keep."""
    prose = _FENCE.sub("", page)
    titles = re.findall(r"^#+ (.*)$", prose, re.MULTILINE)
    kept = set(re.findall(r'^<a id="([^"]+)"></a>$', prose, re.MULTILINE))
    return kept | {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def check_links(texts: dict[str, str], paths: set[str]) -> list[Finding]:
    """Links of Markdown pages to what is no file or folder of `paths`, or no heading."""
    folders = {str(parent) for path in paths for parent in PurePosixPath(path).parents}
    findings = []
    for path, text in texts.items():
        if not path.endswith(".md"):
            continue
        prose = _FENCE.sub(lambda block: "\n" * block[0].count("\n"), text)
        for match in _LINK.finditer(prose):
            link = match[1] or match[2]
            if ":" in link:  # Of the web.
                continue
            file, _, anchor = link.partition("#")
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), file)) \
                if file else path
            there = target in paths or target in folders
            if not there or (anchor and anchor not in _anchors_of(texts.get(target, ""))):
                findings.append(Finding(path, line_of(prose, match.start()),
                                        f"a link that leads nowhere: {link}"))
    return sorted(findings)


_CLIENT_OF = {"python": "python", "js": "node", "go": "go"}
_PROGRAM = re.compile(rf"^```({'|'.join(_CLIENT_OF)})\n(.*?)^```$", re.DOTALL | re.MULTILINE)


def _unindented(text: str) -> str:
    return re.sub(r"^[ \t]+", "", text, flags=re.MULTILINE)


def check_programs(texts: dict[str, str]) -> list[Finding]:
    """The first page takes its programs from the clients' pages, whose examples tests run."""
    findings = []
    for block in _PROGRAM.finditer(texts["README.md"]):
        page = f"client/{_CLIENT_OF[block[1]]}/README.md"
        if "\n" + _unindented(block[2]) not in _unindented(texts.get(page, "")):
            findings.append(Finding("README.md", line_of(texts["README.md"], block.start()),
                                    f"a program that no test runs; copy it from {page}"))
    return findings


def long_files(texts: dict[str, str]) -> list[tuple[int, str]]:
    """Sources of ours longer than a reader likes, longest first."""
    lengths = [(text.count("\n"), path) for path, text in texts.items()
               if is_cpp(path) or path.endswith(".py")]
    return sorted((length, path) for length, path in lengths if length > LONG_FILE_LINES)[::-1]


def is_python(path: str, text: str) -> bool:
    return path.endswith(".py") or re.match(r"#!.*\bpython", text) is not None


def is_shell(path: str, text: str) -> bool:
    return path.endswith(".sh") or re.match(r"#!\S+(?: |/)(?:ba)?sh\b", text) is not None


def check_scripts(root: Path, texts: dict[str, str]) -> list[Finding]:
    """Scripts can be executed, and shellcheck has nothing to say about those for a shell."""
    findings = [Finding(path, 1, "starts with #! but is not executable; chmod +x")
                for path, text in texts.items()
                if text.startswith("#!") and not (root / path).stat().st_mode & 0o100]
    shell = [path for path, text in texts.items() if is_shell(path, text)]
    if not shell:
        return findings
    ran = subprocess.run(["shellcheck", "-x", "--format=gcc", *shell], cwd=root, text=True,
                         capture_output=True, check=False)
    for line in ran.stdout.splitlines() + ran.stderr.splitlines():
        path, number, message = (line.split(":", 2) + ["0", line])[:3]
        findings.append(Finding(path, int(number) if number.isdigit() else 0, message.strip()))
    return findings
