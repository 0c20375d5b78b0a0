"""Installs the libraries of the programs in the folder clients below build, and compiles those."""

import shutil
import subprocess
import sys
from pathlib import Path

from harness import ROOT

CLIENTS = ROOT / "tests/redis/clients"
MADE = ROOT / "build/redis/clients"
SENTINEL = "sentinel"  # The name of each language's program for tests/redis/failover.

Command = list[str | Path]


def run(*command: str | Path, cwd: Path | None = None) -> None:
    subprocess.run(command, cwd=cwd, check=True)


def python() -> dict[str, Command]:
    interpreter = MADE / "python/bin/python"
    if not interpreter.exists():
        run(sys.executable, "-m", "venv", MADE / "python")
    pip: Command = [interpreter, "-m", "pip", "--disable-pip-version-check"]
    run(*pip, "install", "--quiet", "--upgrade", "-r", CLIENTS / "python/requirements.txt")
    run(*pip, "freeze")
    return {source.stem: [interpreter, "-I", source] for source in CLIENTS.glob("python/*.py")}


def node() -> dict[str, Command]:
    shutil.copytree(CLIENTS / "node", MADE / "node", dirs_exist_ok=True)
    run("npm", "update", "--no-audit", "--no-fund", "--loglevel=error", cwd=MADE / "node")
    run("npm", "list", cwd=MADE / "node")
    return {source.stem: ["node", MADE / "node" / source.name]
            for source in CLIENTS.glob("node/*.js")}


def go() -> dict[str, Command]:
    run("go", "build", "-buildvcs=false", "-o", f"{MADE}/go/", "./...", cwd=CLIENTS / "go")
    return {"go-redis": [MADE / "go/clients"], SENTINEL: [MADE / "go/sentinel"]}


def java() -> dict[str, Command]:
    return maven_project("java")


def maven_project(folder: str) -> dict[str, Command]:
    made, sources = MADE / folder, list(CLIENTS.glob(f"{folder}/*.java"))
    shutil.rmtree(made, ignore_errors=True)
    made.mkdir(parents=True)
    shutil.copy(CLIENTS / folder / "pom.xml", made)
    run("mvn", "--quiet", "--batch-mode", "dependency:copy-dependencies", cwd=made)
    path = f"{made}:{made}/target/dependency/*"
    run("javac", "--release", "25", "-cp", path, "-d", made, *sources)
    return {source.stem.lower(): ["java", "-ea", "-cp", path, source.stem] for source in sources}


def cli() -> dict[str, Command]:
    return {"redis-cli": [CLIENTS / "cli"]}


# Each installs what its programs need, and returns their commands by name.
LANGUAGES = {prepare.__name__: prepare for prepare in (python, node, go, java, cli)}
