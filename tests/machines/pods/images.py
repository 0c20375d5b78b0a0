"""Container images as the last stage of the Containerfile makes them, without a container engine.

The base is a minimal Debian with the packages that the stage installs. In place of kvd's package
it has the package's two programs, and the libraries that they need.
"""

import hashlib
import io
import json
import re
import shutil
import subprocess
import tarfile
from pathlib import Path
from typing import Any, Iterable, Mapping

from harness import ROOT
from harness.debian_root import make_debian

NEW, OLD = "registry.example.net/kvd:1", "registry.example.net/kvd:0"
PAUSE = "registry.example.net/pause:1"

# An import hashes each byte twice, which takes minutes under emulation. So a layer in the archive
# has only the name of a folder in /layers, and that folder then replaces the unpacked layer.
IMPORT = """ctr --namespace k8s.io images import /images.tar
for name in /var/lib/containerd/*.overlayfs/snapshots/*/fs/layer; do
  layer=$(cat "$name"); rm -r "${name%/*}"; mv "/layers/$layer" "${name%/*}"
done"""

_PROGRAMS = ("kvd", "kvctl")
_PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def _last_stage() -> dict[str, str]:
    """The arguments of each instruction."""
    text = (ROOT / "deploy/container/Containerfile").read_text().replace("\\\n", "")
    found = re.findall(r"^([A-Z]+) (.*)", text[text.rindex("\nFROM "):], re.MULTILINE)
    instructions = [instruction for instruction, _ in found]
    assert instructions == ["FROM", "COPY", "RUN", "USER", "VOLUME", "EXPOSE", "ENV", "HEALTHCHECK",
                            "ENTRYPOINT"], f"the Containerfile has changed; adapt {__file__}"
    return dict(found)


def _dependencies(programs: Iterable[Path]) -> set[str]:
    """The packages of the libraries that the programs name, as dpkg-shlibdeps finds them."""
    headers = subprocess.check_output(["objdump", "--private-headers", *programs], text=True)
    libraries = [f"*/x86_64-linux-gnu/{name}" for name in re.findall(r"NEEDED +(\S+)", headers)]
    owners = subprocess.check_output(["dpkg-query", "--search", *libraries], text=True)
    return set(re.findall(r"^([\w.+-]+):", owners, re.MULTILINE))


def make_base(cache: Path, folders: Iterable[Path]) -> Path:
    """The root of an image for the programs of any of the `folders`. `cache` keeps it."""
    stage = _last_stage()
    (codename,) = re.findall(r"debian:([a-z]+)", stage["FROM"])
    (installed,) = re.findall(r"--no-install-recommends +(.*?) /tmp/kvd_", stage["RUN"])
    programs = [folder / name for folder in folders for name in _PROGRAMS]
    packages = sorted({*installed.split(), *_dependencies(programs)})
    base = cache / f"{codename}-{hashlib.sha256(str(packages).encode()).hexdigest()[:8]}"
    if not base.exists():
        make_debian(codename, base, *packages)
    shutil.rmtree(base / "var/cache/apt", ignore_errors=True)
    ((user, group, data),) = re.findall(r"chown (\d+):(\d+) /(\S+)", stage["RUN"])
    subprocess.run(["install", "-d", "-m", "750", "-o", user, "-g", group, base / data], check=True)
    return base


def _add_cpp_runtime(program: Path, layer: Path) -> None:
    """A program from a newer compiler than Debian's needs that compiler's libstdc++."""
    libraries = subprocess.check_output(["ldd", program], text=True)
    (runtime,) = re.findall(r"libstdc\+\+\S* => (\S+)", libraries)
    target = layer / "usr/lib/x86_64-linux-gnu"
    target.mkdir(parents=True)
    subprocess.run(["strip", "-o", target / Path(runtime).name, runtime], check=True)


def _archive(files: Mapping[str, bytes]) -> bytes:
    result = io.BytesIO()
    with tarfile.open(fileobj=result, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return result.getvalue()


def _archive_of_images(images: Mapping[str, tuple[dict[str, Any], list[str]]]) -> bytes:
    """In the format of `docker save`. Each image has its settings, and the names of its layers."""
    files: dict[str, bytes] = {}
    manifest = []
    for tag, (settings, layers) in images.items():
        files |= {layer: _archive({"layer": layer.encode()}) for layer in layers}
        digests = [f"sha256:{hashlib.sha256(files[layer]).hexdigest()}" for layer in layers]
        files[f"{layers[-1]}.json"] = json.dumps({
            "architecture": "amd64", "os": "linux", "config": settings,
            "rootfs": {"type": "layers", "diff_ids": digests}}).encode()
        manifest.append({"Config": f"{layers[-1]}.json", "RepoTags": [tag], "Layers": layers})
    return _archive(files | {"manifest.json": json.dumps(manifest).encode()})


def add_images(node: Path, base: Path, programs: Mapping[str, Path], busybox: Path) -> None:
    """Gives the root of a node what IMPORT needs. `programs` has a folder for each image's name."""
    stage, layers = _last_stage(), node / "layers"
    settings = {"User": stage["USER"], "Volumes": {stage["VOLUME"]: {}},
                "Env": [_PATH, *stage["ENV"].split()],
                "Entrypoint": json.loads(stage["ENTRYPOINT"])}
    (layers / "pause").mkdir(parents=True)
    shutil.copy(busybox, layers / "pause")
    subprocess.run(["cp", "--archive", "--link", base, layers / "base"], check=True)
    images = {PAUSE: ({"Entrypoint": ["/busybox", "sleep", "1000000"]}, ["pause"])}
    for number, (tag, folder) in enumerate(programs.items()):
        target = layers / f"kvd{number}/usr/bin"
        target.mkdir(parents=True)
        for name in _PROGRAMS:
            subprocess.run(["strip", "-o", target / name, folder / name], check=True)
        _add_cpp_runtime(folder / "kvd", layers / f"kvd{number}")
        images[tag] = (settings, ["base", f"kvd{number}"])
    (node / "images.tar").write_bytes(_archive_of_images(images))
