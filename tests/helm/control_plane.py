"""A real API server with its controllers. Ports are fixed, because it has a network of its own."""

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


def eventually(condition, seconds=120, pause=0.3):
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"not within {seconds} s"
        time.sleep(pause)
    return result


class Shell:
    """Runs an operator's commands in `home`, where a ControlPlane has put kubectl and Helm."""

    def __init__(self, home: Path, patience: float = 330) -> None:
        self.home, self._patience = home, patience
        self.env = {"HOME": str(home), "KUBECONFIG": f"{home}/kubeconfig",
                    "PATH": f"{home}/bin:{os.environ['PATH']}"}

    def run(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["bash", "-eo", "pipefail", "-c", script], cwd=self.home, text=True,
                              env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=self._patience, check=False)

    def sh(self, script: str) -> str:
        ran = self.run(script)
        assert ran.returncode == 0, f"{script}\n{ran.stdout}"
        return ran.stdout


class ControlPlane(Shell):
    def __init__(self, home: Path, controllers: str, address: str = "127.0.0.1") -> None:
        assert os.getpid() == 1, "run the script `check`, which makes the namespaces"
        super().__init__(home)
        self._server = f"https://{address}:6443"
        (home / "bin").mkdir()
        for name in ("kvd", "kvctl", "helm", "kubectl"):
            program = Path(os.environ.get(f"{name.upper()}_BIN", TOOLS / name))
            (home / "bin" / name).symlink_to(program.resolve())
        shutil.copytree(ROOT / "deploy", home / "deploy")
        self.sh(f"""
            ip link set lo up
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout key.pem -out cert.pem \
              -addext subjectAltName=IP:{address},DNS:s3.example.net
            echo token,test,test,system:masters >tokens
            kubectl config set-cluster test --server={self._server} --certificate-authority=cert.pem
            kubectl config set-credentials test --token=token
            kubectl config set-context test --cluster=test --user=test
            kubectl config use-context test""")
        self.tls = ssl.create_default_context(cafile=home / "cert.pem")
        self.start("etcd", "--data-dir=etcd", "--unsafe-no-fsync")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
                   f"--bind-address={address}", f"--advertise-address={address}",
                   "--kubelet-preferred-address-types=InternalIP",
                   "--endpoint-reconciler-type=none", "--token-auth-file=tokens",
                   "--tls-cert-file=cert.pem", "--tls-private-key-file=key.pem",
                   "--service-account-key-file=key.pem", "--service-account-issuer=test",
                   "--service-account-signing-key-file=key.pem",
                   "--service-cluster-ip-range=10.0.0.0/24")
        eventually(lambda: self.run("kubectl get --raw /readyz").returncode == 0)
        self.define("cert-manager.io", "Issuer", "Certificate")
        self.define("monitoring.coreos.com", "PodMonitor", "PrometheusRule")
        self.start("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false",
                   "--secure-port=0", f"--controllers={controllers}")

    def start(self, tool, *arguments):
        with open(self.home / f"{tool}.log", "w") as log:
            subprocess.Popen([TOOLS / tool, *arguments], cwd=self.home, env=self.env, stdout=log,
                             stderr=log)

    def api(self, path, method="GET", body=None):
        """None if the object is gone, or has changed meanwhile."""
        kind = "merge-patch+json" if method == "PATCH" else "json"
        request = urllib.request.Request(
            self._server + path, json.dumps(body).encode() if body else None, method=method,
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
