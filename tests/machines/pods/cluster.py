"""A Kubernetes cluster. Its node is a guest, and all else runs natively on the host.

That is the API server, its controllers, the scheduler, CoreDNS, an S3 store, and the stand-in for
cert-manager. The node reaches them over a tap device.
"""

import os
import socket
import threading
import time
import traceback
from pathlib import Path
from typing import Callable

import node
from cert_manager import CertManager
from control_plane import ControlPlane, Shell, eventually
from guest import PATIENCE, Image

# nodelifecycle would take a node that is slow for one that is lost.
_CONTROLLERS = "*,-nodelifecycle"
# It caches for as long as kubeadm's does.
_COREFILE = f""".:53 {{
  bind {node.HOST}
  hosts {{
    {node.HOST} s3.example.net
    fallthrough
  }}
  kubernetes cluster.local {{
    kubeconfig kubeconfig test
    ttl 30
  }}
  cache 30
}}
"""


def is_in_its_network() -> bool:
    return node.LINK in dict(socket.if_nameindex()).values()


def _make_network(home: Path) -> None:
    Shell(home).sh(f"""ip link set lo up
        ip tuntap add {node.LINK} mode tap
        ip address add {node.HOST}/24 dev {node.LINK}
        ip link set {node.LINK} up
        ip route add {node.PODS} via {node.ADDRESS}""")


def _add_volumes(plane: ControlPlane) -> None:
    """Like a cloud's volumes, they bind at their first use, and are root's but for fsGroup."""
    plane.api("/apis/storage.k8s.io/v1/storageclasses", "POST", {
        "metadata": {"name": "local",
                     "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
        "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"})
    anywhere = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
    for path in node.VOLUMES:
        plane.api("/api/v1/persistentvolumes", "POST", {
            "metadata": {"generateName": "local-"},
            "spec": {"storageClassName": "local", "capacity": {"storage": "20Gi"},
                     "accessModes": ["ReadWriteOnce"], "local": {"path": path},
                     "nodeAffinity": {"required": {"nodeSelectorTerms": [anywhere]}}}})


def _repeat(task: Callable[[], None], seconds: float) -> None:
    """In the background. If the task fails, the run ends."""
    def loop() -> None:
        try:
            while True:
                task()
                time.sleep(seconds)
        except Exception:
            traceback.print_exc()
            os._exit(1)

    threading.Thread(target=loop, daemon=True).start()


def _start_services(home: Path) -> ControlPlane:
    plane = ControlPlane(home, _CONTROLLERS, node.HOST)
    plane.start("kube-scheduler", "--kubeconfig=kubeconfig", "--leader-elect=false",
                "--secure-port=0")
    (home / "Corefile").write_text(_COREFILE)
    plane.start("coredns")
    (home / "s3").mkdir()
    plane.start("rclone", "serve", "s3", "s3", f"--addr={node.HOST}:80",
                "--auth-key=your-key,your-secret")
    _add_volumes(plane)
    _repeat(CertManager(plane).issue_new, 2)
    return plane


def start_cluster(home: Path, image: Image, disk: Path) -> None:
    """The caller is the first process of its namespaces, so the cluster ends with it."""
    _make_network(home)
    plane = _start_services(home)
    guest = node.boot(image, disk, home / "console.log")
    node.join(guest, plane.sh("kubectl config view --flatten"))
    _repeat(lambda: node.set_clock(guest), 10)
    is_ready = f"kubectl wait node/{node.NAME} --for=condition=Ready --timeout=1m"
    eventually(lambda: plane.run(is_ready).returncode == 0, PATIENCE, pause=3)
    plane.sh(f"kubectl taint node {node.NAME} node.kubernetes.io/not-ready-")
