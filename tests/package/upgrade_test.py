#!/usr/bin/env -S sh -c 'exec "${0%/*}/../python" "$0" "$@"'
"""The package replaces an earlier one without a question, and keeps the configuration:

  tests/package/upgrade_test.py BUILD_FOLDER [TEST...]

CPack makes this checkout's package, without the programs, so the folder need only be configured.
The last release's package is made from its package.tar.xz in tests/released. dpkg has its default
settings and no input. It installs into a temporary root, which also confines the maintainer
scripts.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from release import all_releases, unpack

CHECKOUT = Path(__file__).resolve().parents[2]
SAMPLES = {"etc/kvd/cluster.yaml": "cluster.yaml", "etc/default/kvd": "kvd.default",
           "etc/default/kvd-backup": "kvd-backup.default",
           "etc/default/kvd-replicate": "kvd-replicate.default"}
FRESH = {file: (CHECKOUT / "deploy/systemd" / name).read_text() for file, name in SAMPLES.items()}
TOOLS = ("sh", "dpkg", "find", "install", "mv", "rm", "rmdir")
# A user namespace has only one user, so kvd is another name of root.
STAND_INS = {
    "usr/bin/systemd-sysusers":
        "#!/bin/sh\necho kvd:x:0:0::/: >/etc/passwd\necho kvd:x:0: >/etc/group\n",
    "var/lib/dpkg/info/systemd.list": "",
    "var/lib/dpkg/status": "Package: systemd\nStatus: install ok installed\nVersion: 1\n"
                           "Architecture: all\nMaintainer: nobody\nDescription: a stand-in\n"}


def run(*command: str | Path) -> str:
    ran = subprocess.run(command, check=False, text=True, stdin=subprocess.DEVNULL,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if ran.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))}:\n{ran.stdout}")
    return ran.stdout


def place(source: Path | str, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, target)


def make_empty_host(root: Path) -> None:
    tools = [shutil.which(tool) or tool for tool in TOOLS]
    for tool in tools:
        place(tool, root / "usr/bin" / Path(tool).name)
    for library in set(re.findall(r"(/\S+) \(0x", run("ldd", *tools))):
        place(library, root / library[1:])
    (root / "bin").symlink_to("usr/bin")
    for folder in ("dev", "etc", "var/lib/dpkg/info", "var/lib/dpkg/updates"):
        (root / folder).mkdir(parents=True)
    for file, text in STAND_INS.items():
        (root / file).write_text(text)
    (root / "usr/bin/systemd-sysusers").chmod(0o755)


def pack_checkout(build: Path, folder: Path) -> Path:
    run("cpack", "--config", build / "CPackConfig.cmake", "-B", folder,
        "-D", f"CPACK_INSTALL_CMAKE_PROJECTS={build};kvd;service;/",
        "-D", "CPACK_PROJECT_CONFIG_FILE=", "-D", "CPACK_DEBIAN_PACKAGE_SHLIBDEPS=OFF",
        "-D", "CPACK_DEBIAN_DEBUGINFO_PACKAGE=OFF")
    (package,) = folder.glob("kvd_*.deb")
    return package


def pack(tree: Path) -> Path:
    run("dpkg-deb", "--root-owner-group", "-Znone", "--build", tree)
    return tree.with_name(tree.name + ".deb")


def pack_version(tree: Path, version: str) -> Path:
    architecture = run("dpkg", "--print-architecture")
    (tree / "DEBIAN/control").write_text(f"Package: kvd\nVersion: {version}\nMaintainer: nobody\n"
                                         f"Description: kvd\nArchitecture: {architecture}")
    return pack(tree)


def pack_release(release: Path, folder: Path) -> Path:
    """With its maintainer scripts and its configuration."""
    sources = unpack(release / "package.tar.xz", folder / "sources") / "deploy"
    tree = folder / release.name
    for name in ("postinst", "prerm", "postrm"):
        place(sources / "debian" / name, tree / "DEBIAN" / name)
    for file, name in SAMPLES.items():
        (tree / file).parent.mkdir(parents=True, exist_ok=True)
        place(sources / "systemd" / name, tree / "usr/share/kvd" / name)
    table = (CHECKOUT / "deploy/manual/reference/releases.md").read_text(encoding="utf-8")
    (version,) = re.findall(rf"\| (\S+) \| {release.name} \|", table)
    return pack_version(tree, version)


def pack_with_conffiles(tree: Path) -> Path:
    """As all packages before 0.13.0, it owns its files in /etc. 0.5.0 lacked kvd-replicate."""
    files = [file for file in SAMPLES if not file.endswith("kvd-replicate")]
    for file in files:
        place(CHECKOUT / "deploy/systemd" / SAMPLES[file], tree / file)
    (tree / "DEBIAN").mkdir()
    (tree / "DEBIAN/conffiles").write_text("".join(f"/{file}\n" for file in files))
    return pack_version(tree, "0.5.0")


class Host:
    """A root that has what the maintainer scripts run, and no kvd."""

    def __init__(self, empty: Path):
        self.root = Path(tempfile.mkdtemp(dir=empty.parent))
        run("cp", "-al", f"{empty}/.", self.root)

    def dpkg(self, *words: str | Path) -> str:
        # The refusals cancel what this machine's dpkg.cfg may force.
        return run("dpkg", f"--root={self.root}", "--log=/dev/null", "--force-unsafe-io",
                   "--refuse-confold,confdef,confnew,confmiss", "--path-exclude=/usr/share/doc/*",
                   *words)

    def configuration(self) -> dict[str, str]:
        files = [*self.root.glob("etc/kvd/*"), *self.root.glob("etc/default/*")]
        return {str(file.relative_to(self.root)): file.read_text() for file in files}

    def edit(self) -> dict[str, str]:
        for file, text in self.configuration().items():
            (self.root / file).write_text(text + "# edited\n")
        return self.configuration()


class UpgradeTest(unittest.TestCase):
    build: Path
    folder: Path
    package: Path
    last: Path
    old: Path

    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="kvd-package-")))
        make_empty_host(cls.folder / "empty")
        cls.package = pack_checkout(cls.build, cls.folder / "checkout")
        cls.last = pack_release(all_releases()[-1], cls.folder)
        cls.old = pack_with_conffiles(cls.folder / "old")

    def host_with(self, *packages: Path) -> Host:
        host = Host(self.folder / "empty")
        for package in packages:
            host.dpkg("--install", package)
        return host

    def test_edits_outlast_the_upgrade_and_the_way_back(self):
        for release in (self.old, self.last):
            with self.subTest(release.name):
                host = self.host_with(release)
                edited = host.edit()
                self.assertNotIn("warning", host.dpkg("--install", self.package))
                upgraded = host.configuration()
                self.assertEqual(upgraded, FRESH | edited)
                for package in (release, self.package):
                    host.dpkg("--install", package)
                    self.assertEqual(host.configuration(), upgraded)
                host.dpkg("--purge", "kvd")
                self.assertEqual(host.configuration(), {})

    def test_needrestart_is_told_to_leave_the_nodes_alone_until_a_purge(self):
        for earlier in ((), (self.last,)):
            host = self.host_with(*earlier, self.package)
            override = host.root / "etc/needrestart/conf.d/kvd.conf"
            asked = "print grep { q(kvd@n1.service) =~ $_ } keys %{$nrconf{override_rc}}"
            self.assertIn("kvd", run("perl", "-e", override.read_text() + asked))
            host.dpkg("--purge", "kvd")
            self.assertFalse((host.root / "etc/needrestart").exists())

    def test_a_later_change_of_the_samples_is_no_question(self):
        tree = self.folder / "later"
        run("dpkg-deb", "--raw-extract", self.package, tree)
        for file in (*tree.glob("etc/*/*"), *tree.glob("usr/share/kvd/*")):
            file.write_text(file.read_text() + "# a new comment\n")
        later = pack(tree)
        for earlier in ((), (self.old,), (self.last,)):
            host = self.host_with(*earlier, self.package)
            edited = host.edit()
            host.dpkg("--install", later)
            self.assertEqual(host.configuration(), edited)

    def test_an_upgrade_restarts_no_node_and_says_how_to_go_on(self) -> None:
        for earlier, advice in {self.last: "one at a time", self.old: "ALL_NODES_STOPPED"}.items():
            host = self.host_with(earlier)
            (host.root / "run/systemd/system").mkdir(parents=True)
            systemctl = host.root / "usr/bin/systemctl"
            systemctl.write_text('#!/bin/sh\necho "$*" >>/calls\necho kvd@n1.service\n')
            systemctl.chmod(0o755)
            self.assertIn(advice, host.dpkg("--install", self.package))
            self.assertNotRegex((host.root / "calls").read_text(), "start|stop")

    def test_an_upgrade_keeps_deletions_modes_links_and_unedited_files(self):
        for earlier in (self.old, self.last, self.package):
            host = self.host_with(earlier)
            (host.root / "etc/default/kvd-backup").unlink()
            (host.root / "etc/kvd/cluster.yaml").chmod(0o600)
            link = host.root / "etc/default/kvd"
            link.rename(host.root / "etc/elsewhere")
            link.symlink_to("../elsewhere")
            replicate = "etc/default/kvd-replicate"  # The old package gains it.
            before = {replicate: FRESH[replicate]} | host.configuration()
            host.dpkg("--install", self.package)
            self.assertEqual(host.configuration(), before)
            self.assertEqual((host.root / "etc/kvd/cluster.yaml").stat().st_mode, 0o100600)
            self.assertTrue(link.is_symlink())

    def test_only_a_purge_removes_the_configuration(self):
        for first in (self.last, self.package):
            host = self.host_with(first)
            edited = host.edit()
            for words in (("--remove", "kvd"), ("--install", self.package)) * 2:
                self.assertNotIn("warning", host.dpkg(*words))
                self.assertEqual(host.configuration(), edited)
            host.dpkg("--purge", "kvd")
            self.assertEqual(host.configuration(), {})
            self.assertFalse((host.root / "etc/kvd").exists())
            host.dpkg("--install", self.package)
            self.assertEqual(host.configuration(), FRESH)
            self.assertEqual({(host.root / file).stat().st_mode for file in FRESH}, {0o100644})

    def test_a_first_installation_keeps_what_is_there(self):
        host = self.host_with()
        (host.root / "etc/kvd").mkdir()
        (host.root / "etc/kvd/cluster.yaml").write_text("ours")
        host.dpkg("--install", self.package)
        self.assertEqual(host.configuration(), FRESH | {"etc/kvd/cluster.yaml": "ours"})

    def test_a_host_that_never_had_the_last_release_goes_back_without_a_question(self):
        host = self.host_with(self.package)
        edited = host.edit()
        host.dpkg("--install", self.last)
        self.assertEqual(host.configuration(), edited)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if os.geteuid() != 0:
        os.execvp("unshare", ["unshare", "--map-root-user", sys.executable, "-B", *sys.argv])
    os.umask(0o022)
    os.environ["PATH"] += ":/usr/sbin:/sbin:/usr/bin"
    os.environ["LC_ALL"] = "C"
    UpgradeTest.build = Path(sys.argv.pop(1)).resolve()
    unittest.main()
