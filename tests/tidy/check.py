#!/usr/bin/env python3
"""Checks what the compiler does not: tests/tidy/check.py CHECK [OPTION...]

  arrows    modules include only what they list, and never upwards
  walls     gRPC, RocksDB, clocks, threads and chance stay in their modules
  headers   every header says what it is for
  alone     every header, and every source of the product, compiles by itself
  lint      clang-tidy has nothing to say about C++
  text      no machine's paths, no unfinished notes, no swallowed failures, no tabs; links between
            pages lead somewhere; the programs of the first page are tested examples
  scripts   shell scripts pass shellcheck
  recipes   the lists of files in CONTRIBUTING.md are complete
  config    config/README.md is what config_page.py makes of the sample; the schema has its defaults
  errors    errors.md lists what the code says, and tests meet it
  metrics   alerts and the dashboard go by metrics that there are, and each alert is tested
  releases  releases.md has every release, and the version has risen since the last one
  manual    guides are listed in the index and tested, and named pages exist
  manuals   mandoc has nothing to say about the manual pages of the build
  python    flake8 and mypy have nothing to say about Python
  sizes     reports long files; never fails
  format    clang-format would change nothing

With --since, alone and lint read only the files whose code has changed since the commit.
With --pending they read the files that have not passed them yet, and record a pass in .ci/passed.
Prints every breach as file:line: error: message; exit code 1 if there was one.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from functools import partial
from pathlib import Path
from typing import Callable, NamedTuple

import arrows
import change
import config_page
import errors
import headers
import lint
import manual_pages
import manuals
import metrics
import python_files
import recipes
import releases
import text
import tree
import walls

ROOT = Path(__file__).resolve().parents[2]
JOBS = len(os.sched_getaffinity(0))


class Options(NamedTuple):
    build: Path
    since: str | None
    pending: bool


def run_slow_check(name: str, options: Options,
                   check: Callable[[dict[str, str], set[str]], list[tree.Finding]]
                   ) -> list[tree.Finding]:
    """Calls `check` with all C++ texts, and with the paths that the options select."""
    texts = tree.all_cpp(ROOT)
    if options.since:
        return check(texts, change.changed_since(ROOT, options.since, name, texts))
    paths = change.pending(ROOT, name, texts) if options.pending else set(texts)
    findings = check(texts, paths)
    if options.pending and not findings and change.not_passed(ROOT, name, texts):
        if change.record_pass(ROOT, name, texts):
            print(f"{name}: commit {change.PASSED}, so that later runs skip these files")
        else:
            print(f"{name}: {change.PASSED} is behind; commit, and run this check again")
    return findings


def check_arrows(options: Options) -> list[tree.Finding]:
    modules = arrows.parse_modules((options.build / "modules.txt").read_text(encoding="utf-8"))
    return arrows.check(tree.cpp_sources(ROOT, tree.PRODUCT), modules)


def check_walls(_options: Options) -> list[tree.Finding]:
    return walls.check(tree.cpp_sources(ROOT, tree.PRODUCT))


def check_headers(_options: Options) -> list[tree.Finding]:
    return headers.shape(tree.all_cpp(ROOT))


def check_alone(options: Options) -> list[tree.Finding]:
    return run_slow_check("alone", options,
                          partial(headers.check_alone, ROOT, options.build, jobs=JOBS))


def check_lint(options: Options) -> list[tree.Finding]:
    is_quick = options.pending or options.since is not None
    return run_slow_check("lint", options,
                          partial(lint.check, ROOT, options.build, jobs=JOBS, is_quick=is_quick))


def check_text(_options: Options) -> list[tree.Finding]:
    texts = text.texts_of(ROOT)
    return (text.check(texts, str(ROOT)) + text.check_links(texts, set(tree.walk(ROOT)))
            + text.check_programs(texts))


def check_scripts(_options: Options) -> list[tree.Finding]:
    return text.check_scripts(ROOT, text.texts_of(ROOT))


def check_recipes(_options: Options) -> list[tree.Finding]:
    return recipes.check(text.texts_of(ROOT))


def check_config(_options: Options) -> list[tree.Finding]:
    texts = text.texts_of(ROOT)
    schema = json.loads(texts[config_page.SCHEMA])
    return config_page.check(texts) + config_page.check_defaults(texts[config_page.SAMPLE], schema)


def check_errors(_options: Options) -> list[tree.Finding]:
    return errors.check(text.texts_of(ROOT))


def check_metrics(_options: Options) -> list[tree.Finding]:
    return metrics.check(text.texts_of(ROOT))


def check_releases(_options: Options) -> list[tree.Finding]:
    return releases.check(text.texts_of(ROOT))


def check_manual(_options: Options) -> list[tree.Finding]:
    return manual_pages.check(text.texts_of(ROOT))


def check_manuals(options: Options) -> list[tree.Finding]:
    return manuals.check(options.build / "man")


def report_sizes(_options: Options) -> list[tree.Finding]:
    for length, path in text.long_files(text.texts_of(ROOT)):
        print(f"{path}: {length} lines; ask why")
    return []


def check_format(_options: Options) -> list[tree.Finding]:
    # Another version formats differently: take 14, Debian 12's, where there is a choice.
    formatter = shutil.which("clang-format-14") or shutil.which("clang-format")
    if not formatter:
        return [tree.Finding("deploy/packages.txt", 1, "clang-format is not installed: section ci")]
    sources = sorted(tree.all_cpp(ROOT))
    ran = subprocess.run([formatter, "--dry-run", "--Werror", *sources], cwd=ROOT, text=True,
                         capture_output=True, check=False)
    if ran.returncode == 0:
        return []
    sys.stderr.write(ran.stderr)
    return [tree.Finding(".clang-format", 1, "sources differ; run clang-format -i on them")]


def check_python(_options: Options) -> list[tree.Finding]:
    return python_files.check(ROOT, text.texts_of(ROOT))


CHECKS = {
    "arrows": check_arrows,
    "walls": check_walls,
    "headers": check_headers,
    "alone": check_alone,
    "lint": check_lint,
    "text": check_text,
    "scripts": check_scripts,
    "recipes": check_recipes,
    "config": check_config,
    "errors": check_errors,
    "metrics": check_metrics,
    "releases": check_releases,
    "manual": check_manual,
    "manuals": check_manuals,
    "python": check_python,
    "sizes": report_sizes,
    "format": check_format,
}


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("check", choices=CHECKS)
    parser.add_argument("--build", type=Path, default=ROOT / "build/release")
    selection = parser.add_mutually_exclusive_group()
    selection.add_argument("--since", metavar="COMMIT")
    selection.add_argument("--pending", action="store_true")
    arguments = parser.parse_args()
    options = Options(arguments.build.resolve(), arguments.since, arguments.pending)
    findings = CHECKS[arguments.check](options)
    for finding in findings:
        print(finding)
    print(f"{arguments.check}: " + (f"{len(findings)} breaches" if findings else "clean"))
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
