#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""The first minutes of somebody who has a Debian 12 and the package, and nothing else:

  tests/package/newcomer.py PACKAGE.deb LIBRARY.deb

By the commands of the guides: installs it, tries one node, founds a secure cluster of three,
lets a fourth node join and leave, restarts one, and sets up the nightly backup. Then removes and
purges the package. Then, on another fresh Debian, installs the library and the compiler, and
builds and runs the program of client/README.md.

Needs root, debootstrap, systemd-nspawn, micromamba and apt's mirror. The Debian is made below
build/newcomer the first time, and copied from there. It boots with a network of its own: no port is
anybody else's, and nothing is left running.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

from harness.debian_root import make_debian
from harness.manual import on_one_machine, procedures

CHECKOUT = Path(__file__).resolve().parents[2]
FOLDER = CHECKOUT / "build/newcomer"
ROOT = FOLDER / "root"

GUIDES = [f"deploy/manual/{name}.md" for name in
          ("install", "cluster", "scale", "maintain", "backup")]


def run(*command: str | Path, **options) -> str:
    """What it prints on stdout. Its failure is the script's."""
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, **options).stdout


def check(holds: bool, rule: str) -> None:
    if not holds:
        sys.exit(f"newcomer: not so: {rule}")


# ---- A Debian that has nothing


def fresh_debian() -> None:
    """As if just installed, but for the packages that apt fetched the last time."""
    debian = FOLDER / "debian"
    if not debian.exists():
        make_debian("bookworm", debian, "systemd-sysv")
    shutil.rmtree(ROOT, ignore_errors=True)
    run("cp", "-a", debian, ROOT)
    # Nobody is there to say yes.
    (ROOT / "etc/apt/apt.conf.d/91newcomer").write_text(
        'APT::Get::Assume-Yes "true";\nAPT::Install-Recommends "false";\n')


def in_debian(command: str) -> str:
    """With the network of this machine, hence before it boots."""
    print(f"$ {command}", flush=True)
    said = run("unshare", f"--mount-proc={ROOT}/proc", "chroot", ROOT,
               "sh", "-c", f"({command}) 2>&1 || echo FAILED",
               env={"PATH": os.defpath + ":/usr/sbin:/sbin", "DEBIAN_FRONTEND": "noninteractive"})
    check("FAILED" not in said, f"{command} succeeds:\n{said}")
    return said


def install(package: Path, command: str) -> None:
    shutil.copy(package, ROOT / "tmp")
    in_debian("apt-get -q update")
    in_debian(f"cd /tmp && {command}")
    archives = "var/cache/apt/archives"
    run("cp", "-a", f"{ROOT}/{archives}/.", FOLDER / "debian" / archives)


# ---- The machine


def on_loopback(text: str) -> str:
    return re.sub(r"10\.0\.0\.(\d):7400", r"127.0.0.1:74\g<1>0", text)


class Machine:
    """The Debian, booted."""

    def __init__(self):
        # Without a systemd outside there is nobody who would give it a scope.
        alone = [] if Path("/run/systemd/system").exists() else ["--keep-unit"]
        self.log = FOLDER / "console.log"
        self.nspawn = subprocess.Popen(
            ["setpriv", "--pdeathsig", "TERM", "systemd-nspawn", "--quiet", "--register=no", *alone,
             "--private-network", "--boot", f"--directory={ROOT}"],
            stdin=subprocess.DEVNULL, stdout=self.log.open("w"), stderr=subprocess.STDOUT)
        self.init = self.await_boot()

    def await_boot(self) -> str:
        deadline = time.monotonic() + 60
        children = Path(f"/proc/{self.nspawn.pid}/task/{self.nspawn.pid}/children")
        while self.nspawn.poll() is None and time.monotonic() < deadline:
            for init in children.read_text().split():
                state = subprocess.run(["nsenter", "-at", init, "systemctl", "is-system-running"],
                                       check=False, text=True, capture_output=True).stdout.strip()
                if state in ("running", "degraded"):
                    return init
            time.sleep(0.1)
        sys.exit(f"newcomer: the machine does not boot:\n{self.log.read_text()}")

    def type(self, line: str) -> str:
        """What a person would see; it is shown here too. A failure ends the script."""
        line = on_loopback(on_one_machine(line))
        print(f"\n$ {line}", flush=True)
        variables = ["PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "USER=root"]
        ran = subprocess.run(["nsenter", "-at", self.init, "env", "-i", *variables, "sh", "-euc",
                              line], check=False, text=True, stdin=subprocess.DEVNULL,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        print(ran.stdout, end="", flush=True)
        if ran.returncode != 0:
            subprocess.run(["nsenter", "-at", self.init, "journalctl", "--no-pager", "-n", "100",
                            "-u", "kvd*"], check=False)
            sys.exit(f"newcomer: {line}: ended with {ran.returncode}")
        return ran.stdout

    def stop(self) -> None:
        self.nspawn.terminate()
        self.nspawn.wait(60)


# ---- The minutes


def use(machine: Machine, page: dict[str, list[str]]) -> None:
    say = machine.type
    say("kvctl --version && kvd --config /etc/kvd/cluster.yaml --check-config")
    trial, end_trial = page["Try one node"]
    say(trial)
    check(say("kvctl get greeting") == "hello", "what was put is there")
    say(end_trial)

    files = procedures(*GUIDES, language="yaml")
    of_three = files["Write the cluster file"][0]
    (ROOT / "cluster.yaml").write_text(on_loopback(of_three))
    say(page["Start the nodes"][0])
    check("3 nodes" in say("kvctl ring"), "three nodes share the ring")

    of_four = of_three.replace("tls:", files["Add a node"][0] + "tls:")
    (ROOT / "cluster.yaml").write_text(on_loopback(of_four))
    say(page["Add a node"][0])
    say("systemctl reload kvd@n1")
    say(page["Restart"][0])
    say(page["Remove a node"][0])
    say("timeout 60 sh -c 'while systemctl -q is-active kvd@n4; do sleep 0.1; done'")
    check(say("systemctl show -P Result -P NRestarts kvd@n4").split() == ["success", "0"],
          "a node that left has ended well, and stays so")
    check(say("kvctl get greeting") == "hello", "what was put is still there")
    say("kvctl status")


def back_up(machine: Machine, page: dict[str, list[str]]) -> None:
    say = machine.type
    check(say("systemctl show -P UnitFileState kvd-backup.timer") == "disabled\n",
          "the package enables no backup")
    say(page["Give the service a certificate"][0])
    textfiles = "/var/lib/prometheus/node-exporter"
    say(f"mkdir -p {textfiles} && kvctl put user:7 alice")
    say(page["Back up every night"][0])
    say(f"ln -s /var/lib/kvd-backup/kvd-backup.prom {textfiles}")
    check("kvd_backup_keys 2" in say(f"setpriv --reuid nobody cat {textfiles}/*.prom"),
          "another user reads the metrics of the backup")
    say("kvctl del user:7")
    say("kvctl restore /var/backups/kvd")
    check(say("kvctl get user:7") == "alice", "what was deleted is back")


def remove(machine: Machine) -> None:
    machine.type("apt-get -qqy remove kvd")
    check((ROOT / "etc/kvd/cluster.yaml").exists(), "removing keeps the configuration")
    said = machine.type("apt-get -qqy purge kvd")
    check(not (ROOT / "etc/kvd/cluster.yaml").exists(), "purging removes the configuration")
    check("/var/lib/kvd still has the data" in said, "purging says which data it leaves")
    check((ROOT / "var/lib/kvd/n2").exists(), "purging leaves the data")
    check("/var/backups/kvd still has backups" in said, "purging leaves the backups")
    check(not list(ROOT.glob("etc/systemd/system/*/kvd*")), "no unit is enabled any more")


# ---- A program of theirs


def install_toolchain() -> str:
    """Returns the command that puts it on the PATH."""
    micromamba = shutil.which("micromamba") or sys.exit("newcomer: install micromamba first")
    run("install", micromamba, ROOT / "usr/bin")
    authorities = "etc/ssl/certs/ca-certificates.crt"
    run("install", "-D", "-m", "644", f"/{authorities}", ROOT / authorities)
    shutil.copytree(CHECKOUT / "deploy", ROOT / "tmp/deploy")
    return in_debian("HOME=/root /tmp/deploy/install-toolchain").splitlines()[-1]


def use_library(package: Path) -> None:
    """Its node runs outside, for only the library is installed."""
    fresh_debian()
    install(package, "apt install ./libkvd-dev_*.deb pkg-config")
    export = install_toolchain()
    page = (CHECKOUT / "client/README.md").read_text()
    program, command = (re.findall(rf"```{language}\n(.*?)```", page, re.DOTALL)[0]
                        for language in ("cpp", "sh"))
    (ROOT / "tmp/hello.cc").write_text(program.replace(":7400", ":7600"))
    in_debian(f"{export} && cd /tmp && {command}")
    node = subprocess.Popen(
        [CHECKOUT / "build/packages/bin/kvd", "--dev", "--listen", "127.0.0.1:7600"],
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    try:
        check(any("try: " in line for line in node.stdout or ()), "a node starts")
        run(CHECKOUT / "build/packages/bin/kvctl", "-e", "127.0.0.1:7600", "wait", "--ready")
        check(in_debian("/tmp/hello") == "hello world\n", "what the program put is there")
    finally:
        node.terminate()
        node.communicate()


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("package", type=Path)
    parser.add_argument("library", type=Path)
    arguments = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("newcomer: making another Debian takes root")
    FOLDER.mkdir(parents=True, exist_ok=True)
    began = time.monotonic()
    fresh_debian()
    print(f"a fresh Debian after {time.monotonic() - began:.0f} s")
    began = time.monotonic()
    page = procedures(*GUIDES)
    install(arguments.package, page["Install the package"][0])
    machine = Machine()
    try:
        use(machine, page)
        back_up(machine, page)
        remove(machine)
    finally:
        machine.stop()
    print(f"\nfrom the package to its end in {time.monotonic() - began:.0f} s")
    use_library(arguments.library)
    shutil.rmtree(ROOT)


if __name__ == "__main__":
    main()
