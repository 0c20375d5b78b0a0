#!/usr/bin/env python3
"""What deploy/ hands to systemd, containers and Kubernetes, judged without any of them running:

  tests/deploy/deploy_test.py KVD
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import yaml

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
TEMPLATES = DEPLOY / "helm/templates"  # No YAML until Helm renders them: see tests/helm.
KVD = sys.argv.pop(1)


def run(*command: str | Path) -> subprocess.CompletedProcess:
    return subprocess.run(command, check=False, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)


class DeployTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)

    def succeeds(self, *command: str | Path) -> str:
        ran = run(*command)
        self.assertEqual(ran.returncode, 0, ran.stdout)
        return ran.stdout


class ServiceTest(DeployTest):
    def setUp(self):
        super().setUp()
        text = (DEPLOY / "systemd/kvd@.service").read_text()
        self.unit = self.root / "kvd@n1.service"
        self.unit.write_text(text.replace("/usr/bin/kvd", KVD))

    def values_of(self, directive: str) -> list[str]:
        return re.findall(rf"^{directive}=(.*)$", self.unit.read_text(), re.MULTILINE)

    def test_systemd_has_nothing_to_say_about_the_unit(self):
        said = self.succeeds("systemd-analyze", "verify", "--man=no", self.unit)
        self.assertNotIn("kvd@", said)  # Of this machine's own units it may have.

    def test_a_node_that_cannot_start_yet_is_started_again_until_it_can(self):
        self.assertIn("StartLimitIntervalSec=0\n", self.unit.read_text())

    def test_a_node_sees_when_the_machine_started_and_which_ports_are_taken(self):
        self.assertNotIn("ProcSubset", self.unit.read_text())

    def test_a_node_finds_the_machines_own_name_as_others_here_do(self):
        (families,) = self.values_of("RestrictAddressFamilies")
        self.assertIn("AF_NETLINK", families.split())

    def test_a_reload_checks_what_a_start_needs(self):
        (start,) = self.values_of("ExecStart")
        self.assertEqual(self.values_of("ExecReload")[0], start + " --check-config")

    def test_a_start_or_a_stop_that_hangs_is_ended(self):
        for time in self.values_of("TimeoutStartSec") + self.values_of("TimeoutStopSec"):
            self.assertRegex(time, r"^\d+(s|min)$")  # kvd asks for more while it gets on.

    def test_a_node_can_do_little_but_its_work(self):
        self.succeeds("systemd-analyze", "security", "--offline=true", "--threshold=20", self.unit)


class BackupServiceTest(DeployTest):
    """operations_test.py runs its commands."""

    UNIT = "kvd-backup"

    def setUp(self) -> None:
        super().setUp()
        self.service = self.root / f"{self.UNIT}.service"
        self.timer = self.root / f"{self.UNIT}.timer"
        for unit in (self.service, self.timer):
            text = (DEPLOY / "systemd" / unit.name).read_text()
            unit.write_text(text.replace("/usr/bin/kvctl", KVD))  # Any program that exists.

    def test_systemd_has_nothing_to_say_about_the_units(self) -> None:
        said = self.succeeds("systemd-analyze", "verify", "--man=no", self.service, self.timer)
        self.assertNotIn("kvd-backup", said)

    def test_a_backup_can_do_little_but_its_work(self) -> None:
        self.succeeds("systemd-analyze", "security", "--offline=true", "--threshold=20",
                      self.service)


class FrequentBackupServiceTest(BackupServiceTest):
    UNIT = "kvd-backup-frequent"


class ReplicateServiceTest(DeployTest):
    def setUp(self) -> None:
        super().setUp()
        self.service = self.root / "kvd-replicate.service"
        text = (DEPLOY / "systemd" / self.service.name).read_text()
        self.service.write_text(text.replace("/usr/bin/kvctl", KVD))  # Any program that exists.

    def test_systemd_has_nothing_to_say_about_the_unit(self) -> None:
        said = self.succeeds("systemd-analyze", "verify", "--man=no", self.service)
        self.assertNotIn("kvd-replicate", said)

    def test_the_unit_overrides_no_refusal_and_does_not_restart_after_one(self) -> None:
        unit = self.service.read_text()
        self.assertNotRegex(unit, "(?m)^ExecStart=.*--(standby|writable|yes|confirm|.*-target-)")
        self.assertRegex(unit, r"(?m)^RestartPreventExitStatus=.*\b10\b")

    def test_a_copy_can_do_little_but_its_work(self) -> None:
        self.succeeds("systemd-analyze", "security", "--offline=true", "--threshold=20",
                      self.service)


class UserTest(DeployTest):
    @unittest.skipUnless(os.geteuid() == 0, "only root gives files to others")
    def test_the_data_is_of_a_user_who_cannot_log_in(self):
        (self.root / "etc").mkdir()
        self.succeeds("systemd-sysusers", f"--root={self.root}", DEPLOY / "systemd/kvd.sysusers")
        entry = re.search(r"^kvd:.*$", (self.root / "etc/passwd").read_text(), re.MULTILINE)[0]
        self.assertTrue(entry.endswith(":/var/lib/kvd:/usr/sbin/nologin"), entry)
        self.succeeds("systemd-tmpfiles", f"--root={self.root}", "--create",
                      DEPLOY / "systemd/kvd.tmpfiles")
        data = (self.root / "var/lib/kvd").stat()
        self.assertEqual((data.st_mode & 0o7777, data.st_uid), (0o750, int(entry.split(":")[2])))


class ClusterFilesTest(DeployTest):
    def test_kvd_takes_each_of_them_without_a_warning(self):
        files = sorted(f for f in DEPLOY.rglob("cluster.yaml") if f.parent != TEMPLATES)
        self.assertEqual([str(f.parent.relative_to(DEPLOY)) for f in files],
                         ["container", "container/tls", "kubernetes", "kubernetes-tls", "systemd"])
        for file in files:
            said = self.succeeds(KVD, "--config", file, "--check-config")
            self.assertRegex(said, r"^\S+: ok, .*\n$")

    def test_yaml_is_as_it_should_be(self):
        rules = "{extends: default, rules: {line-length: {max: 120}, document-start: disable, " \
                "comments: {min-spaces-from-content: 1}, braces: {max-spaces-inside: 1}}}"
        files = [file for file in DEPLOY.rglob("*.yaml") if file.parent != TEMPLATES]
        self.succeeds("yamllint", "--strict", "-d", rules, *files)


def nodes_of(folder: str) -> dict[str, str]:
    """Addresses by name, as the cluster file there has them."""
    file = yaml.safe_load((DEPLOY / folder / "cluster.yaml").read_text())
    return {node["name"]: node["address"] for node in file["nodes"]}


class SecuredTest(DeployTest):
    """A variant with TLS, whose certificates are in self.root instead of /etc/kvd-tls."""

    def make(self, *commands: str) -> None:
        """After those of SECURITY.md that make an authority, and issue()."""
        text = (DEPLOY.parent / "SECURITY.md").read_text()
        authority = re.findall(r"```sh\n(.*?)```", text, re.DOTALL)[0]
        self.succeeds("sh", "-euc", "\n".join((f"cd {self.root}", authority, *commands)))

    def assert_starts_every_node(self, folder: str) -> None:
        file = self.root / "cluster.yaml"
        text = (DEPLOY / folder / "cluster.yaml").read_text()
        file.write_text(text.replace("/etc/kvd-tls", str(self.root)))
        for node in nodes_of(folder):
            said = self.succeeds(KVD, "--config", file, "--node", node, "--data-dir",
                                 self.root / node, "--check-config")
            self.assertRegex(said, r"^\S+: ok, .*\n$")  # Nor does a client refuse its certificate.


class ContainerTest(SecuredTest):
    def test_every_node_of_the_file_is_a_service_that_is_found_by_its_name(self):
        services = yaml.safe_load((DEPLOY / "container/compose.yaml").read_text())["services"]
        self.assertEqual({name: f"{name}:7400" for name in services}, nodes_of("container"))
        for name, service in services.items():
            self.assertEqual(service["environment"]["KVD_NODE"], name)
            self.assertIn("./cluster.yaml:/etc/kvd/cluster.yaml:ro", service["volumes"])

    def test_with_tls_the_commands_that_it_shows_make_what_it_needs(self):
        text = (DEPLOY / "container/tls/compose.yaml").read_text()
        self.make(*re.findall(r"^# +((?:issue|for) .*)$", text, re.MULTILINE))
        self.assertEqual(nodes_of("container/tls"), nodes_of("container"))
        self.assert_starts_every_node("container/tls")
        services = yaml.safe_load(text)["services"]
        self.assertEqual(set(services), set(nodes_of("container")))
        for service in services.values():
            self.assertEqual(service["volumes"], ["./tls:/etc/kvd-tls:ro"])
            for name, path in service["environment"].items():
                self.assertTrue((self.root / Path(path).relative_to("/etc/kvd-tls")).exists(), name)


def objects_of(folder: str) -> dict[tuple[str, str], dict]:
    """What the folder itself adds to the cluster, by kind and name."""
    here = DEPLOY / folder
    names = yaml.safe_load((here / "kustomization.yaml").read_text())["resources"]
    found = [each for name in names if name.endswith(".yaml")
             for each in yaml.safe_load_all((here / name).read_text())]
    return {(each["kind"], each["metadata"]["name"]): each for each in found}


class KubernetesTest(DeployTest):
    def setUp(self):
        super().setUp()
        file = DEPLOY / "kubernetes/kustomization.yaml"
        self.kustomization = yaml.safe_load(file.read_text())
        self.objects = objects_of("kubernetes")
        self.set = self.objects["StatefulSet", "kvd"]["spec"]

    def test_the_files_were_rendered_from_this_chart(self):
        self.succeeds(sys.executable, DEPLOY / "helm/render", "--check")

    def test_a_backup_may_take_long_and_a_restore_never_begins_by_itself(self):
        backup = self.objects["CronJob", "kvd-backup"]["spec"]["jobTemplate"]["spec"]
        self.assertNotIn("activeDeadlineSeconds", backup)
        self.assertTrue(self.objects["CronJob", "kvd-restore"]["spec"]["suspend"])

    def test_every_pod_finds_itself_and_the_others_in_the_file(self):
        service, space = self.set["serviceName"], self.kustomization["namespace"]
        pods = [f"kvd-{i}" for i in range(self.set["replicas"])]
        self.assertEqual({pod: f"{pod}.{service}.{space}.svc:7400" for pod in pods},
                         nodes_of("kubernetes"))
        self.assertTrue(self.objects["Service", service]["spec"]["publishNotReadyAddresses"])

    def test_a_pod_that_left_is_not_started_again_and_again(self):
        (container,) = self.set["template"]["spec"]["containers"]
        self.assertIn("--stay", container["args"])
        self.succeeds(KVD, "--config", DEPLOY / "kubernetes/cluster.yaml", "--check-config",
                      *container["args"])

    def test_a_backup_has_its_volume_and_is_not_taken_for_a_node(self) -> None:
        pod = self.objects["CronJob", "kvd-backup"]["spec"]["jobTemplate"]["spec"]["template"]
        (claim,) = (volume["persistentVolumeClaim"]["claimName"]
                    for volume in pod["spec"]["volumes"] if "persistentVolumeClaim" in volume)
        self.assertIn(("PersistentVolumeClaim", claim), self.objects)
        selector = self.objects["Service", "kvd"]["spec"]["selector"]
        self.assertFalse(selector.items() <= pod["metadata"]["labels"].items())

    def test_clients_are_not_sent_to_a_lost_pod(self) -> None:
        self.assertNotIn("publishNotReadyAddresses", self.objects["Service", "kvd"]["spec"])

    def test_a_node_that_has_left_is_out_of_the_service_before_it_closes_its_port(self) -> None:
        probe = self.set["template"]["spec"]["containers"][0]["readinessProbe"]
        drain_delay = 5
        self.assertLess(probe["periodSeconds"] * probe.get("failureThreshold", 3), drain_delay)

    def test_probes_ask_a_port_that_the_container_has(self):
        (container,) = self.set["template"]["spec"]["containers"]
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        paths = {"startupProbe": "/readyz?startup", "livenessProbe": "/livez",
                 "readinessProbe": "/servez"}
        for probe, path in paths.items():
            self.assertEqual(container[probe]["httpGet"], {"path": path, "port": "http"})
        self.assertEqual(ports, {"clients": 7400, "peers": 7401, "http": 7480})


class SecuredKubernetesTest(SecuredTest):
    """cert-manager is played by openssl."""

    def setUp(self):
        super().setUp()
        self.objects = objects_of("kubernetes-tls")
        patch = (DEPLOY / "kubernetes-tls/statefulset.yaml").read_text()
        self.nodes = yaml.safe_load(patch)["spec"]["template"]["spec"]
        self.client = self.objects["Pod", "kvctl"]["spec"]

    def certificate_of(self, pod: dict) -> dict:
        """Of the secret that the pod has at /etc/kvd-tls, whose key others may not read."""
        ((volume, *_), (container,)) = pod["volumes"], pod["containers"]
        self.assertEqual(container["volumeMounts"][:1],
                         [{"name": volume["name"], "mountPath": "/etc/kvd-tls", "readOnly": True}])
        self.assertEqual(volume["secret"]["defaultMode"], 0o440)
        (found,) = (each["spec"] for (kind, _), each in self.objects.items() if
                    kind == "Certificate" and
                    each["spec"]["secretName"] == volume["secret"]["secretName"])
        return found

    def test_a_node_starts_with_the_certificate_that_it_is_given(self):
        self.assertEqual(nodes_of("kubernetes-tls"), nodes_of("kubernetes"))
        certificate = self.certificate_of(self.nodes)
        names = [f"URI:{uri}" for uri in certificate["uris"]]
        names += [f"DNS:{name}" for name in certificate["dnsNames"]]
        self.make("openssl req -x509 -CA ca.pem -CAkey ca.key -newkey ec -subj / -nodes "
                  "-pkeyopt ec_paramgen_curve:P-256 -addext basicConstraints=critical,CA:FALSE "
                  "-addext keyUsage=digitalSignature "
                  "-addext extendedKeyUsage=serverAuth,clientAuth "
                  f"-addext 'subjectAltName={','.join(names)}' -keyout tls.key -out tls.crt",
                  "mv ca.pem ca.crt")
        self.assertEqual(certificate["usages"], ["digital signature", "server auth", "client auth"])
        self.assert_starts_every_node("kubernetes-tls")

    def test_a_backup_is_made_by_an_admin_so_that_it_has_the_access_policy(self) -> None:
        file = yaml.safe_load((DEPLOY / "kubernetes-tls/cluster.yaml").read_text())
        patch = yaml.safe_load((DEPLOY / "kubernetes-tls/backup.yaml").read_text())
        pod = patch["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        (uri,) = self.certificate_of(pod)["uris"]
        self.assertTrue(uri.startswith(f"kvd://{file['cluster']['name']}/admin/"))
        variables = {each["name"]: each["value"] for each in pod["containers"][0]["env"]}
        self.assertEqual(variables, {"KVCTL_CERT": file["tls"]["cert_file"],
                                     "KVCTL_KEY": file["tls"]["key_file"]})

    def test_a_client_is_somebody_of_the_cluster_and_dials_a_name_that_nodes_can_prove(self):
        file = yaml.safe_load((DEPLOY / "kubernetes-tls/cluster.yaml").read_text())
        (uri,) = self.certificate_of(self.client)["uris"]
        self.assertTrue(uri.startswith(f"kvd://{file['cluster']['name']}/admin/"))
        variables = {each["name"]: each["value"] for each in self.client["containers"][0]["env"]}
        host, port = variables.pop("KVCTL_ENDPOINTS").split(":")
        self.assertIn(host, self.certificate_of(self.nodes)["dnsNames"])
        self.assertEqual(port, "7400")
        self.assertEqual(variables, {"KVCTL_CACERT": file["tls"]["ca_file"],
                                     "KVCTL_CERT": file["tls"]["cert_file"],
                                     "KVCTL_KEY": file["tls"]["key_file"]})


if __name__ == "__main__":
    unittest.main()
