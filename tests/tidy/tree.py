"""The checkout as the checks see it: its files, and C++ sources reduced to what the compiler reads.

Works on the work tree and not on git, so that a file is checked before it is committed and a
checkout without git is checked too.
"""

import os
import re
import subprocess
from pathlib import Path
from typing import Callable, Iterator, NamedTuple

PRODUCT = ("common", "config", "server", "client")
_PRUNED = {".git", ".kvd-demo", ".cache", ".mypy_cache", "__pycache__", "build",
           ".pytest_cache", ".ruff_cache", "node_modules", "dist"}


class Finding(NamedTuple):
    path: str
    line: int
    message: str

    def __str__(self) -> str:
        return f"{self.path}:{self.line}: error: {self.message}"


class Include(NamedTuple):
    line: int
    target: str
    quoted: bool


def walk(root: Path) -> Iterator[str]:
    """Paths of all files of the checkout, relative to its root, sorted."""
    for folder, folders, files in os.walk(root):
        folders[:] = sorted(f for f in folders if f not in _PRUNED and not f.startswith("build-"))
        for name in sorted(f for f in files if f not in _PRUNED):
            yield os.path.relpath(os.path.join(folder, name), root)


def read_text(path: Path) -> str | None:
    """The file's text; None if it is binary."""
    data = path.read_bytes()
    if b"\0" in data:
        return None
    try:
        return data.decode("utf-8")
    except UnicodeDecodeError:
        return None


def is_cpp(path: str) -> bool:
    return path.endswith((".h", ".cc"))


def cpp_sources(root: Path, folders: tuple[str, ...]) -> dict[str, str]:
    """Text by path of every .h and .cc below the folders."""
    texts = {}
    for path in walk(root):
        if is_cpp(path) and path.startswith(tuple(f + "/" for f in folders)):
            texts[path] = (root / path).read_text(encoding="utf-8")
    return texts


def all_cpp(root: Path) -> dict[str, str]:
    return cpp_sources(root, PRODUCT + ("tests",))


def essence(text: str) -> str:
    """What is left of C++ without its comments, its layout and its includes."""
    code = _INCLUDE.sub("", without_comments(text))
    return " ".join([*re.findall(r"NOLINT\S*", text), *re.findall(r"\w+|\S", code)])


def essence_with_includes(text: str) -> str:
    """Has only the names of the included files, so that moving a header changes no includer."""
    included = sorted(each.target.rsplit("/", 1)[-1] for each in includes(text))
    return " ".join([*included, essence(text)])


def changed_since(root: Path, commit: str, texts: dict[str, str],
                  code_of: Callable[[str], str]) -> set[str]:
    """The files among `texts` whose code the commit has in no file."""
    def git(*words: str) -> str:
        return subprocess.check_output(["git", *words], cwd=root, text=True)

    def differing(kinds: str) -> list[str]:
        return git("diff", "--name-only", "--no-renames", f"--diff-filter={kinds}", "-z", commit,
                   "--").split("\0")

    before = {code_of(git("show", f"{commit}:{path}")) for path in filter(is_cpp, differing("DM"))}
    untracked = git("ls-files", "--others", "--exclude-standard", "-z").split("\0")
    return {path for path in texts.keys() & {*differing("AM"), *untracked}
            if code_of(texts[path]) not in before}


def with_their_sources(paths: set[str], texts: dict[str, str]) -> set[str]:
    """The files among `texts`, and the source of each header."""
    return (paths | {re.sub(r"\.h$", ".cc", path) for path in paths}) & texts.keys()


_TOKEN = re.compile(
    r"""(?P<comment> //[^\n]* | /\*.*?\*/ )
      | (?P<raw> (?:u8|[uUL])?R"(?P<tag>[^()\\\s]{0,16})\(.*?\)(?P=tag)" )
      | (?P<string> "(?:\\.|[^"\\\n])*" )
      | (?P<digits> (?<=[0-9a-fA-F])'(?=[0-9a-fA-F]) )
      | (?P<char> '(?:\\.|[^'\\\n])+' )""",
    re.DOTALL | re.VERBOSE,
)


def _blank(text: str) -> str:
    return re.sub(r"[^\n]", " ", text)


def without_comments(text: str) -> str:
    """The same text, lines in place, comments blanked."""
    return _TOKEN.sub(lambda m: _blank(m[0]) if m["comment"] else m[0], text)


def code_only(text: str) -> str:
    """The same text, lines in place, comments and the contents of literals blanked."""
    return _TOKEN.sub(lambda m: m[0] if m["digits"] else _blank(m[0]), text)


_INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*(?:"([^"\n]+)"|<([^>\n]+)>)', re.MULTILINE)


def includes(text: str) -> list[Include]:
    stripped = without_comments(text)
    return [
        Include(line_of(stripped, m.start()), m[1] or m[2], m[1] is not None)
        for m in _INCLUDE.finditer(stripped)
    ]


def line_of(text: str, position: int) -> int:
    return text.count("\n", 0, position) + 1
