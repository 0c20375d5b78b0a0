"""Keeps a release for later ones to be compared with; tests/released/keep runs it.

Makes the folder of the commit that is checked out and was built (release.py says what is in it),
but for program.cc: write one that uses what the C++ library has gained since the release before.
"""

import json
import lzma
import shutil
import subprocess
import tarfile
import tempfile
from base64 import b64encode
from pathlib import Path

import backups
from harness import Cluster, await_that
from release import CLUSTERS, HERE, PARTITIONS, ROOT, all_releases, answers_of, ask
from writer import Writer

VALUES = {b"big": b"z" * 300_000, b"bytes": b"\x00\xff\n\x80", b"empty": b"",
          "schlüssel".encode(): b"wert"}


def fill(kvctl: Path, endpoints: str) -> list[bytes]:
    """Values of all kinds, deleted ones, a sum, a TTL. Answers every key that was named."""
    names = [f"k{number}".encode() for number in range(120)]
    for name in names:
        ask(kvctl, endpoints, "put", name.decode(), f"value of {name.decode()}")
    for name in names[::7]:
        ask(kvctl, endpoints, "del", name.decode())
    for name, value in VALUES.items():
        subprocess.run([kvctl, "-e", endpoints, "put", name, "-"], input=value, check=True,
                       stdout=subprocess.DEVNULL)
    for _ in range(5):
        ask(kvctl, endpoints, "incr", "count", "7")
    ask(kvctl, endpoints, "put", "{tag}:lasting", "yes", "--ttl", "50y")
    return [*names, *VALUES, b"count", b"{tag}:lasting", b"never"]


def pack(archive: Path, cluster: Cluster) -> None:
    def wanted(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        path = Path(entry.name)
        return None if path.name == "RESERVE" or path.name.startswith("LOG") else entry

    with tarfile.open(archive, "w:xz") as packed:
        for node in cluster.nodes:
            packed.add(cluster.data_dir(node), node, filter=wanted)


def pack_backups(archive: Path, kvctl: Path, cluster: Cluster) -> None:
    with tempfile.TemporaryDirectory() as folder, tarfile.open(archive, "w:xz") as packed:
        backups.keep(kvctl, cluster, Path(folder))
        packed.add(folder, ".")


def pack_package(commit: str, out: Path) -> None:
    sources = subprocess.check_output(
        ["git", "archive", commit, "deploy/debian", "deploy/systemd"], cwd=ROOT)
    (out / "package.tar.xz").write_bytes(lzma.compress(sources))


def store(binaries: Path, folder: Path, out: Path) -> None:
    kvctl = binaries / "kvctl"
    lines = []
    for archive, (name, nodes) in zip(("cluster", "single"), CLUSTERS.items()):
        cluster = Cluster(folder, nodes, name, PARTITIONS)
        try:
            for node in nodes:
                cluster.start(node, binaries / "kvd")
            await_that(f"{name} is founded", cluster.is_ready)
            keys = [b64encode(key).decode() for key in fill(kvctl, cluster.endpoints())]
            for found in answers_of(kvctl, cluster.endpoints(), keys):
                lines.append(json.dumps({"cluster": name, **found}))
            if len(nodes) == 1:
                cluster.stop(nodes[0])
            else:
                pack_backups(out / "backups.tar.xz", kvctl, cluster)
                cluster.wipe(nodes[-1])  # So that one of them has joined.
                cluster.start(nodes[-1], binaries / "kvd")
                await_that(f"{nodes[-1]} is back with a new disk", cluster.is_ready)
                kill_under_writes(kvctl, cluster)
        finally:
            cluster.end()
        pack(out / f"{archive}.tar.xz", cluster)
    (out / "expected.jsonl").write_text("\n".join(lines) + "\n", encoding="utf-8")


def kill_under_writes(kvctl: Path, cluster: Cluster) -> None:
    writer = Writer((kvctl,), cluster.endpoints())
    await_that("writes are under way", lambda: len(writer.written) > 20)
    for node in cluster.nodes:
        cluster.kill(node)
    writer.end()


def main() -> None:
    commit = subprocess.check_output(["git", "rev-parse", "--short=7", "HEAD"], cwd=ROOT, text=True)
    out = HERE / commit.strip()
    (out / "files").mkdir(parents=True)
    for file in (ROOT / "config/examples").glob("*.yaml"):
        shutil.copy(file, out / "files")
    pack_package("HEAD", out)
    before = all_releases()[-1]
    shutil.rmtree(before / "files")
    (before / "package.tar.xz").unlink()
    built = ROOT / "build/release/bin"
    (out / "files/sample.yaml").write_bytes(
        subprocess.check_output([built / "kvd", "--print-config=sample"]))
    with tempfile.TemporaryDirectory(prefix="kvd-release-") as name:
        store(built, Path(name), out)
    print(f"{out}: all but program.cc. Add {out.name} to the changelog, and raise the version")


if __name__ == "__main__":
    main()
