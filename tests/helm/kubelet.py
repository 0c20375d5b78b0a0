"""Plays the kubelet, the scheduler, DNS, storage and, by cert_manager.py, cert-manager.

A pod is a local process. Its mount paths are rewritten to lie in its folder, and 0.0.0.0 to a
loopback address of its own. An image is a folder with kvd and kvctl.
"""

import base64
import http.client
import http.server
import os
import re
import shlex
import shutil
import ssl
import subprocess
import threading
import time
import traceback

from cert_manager import CertManager
from control_plane import TOOLS

IMAGE = "registry.example.net/kvd:1"
CONTROLLERS = ("statefulset,job,garbagecollector,disruption,serviceaccount,pvc-protection,"
               "ephemeral-volume,namespace")
# `kubectl -n NAMESPACE exec POD -- COMMAND` goes to a script that the kubelet has written.
KUBECTL = f"""#!/bin/sh
[ "$3" = exec ] || exec {TOOLS}/kubectl "$@"
pod="$HOME/pods/$2/$4"
shift 5
exec sh "$pod/exec" "$@"
"""


class Pod:
    def __init__(self, plane, pod, address, images):
        self.plane, self.address, self.process = plane, address, None
        self.metadata, self.spec = pod["metadata"], pod["spec"]
        (self.container,) = self.spec["containers"]
        self.programs = images[self.container["image"]]
        self.space = f"/api/v1/namespaces/{self.metadata['namespace']}"
        self.folder = plane.home / "pods" / self.metadata["namespace"] / self.metadata["name"]
        self.mounts = self.container.get("volumeMounts", [])
        self.has_started = self.is_stopping = False

    def local(self, text):
        paths = "|".join(mount["mountPath"] for mount in self.mounts) or "/none"
        text = re.sub(rf"(?<![\w/])({paths})(?![\w-])", rf"{self.folder}\1", text)
        return text.replace("0.0.0.0", self.address)

    def data_of(self, kind, source):
        found = self.plane.api(f"{self.space}/{kind}/{source.get('secretName') or source['name']}")
        if not found and not source.get("optional"):
            raise FileNotFoundError(source)
        return {key: base64.b64decode(value).decode() if kind == "secrets" else self.local(value)
                for key, value in (found or {}).get("data", {}).items()}

    def mount(self, volume, at):
        path = self.folder / at["mountPath"][1:]
        path.parent.mkdir(parents=True, exist_ok=True)
        if source := volume.get("persistentVolumeClaim"):
            url = f"{self.space}/persistentvolumeclaims/{source['claimName']}/status"
            claim = self.plane.api(url, "PATCH", {"status": {"phase": "Bound"}})
            disk = self.plane.home / "disks" / claim["metadata"]["uid"] / at.get("subPath", "")
            disk.mkdir(parents=True, exist_ok=True)
            path.symlink_to(disk)
            return
        path.mkdir()
        for kind in volume.keys() & {"secret", "configMap"}:
            for name, text in self.data_of(kind.lower() + "s", volume[kind]).items():
                (path / name).write_text(text)
                (path / name).chmod(volume[kind]["defaultMode"])

    def start(self):
        shutil.rmtree(self.folder, ignore_errors=True)
        for volume in self.spec["volumes"]:
            mounts = [mount for mount in self.mounts if mount["name"] == volume["name"]]
            for at in mounts or [{"mountPath": "/unmounted"}]:
                self.mount(volume, at)
        fields = {f"metadata.labels['{k}']": v for k, v in self.metadata["labels"].items()}
        fields["metadata.name"] = self.metadata["name"]
        env = {"PATH": f"{self.programs}:{self.plane.env['PATH']}",
               "HOME": "/proc",  # Read-only, as in the image.
               "KVD_CONFIG": self.local("/etc/kvd/cluster.yaml"),
               "SSL_CERT_FILE": f"{self.plane.home}/cert.pem"}
        for each in self.container.get("envFrom", []):
            env |= self.data_of("secrets", each["secretRef"])
        for each in self.container.get("env", []):
            field = each.get("valueFrom", {}).get("fieldRef", {}).get("fieldPath")
            env[each["name"]] = fields.get(field, self.local(each.get("value", "")))
        if "KVCTL_CLUSTER_FILE" not in env:
            env["KVCTL_ENDPOINTS"] = f"{self.address}:7400"  # The pod's own loopback.
        variables = shlex.join(f"{key}={value}" for key, value in env.items())
        (self.folder / "exec").write_text(f'exec env -i {variables} "$@"')
        command = self.container.get("command", ["kvd"]) + self.container.get("args", [])
        # As in a container, it has a host name of its own, and its processes end together.
        isolated = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"',
                    self.metadata["name"], *map(self.local, command)]
        with open(self.folder / "log", "w") as log:
            self.process = subprocess.Popen(isolated, env=env, cwd=self.folder, stdout=log,
                                            stderr=log, stdin=subprocess.DEVNULL, process_group=0)

    def passes(self, probe):
        if probe not in self.container:
            return True
        connection = http.client.HTTPConnection(self.address, 7480, timeout=2)
        try:
            connection.request("GET", self.container[probe]["httpGet"]["path"])
            return connection.getresponse().status == 200
        except OSError:
            return False

    def runs(self):
        return self.process and self.process.poll() is None

    def keep_running(self):
        """Returns the phase, and whether the pod is ready."""
        is_job = self.spec["restartPolicy"] == "Never"
        if not (self.process if is_job else self.runs()):
            try:
                self.start()
            except FileNotFoundError:
                return "Pending", False
        if is_job:
            return {None: "Running", 0: "Succeeded"}.get(self.process.poll(), "Failed"), False
        self.has_started = self.has_started or self.passes("startupProbe")
        return "Running", self.has_started and self.passes("readinessProbe")

    def stop(self):
        if self.runs() and not self.is_stopping:
            self.process.terminate()
        self.is_stopping = True


class Kubelet:
    def __init__(self, plane):
        self.plane, self.pods, self.addresses = plane, {}, {}
        self.down = set()  # The names of pods whose machine is off.
        self.has_zones = True
        self.images = {IMAGE: plane.home / "bin"}  # Pods of other images stay pending.
        (plane.home / "bin/kubectl").unlink()
        (plane.home / "bin/kubectl").write_text(KUBECTL)
        plane.sh("chmod +x bin/kubectl; touch hosts; mount --bind hosts /etc/hosts")
        self.hosts = open(plane.home / "hosts", "w")
        self.publish([])
        plane.api("/api/v1/nodes", "POST", {"metadata": {"name": "machine"}, "status": {
            "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}]}})
        for task in (self.serve_logs, self.loop):
            threading.Thread(target=task, daemon=True).start()

    def serve_logs(self):
        home = self.plane.home

        class Logs(http.server.SimpleHTTPRequestHandler):
            def translate_path(self, path):  # /containerLogs/NAMESPACE/POD/CONTAINER
                return str(home.joinpath("pods", *path.split("/")[2:4], "log"))

            def log_message(self, *_):
                pass

        server = http.server.HTTPServer(("127.0.0.1", 10250), Logs)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(home / "cert.pem", home / "key.pem")
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.serve_forever()

    def loop(self):
        cert_manager = CertManager(self.plane)
        try:
            while True:
                cert_manager.issue_new()
                pods = self.plane.api("/api/v1/pods")["items"]
                self.publish(pods)
                for each in pods:
                    if each["spec"]["containers"][0]["image"] in self.images:
                        self.sync(each)
                time.sleep(0.4)
        except Exception:
            traceback.print_exc()
            os._exit(1)

    def address_of(self, metadata, spec):
        host = f"{metadata['name']}.{spec.get('subdomain')}.{metadata['namespace']}.svc"
        return self.addresses.setdefault(host, f"127.0.2.{len(self.addresses) + 1}")

    def publish(self, pods):
        """A pod keeps its name for ever. A headless Service has a name only while it has pods."""
        services = [f"{self.address_of(pod['metadata'], pod['spec'])} "
                    f"{pod['spec']['subdomain']}.{pod['metadata']['namespace']}.svc\n"
                    for pod in pods if "subdomain" in pod["spec"]]
        self.hosts.seek(0)  # The file is overwritten, so that no reader finds it empty.
        self.hosts.write("127.0.0.1 localhost s3.example.net kubernetes.default.svc\n")
        self.hosts.writelines(f"{address} {host}\n" for host, address in self.addresses.items())
        self.hosts.writelines(services)
        self.hosts.truncate()

    def sync(self, found):
        metadata, api = found["metadata"], self.plane.api
        name, uid = metadata["name"], metadata["uid"]
        url = f"/api/v1/namespaces/{metadata['namespace']}/pods/{name}"
        if uid not in self.pods:
            labels = metadata.setdefault("labels", {})
            if self.has_zones:
                labels["topology.kubernetes.io/zone"] = f"zone-{name[-1]}"
            self.pods[uid] = Pod(self.plane, found, self.address_of(metadata, found["spec"]),
                                 self.images)
            api(f"{url}/binding", "POST",
                {"metadata": {"name": name}, "target": {"name": "machine"}})
            return
        pod = self.pods[uid]
        if "deletionTimestamp" in metadata:
            pod.stop()
            if not pod.runs():
                api(url, "DELETE", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
        elif name in self.down:
            pod.process.kill()
        else:
            phase, is_ready = pod.keep_running()
            ready = {"type": "Ready", "status": str(is_ready), "lastProbeTime": None,
                     "lastTransitionTime": metadata["creationTimestamp"]}
            status = {"phase": phase, "conditions": [ready]}
            if found["status"] | status != found["status"]:
                api(f"{url}/status", "PATCH", {"status": status})
