"""The arrows between modules: who may include whom.

A module includes only what its kvd_module() call lists: DEPS from headers, DEPS and PRIVATE from
sources. Whatever is listed, arrows go down the layers of ARCHITECTURE.md, never up and never
sideways; a module within a module (server/storage/rocks) may use the one around it. Between the
folders of one module arrows go one way.
"""

import graphlib
import re
from pathlib import PurePath
from typing import NamedTuple

from tree import PRODUCT, Finding, includes

LAYERS = (
    {"common"},
    {"config", "server/ring", "server/storage", "server/observability"},
    {"server/raft", "server/heartbeat", "server/security"},
    {"server/topology", "server/partition"},
    {"server/node"},
    {"server/driver"},
    {"server/runtime"},
    {"server/gateway"},
    {"server/resp", "server/rpc"},
    {"server/daemon"},
)
# Of the client's modules, each beside what all of them may use.
CLIENT_MAY_USE = {"common", "common/machine", "common/unicode", "common/version", "config",
                  "client"}
CLIENT_MODULES = {
    "client/kvctl": {"client/backup", "client/files", "client/formats", "client/load"},
    "client/backup": {"client/files"},
}


class Module(NamedTuple):
    deps: frozenset[str]
    private: frozenset[str]


def parse_modules(text: str) -> dict[str, Module]:
    """Reads CMake's modules.txt: "server/ring: kvd::common | fmt::fmt", folders for kvd:: names."""
    lines = [re.fullmatch(r"(\S+): (.*)\| ?(.*)", line) for line in text.splitlines()]
    folders: dict[str, str] = {}
    for line in filter(None, lines):
        name = line[1].rsplit("/", 1)[-1]
        if name in folders:
            raise ValueError(f"modules {folders[name]} and {line[1]} share the name kvd::{name}")
        folders[name] = line[1]

    def modules_in(targets: str) -> frozenset[str]:
        names = (t[len("kvd::"):] for t in targets.split() if t.startswith("kvd::"))
        return frozenset(folders.get(name, name) for name in names)

    return {m[1]: Module(modules_in(m[2]), modules_in(m[3])) for m in lines if m}


def module_of(path: str, modules) -> str | None:
    """The innermost module that holds the file."""
    holders = [module for module in modules if path.startswith(module + "/")]
    return max(holders, key=len) if holders else None


def _layer(module: str) -> int | None:
    for number, members in enumerate(LAYERS):
        if any(module == m or module.startswith(m + "/") for m in members):
            return number
    return None


def goes_up(source: str, target: str) -> str | None:
    """Why no arrow may lead from one module to the other; None if it may."""
    if source.startswith(target + "/"):
        return None
    if source.split("/")[0] == "client":
        if target in CLIENT_MAY_USE | CLIENT_MODULES.get(source, set()):
            return None
        return "client sees only proto, common and config"
    here, there = _layer(source), _layer(target)
    if here is None or there is None:
        stranger = source if here is None else target
        return f"{stranger} has no layer; give it one in ARCHITECTURE.md and tests/tidy/arrows.py"
    if there < here:
        return None
    return f"{target} is {'beside' if there == here else 'above'} {source}"


def check(sources: dict[str, str], modules: dict[str, Module]) -> list[Finding]:
    product = {name: module for name, module in modules.items() if name.split("/")[0] in PRODUCT}
    findings = []
    for name, module in product.items():
        for target in sorted(module.deps | module.private):
            if reason := goes_up(name, target):
                findings.append(
                    Finding(f"{name}/CMakeLists.txt", 1, f"links {target}, but {reason}"))
    for path, text in sources.items():
        findings += _check_file(path, text, product)
    return findings + _check_folders(sources, product)


def _check_folders(sources: dict[str, str], modules: dict[str, Module]) -> list[Finding]:
    """Reports one cycle among the folders of a module, by an include that is part of it."""
    arrows: dict[str, dict[str, Finding]] = {}
    for path, text in sources.items():
        here, module = str(PurePath(path).parent), module_of(path, modules)
        for include in includes(text):
            there = str(PurePath(include.target).parent)
            if module and there != here and module_of(include.target, modules) == module:
                arrows.setdefault(here, {})[there] = Finding(path, include.line, include.target)
    try:
        graphlib.TopologicalSorter(arrows).prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1][::-1]
        first = arrows[cycle[0]][cycle[1]]
        return [first._replace(message=f"includes {first.message}, but folders must not include "
                                       f"each other: {' -> '.join(cycle)}")]
    return []


def _check_file(path: str, text: str, modules: dict[str, Module]) -> list[Finding]:
    here = module_of(path, modules)
    if here is None:
        return [Finding(path, 1, "belongs to no module: no kvd_module() names its folder")]
    findings = []
    for include in includes(text):
        if include.target.startswith("tests/"):
            findings.append(Finding(path, include.line, "includes a test's header"))
            continue
        if include.quoted and "/" not in include.target:
            findings.append(Finding(
                path, include.line,
                f'includes "{include.target}" by its bare name; write "{here}/{include.target}"'))
            continue
        there = module_of(include.target, modules)
        if there is None or there == here or include.target.endswith(".pb.h"):
            continue
        if reason := _refusal(path, here, there, modules[here]):
            findings.append(Finding(path, include.line, f"includes {include.target}, but {reason}"))
    return findings


def _refusal(path: str, here: str, there: str, module: Module) -> str | None:
    if reason := goes_up(here, there):
        return reason
    if there in module.deps:
        return None
    name = "kvd::" + there.rsplit("/", 1)[-1]
    if there not in module.private:
        return f"{here}/CMakeLists.txt lists {name} neither under DEPS nor under PRIVATE"
    if path.endswith(".h"):
        return f"{here}/CMakeLists.txt lists {name} as PRIVATE: only sources may include it"
    return None
