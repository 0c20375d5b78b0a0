"""The operator's machine and the hosts of the manual, as folders and addresses of loopback.

The script stand_in replaces ssh, systemd and apt. tests/package/newcomer.py has the real systemd.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
FOLDERS = ("run", "etc/kvd", "etc/default", "var/lib/kvd", "var/lib/kvd-backup", "backup",
           "restore")


def _service_as_script(name: str) -> str:
    unit = (DEPLOY / f"systemd/{name}.service").read_text().replace("$$", "$")
    defaults = [f"export {each}" for each in re.findall(r"^Environment=(.*)$", unit, re.MULTILINE)]
    commands = re.findall(r"^ExecStart(?:Pre)?=\S*/bin/(.*)$", unit, re.MULTILINE)
    return "\n".join(("set -a", *defaults, ". /etc/default/kvd-backup", *commands))


class Rack:
    def __init__(self, folder: Path, kvd: Path, kvctl: Path) -> None:
        self._folder = folder
        self.home = folder / "operator"
        # Addresses that are nobody else's, so that the ports are those of the manual.
        self._network = f"127.{os.getpid() // 250 % 250 + 1}.{os.getpid() % 250 + 1}."
        self._make_folders(self.home)
        (self.home / "installed").touch()  # Only the hosts begin without the package.
        self.write("etc/default/kvd-backup", (DEPLOY / "systemd/kvd-backup.default").read_text())
        for name in ("kvd-backup", "kvd-backup-frequent"):
            (folder / name).write_text(self._localized(_service_as_script(name)))
        programs = dict.fromkeys(("apt", "journalctl", "rsync", "scp", "ssh", "systemctl"),
                                 Path(__file__).resolve().with_name("stand_in"))
        (folder / "bin").mkdir()
        for name, program in (programs | {"kvd": kvd, "kvctl": kvctl}).items():
            (folder / "bin" / name).symlink_to(program)

    def host(self, number: int) -> Path:
        return self._folder / f"{self._network}{number}"

    def add_host(self, number: int) -> None:
        """Gives the address to a new machine, on which kvd is not installed yet."""
        machine = Path(tempfile.mkdtemp(prefix=f"machine-{number}-", dir=self._folder))
        self._make_folders(machine)
        self.host(number).symlink_to(machine)

    def change_address(self, old: int, new: int) -> None:
        self.host(old).rename(self.host(new))

    def write(self, path: str, text: str) -> None:
        """On the operator's machine."""
        (self.home / path).write_text(self._localized(text))

    def edit(self, path: str, old: str, new: str) -> None:
        text = (self.home / path).read_text()
        assert self._localized(old) in text, f"{old} is not in:\n{text}"
        (self.home / path).write_text(text.replace(self._localized(old), self._localized(new)))

    def type(self, commands: str, code: int = 0) -> str:
        """On the operator's machine. They must end with `code`. Returns all that they print."""
        environment = {name: value for name, value in os.environ.items()
                       if not name.startswith(("KVD_", "KVCTL_", "XDG_", "PYTHON"))}
        environment |= {"PATH": f"{self._folder}/bin:{os.environ['PATH']}", "USER": "alice",
                        "HOME": str(self.home), "RACK": str(self._folder), "MACHINE": "operator",
                        "UNITS": str(DEPLOY / "systemd")}
        ran = subprocess.run(["timeout", "300", "bash", "-euc", self._localized(commands)],
                             env=environment, cwd=self.home, check=False, text=True,
                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT)
        assert ran.returncode == code, (
            f"{self._logs()}\n{commands}\nended with {ran.returncode}:\n{ran.stdout}")
        return ran.stdout

    def await_end(self, host: int, node: str) -> None:
        self.type(f"ssh root@10.0.0.{host} flock /var/lib/kvd/{node}/LOCK rm run/{node}")

    def lose(self, *hosts: int) -> None:
        """Kills their nodes, and frees their addresses."""
        for host in hosts:
            for file in (self.host(host) / "run").iterdir():
                os.kill(int(file.read_text()), signal.SIGKILL)
                self.await_end(host, file.name)
            shutil.rmtree(self.host(host).resolve())
            self.host(host).unlink()

    def end(self) -> None:
        for file in (*self.home.glob("run/*"), *self._folder.glob("machine-*/run/*")):
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(file.read_text()), signal.SIGKILL)

    def _make_folders(self, machine: Path) -> None:
        for name in FOLDERS:
            (machine / name).mkdir(parents=True)
        shutil.copy(DEPLOY / "systemd/kvd.default", machine / "etc/default/kvd")

    def _localized(self, text: str) -> str:
        text = text.replace("10.0.0.", self._network).replace(" -o kvd -g kvd", "")
        return re.sub(r"(?<=[\s=>])/(?=(var/lib|var/backups|etc|backup|restore)/)",
                      f"{self.home}/", text)

    def _logs(self) -> str:
        return "".join(f"== {log}\n{log.read_text()[-1500:]}"
                       for log in (*self.home.glob("*.log"), *self._folder.glob("machine-*/*.log")))
