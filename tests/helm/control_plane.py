"""A real API server with its controllers. Ports are fixed, because `check` gives it a network."""

import json
import os
import shutil
import ssl
import subprocess
import time
import urllib.request
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOOLS = ROOT / "build/helm/tools/bin"
SERVER = "https://127.0.0.1:6443"
# `kubectl -n NAMESPACE exec POD -- COMMAND` goes to a script that the kubelet has written.
KUBECTL = f"""#!/bin/sh
[ "$3" = exec ] || exec {TOOLS}/kubectl "$@"
pod="$HOME/pods/$2/$4"
shift 5
exec sh "$pod/exec" "$@"
"""


def eventually(condition, seconds=120):
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"not within {seconds} s"
        time.sleep(0.3)
    return result


class ControlPlane:
    def __init__(self, home: Path):
        assert os.getpid() == 1, "run tests/helm/check"
        self.home = home
        self.env = {"HOME": str(home), "KUBECONFIG": f"{home}/kubeconfig",
                    "PATH": f"{home}/bin:{os.environ['PATH']}"}
        (home / "bin").mkdir()
        for name in ("kvd", "kvctl", "helm"):
            program = Path(os.environ.get(f"{name.upper()}_BIN", TOOLS / name))
            (home / "bin" / name).symlink_to(program.resolve())
        (home / "bin/kubectl").write_text(KUBECTL)
        (home / "bin/kubectl").chmod(0o755)
        shutil.copytree(ROOT / "deploy", home / "deploy")
        self.sh(f"""
            ip link set lo up
            echo 127.0.0.1 localhost s3.example.net >hosts
            mount --bind hosts /etc/hosts
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout key.pem -out cert.pem \
              -addext subjectAltName=IP:127.0.0.1,DNS:s3.example.net
            echo token,test,test,system:masters >tokens
            kubectl config set-cluster test --server={SERVER} --certificate-authority=cert.pem
            kubectl config set-credentials test --token=token
            kubectl config set-context test --cluster=test --user=test
            kubectl config use-context test""")
        self.tls = ssl.create_default_context(cafile=home / "cert.pem")
        self.start("etcd", "--data-dir=etcd")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
                   "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
                   "--endpoint-reconciler-type=none", "--token-auth-file=tokens",
                   "--tls-cert-file=cert.pem", "--tls-private-key-file=key.pem",
                   "--service-account-key-file=key.pem", f"--service-account-issuer={SERVER}",
                   "--service-account-signing-key-file=key.pem",
                   "--service-cluster-ip-range=10.0.0.0/24")
        eventually(lambda: self.run("kubectl get --raw /readyz").returncode == 0)
        self.define("cert-manager.io", "Issuer", "Certificate")
        self.define("monitoring.coreos.com", "PodMonitor", "PrometheusRule")
        self.start("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false",
                   "--secure-port=0", "--controllers=statefulset,job,garbagecollector,disruption,"
                   "serviceaccount,pvc-protection,ephemeral-volume")

    def start(self, tool, *arguments):
        with open(self.home / f"{tool}.log", "w") as log:
            subprocess.Popen([TOOLS / tool, *arguments], cwd=self.home, env=self.env, stdout=log,
                             stderr=log)

    def run(self, script):
        return subprocess.run(["bash", "-eo", "pipefail", "-c", script], cwd=self.home, text=True,
                              env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=330, check=False)

    def sh(self, script):
        ran = self.run(script)
        assert ran.returncode == 0, f"{script}\n{ran.stdout}"
        return ran.stdout

    def api(self, path, method="GET", body=None):
        """None if the object is gone, or has changed meanwhile."""
        kind = "merge-patch+json" if method == "PATCH" else "json"
        request = urllib.request.Request(
            SERVER + path, json.dumps(body).encode() if body else None, method=method,
            headers={"Authorization": "Bearer token", "Content-Type": f"application/{kind}"})
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=self.tls))
        try:
            return json.load(opener.open(request))
        except urllib.error.HTTPError as error:
            assert error.code in (404, 409), error.read()
            return None

    def define(self, group, *kinds):
        """Kinds that take any fields."""
        schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
        for kind in kinds:
            plural = kind.lower() + "s"
            self.api("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "POST", {
                "metadata": {"name": f"{plural}.{group}"},
                "spec": {"group": group, "scope": "Namespaced",
                         "names": {"kind": kind, "plural": plural},
                         "versions": [{"name": "v1", "served": True, "storage": True,
                                       "schema": {"openAPIV3Schema": schema}}]}})
            self.sh(f"kubectl wait --for=condition=Established crd/{plural}.{group}")
