"""How a build compiles each source, by its compile_commands.json."""

import json
import re
import shlex
from pathlib import Path, PurePath
from typing import NamedTuple

from tree import includes

# These options only make GCC compile sooner, and clang refuses many of them.
_TUNES_GCC = re.compile(r"-ffold-simple-inlines|--param=|-fno-(?!exceptions$)")


class Compilation(NamedTuple):
    """How one source of ours is compiled."""
    path: str            # Relative to the checkout.
    folder: str          # Where the compiler runs.
    flags: tuple[str, ...]  # The compiler and its flags, without source and output.
    follows: bool = False   # Others are read before it.
    unit: str = ""          # What the compiler is given: the source, or the unity source with it.


def read_compilations(root: Path, build: Path) -> list[Compilation]:
    """What compile_commands.json says of the sources in the checkout, but for generated ones."""
    database = build / "compile_commands.json"
    if not database.exists():
        raise FileNotFoundError(f"{database} is missing: configure the build first")
    compilations = []
    for entry in json.loads(database.read_text(encoding="utf-8")):
        flags = flags_of(shlex.split(entry["command"]), entry["file"])
        sources = sources_of(Path(entry["directory"], entry["file"]))
        for source in sources:
            if source.is_relative_to(root) and not source.is_relative_to(build):
                compilations.append(Compilation(str(source.relative_to(root)), entry["directory"],
                                                flags, source != sources[0], entry["file"]))
    return compilations


def sources_of(compiled: Path) -> list[Path]:
    """The source itself, or those that CMake has put together in it."""
    if compiled.parent.name != "Unity":
        return [compiled]
    return [Path(each.target) for each in includes(compiled.read_text(encoding="utf-8"))]


def flags_of(words: list[str], source: str) -> tuple[str, ...]:
    """A compile command without its launcher, source, outputs and precompiled header."""
    if PurePath(words[0]).name == "ccache":
        words = words[1:]
    kept, takes_value = [], False
    for word in words:
        if takes_value:
            takes_value = False
        elif word in ("-o", "-MF", "-MT", "-MQ", "-include"):
            takes_value = True
        elif word not in ("-c", "-MD", "-MMD", source) and not _TUNES_GCC.match(word):
            kept.append(word)
    return tuple(kept)


def nearest(path: str, compilations: list[Compilation]) -> Compilation:
    """The file's own compilation, or that of the source with the most leading folders in common."""
    return max(compilations, key=lambda c: (c.path == path, _shared_folders(path, c.path)))


def _shared_folders(one: str, other: str) -> int:
    shared = 0
    for a, b in zip(PurePath(one).parent.parts, PurePath(other).parent.parts):
        if a != b:
            break
        shared += 1
    return shared
