"""All drivers call one cluster while faults strike, and a judge reads their histories.

KVD_BIN, KVCTL_BIN and KVD_CPP_DRIVER name the programs, as for tests/clients/suite.
Exit code 1 if the judge finds something, and 77 if this machine cannot make namespaces.
"""

import argparse
import os
import random
import re
import shutil
import sys
import tempfile
from pathlib import Path

from apps import COMMANDS
from expect import Failure
from faults import DECK
from harness import KVCTL, KVD, ROOT
from harness.isolation import run_isolated, why_no_isolation
from history import Finding, now
from judge import Judge
from linearizable import CHECKER
from proxy import NGINX
from report import Report
from trial import Trial

SKIPPED = 77


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/clients/histories/run", description=__doc__)
    parser.add_argument("drivers", nargs="*", metavar="DRIVER",
                        help=f"{', '.join(COMMANDS)}; by default all")
    parser.add_argument("--faults", type=int, default=len(DECK), metavar="N",
                        help="how many; by default %(default)s, one of each kind")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), metavar="S",
                        help="decides the faults; by default a random one")
    parser.add_argument("--first", type=int, default=0, metavar="N",
                        help="begin with the seed's fault of this number")
    parser.add_argument("--wait", type=float, default=60, metavar="SECONDS",
                        help="for late writes after the last fault; by default %(default)s")
    options = parser.parse_args()
    options.drivers = list(dict.fromkeys(options.drivers or COMMANDS))
    if unknown := [name for name in options.drivers if name not in COMMANDS]:
        parser.error(f"there is no driver {unknown[0]}; the drivers are {', '.join(COMMANDS)}")
    if options.faults < 1 or options.first < 0 or options.wait < 0:
        parser.error("--faults must be at least 1, and --first and --wait at least 0")
    for program in (KVD, KVCTL, CHECKER, Path(NGINX or "/usr/sbin/nginx")):
        if not program.exists():
            parser.error(f"{program} is missing; see tests/clients/README.md")
    return options


def play(trial: Trial, options: argparse.Namespace, report: Report) -> dict[int, str]:
    """Returns a name for each round. A run that cannot go on is still judged."""
    names = {}
    try:
        for number in range(options.first, options.first + options.faults):
            names[number] = f"round {number}"
            text, findings = trial.play(number)
            names[number] += f" ({text})"
            for finding in findings:
                report.add(finding, names[number])
    except Failure as failure:
        report.add(Finding("cannot go on", str(failure)))
    trial.finish()
    return names


def judge_extent(trial: Trial, judge: Judge, drivers: list[str]) -> list[Finding]:
    findings = list(judge.judge_extent(drivers))
    if not trial.conclusive:
        findings.append(Finding("too little", "no new client was fast enough for a comparison"))
    if not any(app.proxy.resets() for app in trial.apps):
        findings.append(Finding("too little", "no proxy has reset a stream"))
    return findings


def judge_all(trial: Trial, names: dict[int, str], options: argparse.Namespace,
              report: Report) -> None:
    judge = Judge()
    for number, name in names.items():
        final = trial.hosts.final(f"{number}/")
        trial.history.keep_final(number, final)
        for finding in judge.judge_round(trial.history.calls(number), final):
            report.add(finding, name)
    if options.faults >= len(DECK):
        for finding in judge_extent(trial, judge, options.drivers):
            report.add(finding)
    print(f"{judge.calls} calls; writes: {dict(judge.writes)}; "
          f"{trial.conclusive} of {trial.comparisons} comparisons of speed were conclusive; "
          f"{sum(app.proxy.resets() for app in trial.apps)} streams were reset")


def run(options: argparse.Namespace, folder: Path) -> None:
    report = Report(folder / "findings.txt")
    trial = None
    try:
        trial = Trial(folder, options.drivers, options.seed, options.first, options.wait)
        judge_all(trial, play(trial, options, report), options, report)
    except Failure as failure:
        report.add(Finding("cannot go on", str(failure)))
    for app in trial.apps if trial else []:
        (folder / f"{app.name}.log").write_text(app.driver.end(), encoding="utf-8")
    if report.kinds:
        sys.exit(f"FAILED with --seed {options.seed}: {report.summary()}\n"
                 f"The findings, the history and the logs are in {folder}")


def main() -> int:
    options = parse_arguments()
    if why := why_no_isolation("true <>/dev/net/tun"):
        print(f"skipped, because hosts need network namespaces and root: {why}")
        return SKIPPED
    for name in [name for name in os.environ if re.fullmatch(".*_proxy", name, re.IGNORECASE)]:
        del os.environ[name]
    parent = ROOT / "build/clients/histories"
    parent.mkdir(parents=True, exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix=f"{options.seed}-", dir=parent))
    print(f"--seed {options.seed}; drivers: {' '.join(options.drivers)}", flush=True)
    run_isolated(lambda: run(options, folder))
    shutil.rmtree(folder)
    print(f"passed after {now() / 1e6:.0f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
