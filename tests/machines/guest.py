"""A machine with its own Linux kernel, which qemu emulates in software. It needs no KVM.

The kernel is Debian's, and the rest of the system is busybox in an initrd. The first network card
has no route to the outside. It only lets this host reach a shell, and the ports that are named.
"""

import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Iterable, Mapping, NamedTuple, Sequence

from harness import ROOT, Port

PATIENCE = 900  # Seconds. Emulation is slow, and the host may be busy.
WITHOUT_SYNCS = "LD_PRELOAD=/libeatmydata.so"  # Before a command, it makes each sync do nothing.
SERVE_SHELL = "busybox nc -ll -p 23 -e /bin/sh"  # The /init of a root disk must run this, too.

_NETWORK = "10.255.0"
_MODULES = ("virtio_pci", "virtio_blk", "virtio_net", "virtio-rng", "xfs")
_INIT = f"""#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
modprobe -a {" ".join(_MODULES)}
ip link set lo up; ip address add {_NETWORK}.15/24 dev eth0; ip link set eth0 up
if [ -n "$boot_from" ]; then
  mount -t ext4 "$boot_from" /mnt && exec switch_root /mnt /init
fi
echo 127.0.0.1 localhost >/etc/hosts
export PATH=/new:/bin
exec {SERVE_SHELL}
"""


class Image(NamedTuple):
    kernel: Path
    initrd: Path
    packages: Path  # The unpacked packages, with bin/busybox and all of lib/modules.


def _output(*words: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(words, cwd=cwd, check=True, text=True, stdout=subprocess.PIPE).stdout


def packages_of(section: str) -> list[str]:
    """The Debian packages below [section] in deploy/packages.txt."""
    script = '. deploy/common.sh; packages_of "$1"'
    return _output("bash", "-c", script, "bash", section, cwd=ROOT).split()


def unpack(packages: Iterable[str], tree: Path) -> None:
    """Downloads Debian packages, without their dependencies, and adds their files to `tree`."""
    with tempfile.TemporaryDirectory() as downloads:
        _output("apt-get", "download", "-qq", "-o", "APT::Sandbox::User=root", *packages,
                cwd=Path(downloads))
        for package in Path(downloads).iterdir():
            _output("dpkg-deb", "--extract", package, tree)


def _unpack_system(tree: Path) -> None:
    """The kernel is not installed, because this host would boot it next time."""
    packages = packages_of("guest")
    (latest,) = (name for name in packages if name.startswith("linux-image"))
    packages += re.findall(r" (linux-image-\d\S+)", _output("apt-cache", "depends", latest))[:1]
    partial = tree.with_suffix(".partial")
    shutil.rmtree(partial, ignore_errors=True)
    unpack(packages, partial)
    (modules,) = partial.glob("lib/modules/*")
    _output(partial / "bin/busybox", "depmod", "-b", partial, modules.name)
    partial.rename(tree)


def _copy(file: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(file, target)


def _add_modules(packages: Path, root: Path) -> None:
    (index,) = packages.glob("lib/modules/*/modules.dep")
    needed = {index.name}
    for line in index.read_text(encoding="utf-8").splitlines():
        module, _, dependencies = line.partition(":")
        if Path(module).stem in _MODULES:
            needed |= {module, *dependencies.split()}
    for name in needed:
        _copy(index.parent / name, root / index.parent.relative_to(packages) / name)


def _add_programs(programs: Path, root: Path, folder: str) -> None:
    (root / folder).mkdir()
    for name in ("kvd", "kvctl"):
        _output("strip", "-o", root / folder / name, programs / name)
        for library in re.findall(r"\s/(\S+) \(0x", _output("ldd", programs / name)):
            # The guest has no ld.so.cache, by which the host finds a newer compiler's libraries.
            is_in_system = library.startswith(("lib", "usr/lib"))
            target = root / (library if is_in_system else f"usr/lib/{Path(library).name}")
            if not target.exists():
                _copy(Path("/", library), target)


def make_image(folder: Path, programs: Mapping[str, Path]) -> Image:
    """Puts kvd and kvctl of each folder of `programs` into /KEY. /new is in the guest's PATH.

    The first call for a `folder` downloads packages, so it must come before leaving the network.
    """
    folder.mkdir(parents=True, exist_ok=True)
    packages, initrd = folder / "packages", folder / "initrd"
    if not packages.exists():
        _unpack_system(packages)
    with tempfile.TemporaryDirectory(dir=folder) as scratch, open(initrd, "wb") as archive:
        root = Path(scratch)
        root.chmod(0o755)
        for name in ("dev", "etc", "mnt", "proc", "sys", "tmp"):
            (root / name).mkdir()
        _copy(packages / "bin/busybox", root / "bin/busybox")
        _copy(next(packages.glob("usr/lib/*/libeatmydata.so")), root / "libeatmydata.so")
        _add_modules(packages, root)
        for name, source in programs.items():
            _add_programs(source, root, name)
        (root / "init").write_text(_INIT, encoding="utf-8")
        (root / "init").chmod(0o755)
        subprocess.run(["cpio", "--quiet", "--create", "--format=newc"], cwd=root, check=True,
                       input=_output("find", ".", cwd=root).encode(), stdout=archive)
    return Image(next(packages.glob("boot/vmlinuz-*")), initrd, packages)


class Guest:
    """A running machine. Leaving a `with` block cuts its power.

    `options` are for qemu, and add disks and network cards. A further card is eth1.
    `boot_from` is a disk with ext4, such as /dev/vda, whose /init then runs in place of the shell.
    With `own_time` the guest's clock counts instructions, so that it waits for a busy host.
    """

    def __init__(self, image: Image, console: Path, options: Sequence[str] = (), *,
                 ports: Iterable[int] = (), memory_mib: int = 1536, boot_from: str = "",
                 own_time: bool = True) -> None:
        self._console = console
        self._ports = {port: Port() for port in (23, *ports)}
        forwards = "".join(f",hostfwd=tcp:{self.address(port)}-:{port}" for port in self._ports)
        self._qemu = subprocess.Popen([
            "qemu-system-x86_64", "-accel", "tcg,tb-size=1024", "-cpu", "Nehalem", "-nodefaults",
            *(["-icount", "shift=0"] if own_time else []), "-m", str(memory_mib),
            "-display", "none", "-serial", f"file:{console}", "-no-reboot",
            "-kernel", image.kernel, "-initrd", image.initrd, "-append",
            f"console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests boot_from={boot_from}",
            "-netdev", f"user,id=shell,restrict=on,net={_NETWORK}.0/24{forwards}",
            "-device", "virtio-net-pci,netdev=shell,romfile=", "-device", "virtio-rng-pci",
            *options], stdin=subprocess.DEVNULL)
        try:
            self._await_shell()
        except BaseException:
            self.cut_power()
            raise

    def __enter__(self) -> "Guest":
        return self

    def __exit__(self, *_: object) -> None:
        self.cut_power()

    def address(self, port: int) -> str:
        """Where this host reaches one of the guest's `ports`, as HOST:PORT."""
        return self._ports[port].address

    def output(self, script: str, timeout: float = PATIENCE) -> bytes:
        """What a script prints on standard output, whether or not it succeeds."""
        with socket.create_connection(("127.0.0.1", self._ports[23].number), timeout) as link:
            link.sendall(f"{script}\nexit\n".encode())
            with link.makefile("rb") as answer:
                return answer.read()

    def run(self, script: str, timeout: float = PATIENCE) -> str:
        """All that a script prints. Raises RuntimeError at its first command that fails."""
        said = self.output(f"(set -e\n{script}\n) </dev/null 2>&1; printf '\\n%d' $?", timeout)
        text, _, exit_code = said.decode(errors="replace").rpartition("\n")
        if exit_code != "0":
            raise RuntimeError(f"this script failed in the guest:\n{script}\n{text}")
        return text

    def pause(self) -> None:
        self._qemu.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self._qemu.send_signal(signal.SIGCONT)

    def cut_power(self) -> None:
        """Loses the guest's memory. What its kernel has handed to a disk is kept."""
        self._qemu.kill()
        self._qemu.wait()

    def _await_shell(self) -> None:
        deadline = time.monotonic() + PATIENCE
        while self._qemu.poll() is None and time.monotonic() < deadline:
            try:
                if self.output("echo up", timeout=3) == b"up\n":
                    return
            except OSError:
                pass
            time.sleep(0.2)
        raise RuntimeError(f"the guest does not boot; its console is in {self._console}")
