"""The one Kubernetes node: a guest with containerd, runc, the kubelet and kube-proxy."""

import json
import shutil
import subprocess
import time
from pathlib import Path
from typing import Mapping

import yaml

from control_plane import TOOLS
from guest import SERVE_SHELL, Guest, Image, packages_of, unpack
from harness import await_that
from images import IMPORT, PAUSE, add_images, make_base

NAME, LINK = "machine", "to-node"
HOST, ADDRESS, PODS = "10.0.2.2", "10.0.2.15", "10.1.0.0/24"
VOLUMES = [f"/volumes/{number}" for number in range(64)]

# The guest's clock waits for a busy host, so that probes do not time out. It therefore falls
# behind, and is set this far ahead again and again: a new certificate must be valid at once.
_CLOCK_LEAD = 20

_INIT = f"""#!/bin/sh
export PATH=/usr/sbin:/usr/bin
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
mkdir /dev/pts; mount -t devpts pts /dev/pts; mount -t tmpfs run /run
mount -t cgroup2 cgroup /sys/fs/cgroup; mount --make-rshared /
{SERVE_SHELL} &
while :; do wait; done
"""
_START = f"""echo /usr/sbin/modprobe >/proc/sys/kernel/modprobe
modprobe -a overlay br_netfilter veth nf_conntrack
hostname {NAME}; echo 1 >/proc/sys/net/ipv4/ip_forward
ip address add {ADDRESS}/24 dev eth1; ip link set eth1 up; ip route add default via {HOST}
mkdir -p {" ".join(VOLUMES)}
containerd >/var/log/containerd 2>&1 &"""
_JOIN = f"""kubelet --config /etc/kubelet.yaml --kubeconfig /etc/kubeconfig --node-ip {ADDRESS} \\
  --housekeeping-interval 2m >/var/log/kubelet 2>&1 &
kube-proxy --kubeconfig /etc/kubeconfig --cluster-cidr {PODS} --conntrack-max-per-core 0 \\
  >/var/log/kube-proxy 2>&1 &"""
_FILES = {
    "init": _INIT,
    "etc/hosts": "127.0.0.1 localhost\n",
    "etc/resolv.conf": f"nameserver {HOST}\n",
    "etc/machine-id": "1" * 32 + "\n",
    "etc/containerd/config.toml": f"""version = 2
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "{PAUSE}"
        cni = {{ bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d" }}""",
    "etc/cni/net.d/pods.conflist": json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [{
        "type": "bridge", "bridge": "pods", "isGateway": True, "hairpinMode": True,
        "ipam": {"type": "host-local", "subnet": PODS, "routes": [{"dst": "0.0.0.0/0"}]}}]}),
    "etc/kubelet.yaml": yaml.dump({
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
        "authorization": {"mode": "AlwaysAllow"}, "cgroupDriver": "cgroupfs",
        "clusterDNS": [HOST], "clusterDomain": "cluster.local", "runtimeRequestTimeout": "10m",
        "imageGCHighThresholdPercent": 100, "localStorageCapacityIsolation": False,
        "evictionHard": {"memory.available": "10Mi"}}),
}


def _link_into(tree: Path, root: Path) -> None:
    """Keeps the links /bin, /lib and /sbin of `root`, where a package has folders."""
    for entry in tree.iterdir():
        subprocess.run(["cp", "--archive", "--link", "--no-target-directory", entry,
                        (root / entry.name).resolve()], check=True)


def _add_kubernetes(root: Path, work: Path, image: Image) -> None:
    runtime = work / "runtime"
    if not runtime.exists():
        unpack(packages_of("pods"), runtime.with_suffix(".part"))
        runtime.with_suffix(".part").rename(runtime)
    _link_into(runtime, root)
    _link_into(image.packages / "lib", root / "usr/lib")
    for program in (image.packages / "bin/busybox", TOOLS / "kubelet", TOOLS / "kube-proxy"):
        shutil.copy(program, root / "usr/bin")
    for name in ("ip", "modprobe"):
        (root / "usr/sbin" / name).symlink_to("/usr/bin/busybox")
    for family in ("iptables", "ip6tables"):
        for name in (family, f"{family}-save", f"{family}-restore"):
            (root / "usr/sbin" / name).symlink_to("xtables-legacy-multi")
    for name, text in _FILES.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).unlink(missing_ok=True)  # It may be a hard link into the images' base.
        (root / name).write_text(text)
    (root / "init").chmod(0o755)


def make_disk(work: Path, image: Image, programs: Mapping[str, Path]) -> None:
    """Writes `work`/disk anew, with a container image for each name in `programs`."""
    base, root, disk = make_base(work, programs.values()), work / "root", work / "disk"
    shutil.rmtree(root, ignore_errors=True)
    subprocess.run(["cp", "--archive", "--link", base, root], check=True)
    _add_kubernetes(root, work, image)
    add_images(root, base, programs, image.packages / "bin/busybox")
    disk.unlink(missing_ok=True)
    subprocess.run(["mke2fs", "-q", "-t", "ext4", "-d", root, disk, "12G"], check=True)
    shutil.rmtree(root)


def boot(image: Image, disk: Path, console: Path) -> Guest:
    """The tap device LINK must exist."""
    return Guest(image, console, memory_mib=4096, boot_from="/dev/vda", options=[
        "-drive", f"file={disk},format=raw,if=virtio,cache=unsafe",
        "-netdev", f"tap,id=link,ifname={LINK},script=no,downscript=no",
        "-device", "virtio-net-pci,netdev=link,romfile="])


def set_clock(guest: Guest) -> None:
    """Only forwards."""
    now = int(time.time()) + _CLOCK_LEAD
    guest.run(f'[ "$(date +%s)" -ge {now} ] || date -s @{now}')


def join(guest: Guest, kubeconfig: str) -> None:
    set_clock(guest)
    guest.run(_START)
    await_that("containerd runs", lambda: guest.output("ls /run/containerd/*.sock"), timeout=900)
    guest.run(f"{IMPORT}\necho '{kubeconfig}' >/etc/kubeconfig\n{_JOIN}")
