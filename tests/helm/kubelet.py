"""Plays the kubelet, the scheduler, DNS, storage and cert-manager.

A pod is a local process. Its mount paths are rewritten to lie in its folder, and 0.0.0.0 to a
loopback address of its own. Pods of another image than IMAGE stay pending.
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

IMAGE = "registry.example.net/kvd:1"


def issue(plane, space, secret, uris, hosts=()):
    """Writes a Secret as cert-manager does."""
    names = ",".join([f"URI:{uri}" for uri in uris] + [f"DNS:{host}" for host in hosts])
    plane.sh(f"""cd "$(mktemp -dp .)"; cp ../cert.pem ca.crt
        openssl req -x509 -CA ca.crt -CAkey ../key.pem -newkey ec -subj /CN=kvd -nodes -days 90 \
          -pkeyopt ec_paramgen_curve:P-256 -addext basicConstraints=critical,CA:FALSE \
          -addext subjectAltName={names} -keyout tls.key -out tls.crt
        kubectl create secret generic {secret} --from-file=. --dry-run=client -o yaml |
          kubectl -n {space} apply -f -""")


class Pod:
    def __init__(self, plane, pod, address):
        self.plane, self.address, self.process = plane, address, None
        self.metadata, self.spec = pod["metadata"], pod["spec"]
        (self.container,) = self.spec["containers"]
        self.space = f"/api/v1/namespaces/{self.metadata['namespace']}"
        self.folder = plane.home / "pods" / self.metadata["namespace"] / self.metadata["name"]
        self.mounts = {m["name"]: m["mountPath"] for m in self.container.get("volumeMounts", [])}
        self.has_started = self.is_stopping = False

    def local(self, text):
        paths = "|".join(self.mounts.values()) or "/none"
        text = re.sub(rf"(?<![\w/])({paths})(?![\w-])", rf"{self.folder}\1", text)
        return text.replace("0.0.0.0", self.address)

    def data_of(self, kind, source):
        found = self.plane.api(f"{self.space}/{kind}/{source.get('secretName') or source['name']}")
        if not found and not source.get("optional"):
            raise FileNotFoundError(source)
        return {key: base64.b64decode(value).decode() if kind == "secrets" else self.local(value)
                for key, value in (found or {}).get("data", {}).items()}

    def mount(self, volume):
        path = self.folder / self.mounts.get(volume["name"], "/unmounted")[1:]
        path.parent.mkdir(parents=True, exist_ok=True)
        if source := volume.get("persistentVolumeClaim"):
            url = f"{self.space}/persistentvolumeclaims/{source['claimName']}/status"
            claim = self.plane.api(url, "PATCH", {"status": {"phase": "Bound"}})
            disk = self.plane.home / "disks" / claim["metadata"]["uid"]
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
            self.mount(volume)
        fields = {f"metadata.labels['{k}']": v for k, v in self.metadata["labels"].items()}
        fields["metadata.name"] = self.metadata["name"]
        env = {"PATH": self.plane.env["PATH"], "HOME": "/proc",  # Read-only, as in the image.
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
        with open(self.folder / "log", "w") as log:
            self.process = subprocess.Popen([self.local(word) for word in command], env=env,
                                            cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log)

    def passes(self, probe):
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
        self.plane, self.pods, self.addresses, self.issued = plane, {}, {}, set()
        self.down = set()  # The names of pods whose machine is off.
        self.has_zones = True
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
        try:
            while True:
                for each in self.plane.api("/apis/cert-manager.io/v1/certificates")["items"]:
                    self.certify(each["metadata"], each["spec"])
                for each in self.plane.api("/api/v1/pods")["items"]:
                    if each["spec"]["containers"][0]["image"] == IMAGE:
                        self.sync(each)
                time.sleep(0.4)
        except Exception:
            traceback.print_exc()
            os._exit(1)

    def certify(self, metadata, spec):
        if "uris" in spec and metadata["resourceVersion"] not in self.issued:
            self.issued.add(metadata["resourceVersion"])
            issue(self.plane, metadata["namespace"], spec["secretName"], spec["uris"],
                  spec.get("dnsNames", []))

    def address_of(self, metadata, spec):
        host = f"{metadata['name']}.{spec.get('subdomain')}.{metadata['namespace']}.svc"
        if host not in self.addresses:
            self.addresses[host] = f"127.0.2.{len(self.addresses) + 1}"
            with open(self.plane.home / "hosts", "a") as hosts:
                print(self.addresses[host], host, file=hosts)
        return self.addresses[host]

    def sync(self, found):
        metadata, api = found["metadata"], self.plane.api
        name, uid = metadata["name"], metadata["uid"]
        url = f"/api/v1/namespaces/{metadata['namespace']}/pods/{name}"
        if uid not in self.pods:
            if self.has_zones:
                metadata["labels"]["topology.kubernetes.io/zone"] = f"zone-{name[-1]}"
            self.pods[uid] = Pod(self.plane, found, self.address_of(metadata, found["spec"]))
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
