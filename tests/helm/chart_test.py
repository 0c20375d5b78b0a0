"""The chart and its pages. Run by tests/helm/check."""

import http.server
import json
import os
import re
import signal
import socket
import tempfile
import threading
import unittest
from pathlib import Path

import yaml

from cert_manager import issue
from control_plane import ROOT, ControlPlane, eventually
from harness import fetch
from harness.fixtures import meanwhile
from harness.manual import procedures
from kubelet import CONTROLLERS, IMAGE, Kubelet
from programs import programs_of

PAGES = ("deploy/manual/kubernetes.md", "deploy/manual/reference/kubernetes.md")
RELEASE = "42f0fbb"  # 0.13.0, the last release with files for Kustomize.
OLD_IMAGE = "kvd:latest"  # As those files name it.
SMALL = "partitions: 16\nallowFewerReplicas: true\nsettings: { timeouts: { drain_delay: 0s } }\n"


class StoreThatRefusesReads(http.server.BaseHTTPRequestHandler):
    """An S3 store with a cap on downloads: it has the bucket, and would take writes."""

    writes: list[str] = []

    def answer(self, code: int, body: bytes = b"") -> None:
        self.send_response(code)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else body)

    def do_GET(self) -> None:
        if "location" in self.path:
            self.answer(200, b"<LocationConstraint/>")
        elif re.fullmatch(r"/bucket/?(\?.*)?", self.path):
            self.answer(200, b"<ListBucketResult/>")
        else:
            self.answer(403)

    do_HEAD = do_GET

    def do_PUT(self) -> None:
        self.writes.append(self.path)
        self.rfile.read(int(self.headers["Content-Length"]))
        self.answer(200)

    def log_message(self, *_: object) -> None:
        pass


class Case(unittest.TestCase):
    """Has a namespace of its own, in which pods must meet the standard `restricted`."""

    def setUp(self):
        self.space = f"test-{id(self)}"
        self.kubectl, self.helm = f"kubectl -n {self.space}", f"helm -n {self.space}"
        sh(f"kubectl create namespace {self.space}\n"
           f"kubectl label namespace {self.space} pod-security.kubernetes.io/enforce=restricted")
        self.addCleanup(sh, "kubectl delete statefulset,job --all -A --cascade=foreground")
        self.addCleanup(kubelet.down.clear)
        self.values = "tls.plaintext=true"

    def upgrade(self, values="", release="kvd"):
        return (f"{self.helm} upgrade --install {release} deploy/helm -f small.yaml --wait "
                f"--timeout 2m --set image={IMAGE},{self.values},{values}")

    def kvctl(self, words, pod="kvd-0"):
        return sh(f"{self.kubectl} exec {pod} -- kvctl -t 60s {words}")

    def pods(self):
        return sh(f"{self.kubectl} get pod -l app.kubernetes.io/name=kvd "
                  "-o jsonpath={..metadata.uid}{..deletionTimestamp}")

    def restart(self) -> None:
        sh(f"""{self.kubectl} delete pod kvd-0
            {self.kubectl} wait pod/kvd-0 --for=create --timeout=2m
            {self.kubectl} wait pod/kvd-0 --for=condition=Ready --timeout=2m""")

    def refused(self, command, advice):
        """Returns the part of the message that matches `advice`."""
        before = self.pods()
        ran = plane.run(command)
        self.assertNotEqual(ran.returncode, 0, ran.stdout)
        self.assertRegex(ran.stdout, advice)
        self.assertEqual(self.pods(), before)
        return re.search(advice, ran.stdout.replace("\\n", "\n"))[0]

    def job(self, cron_job, variables="", succeeds=True):
        log = sh(f"""{self.kubectl} delete job once --ignore-not-found
            {self.kubectl} create job once --from=cronjob/{cron_job} --dry-run=client -o yaml |
              sed 's/backoffLimit: 3/backoffLimit: 0/' |
              kubectl set env --local -f - -o yaml A=a {variables} | {self.kubectl} create -f -
            {self.kubectl} wait job/once --timeout=2m \
              --for=jsonpath='{{.status.conditions[0].status}}'=True
            {self.kubectl} logs job/once""")
        self.assertEqual("type: Fail" not in sh(f"{self.kubectl} get job once -o yaml"), succeeds,
                         log)
        return log


class ManifestsTest(Case):
    """CI runs these, so together they take only about a minute."""

    def test_the_api_server_accepts_every_object(self) -> None:
        for values in ("tls.plaintext=true",
                       "tls.certManager=true,zones=true,redis.enabled=true,redis.sentinelName=m,"
                       "monitoring.enabled=true,backup.frequent=true,"
                       "backup.restic.repository=s3:a,backup.restic.secret=a"):
            sh(f"{self.helm} template kvd deploy/helm --set image={IMAGE},{values} | "
               f"{self.kubectl} create -f - --dry-run=server --validate=strict "
               "--warnings-as-errors")

    def test_services_and_probes_send_clients_only_to_nodes_that_serve(self) -> None:
        text = sh(f"helm template kvd deploy/helm --set image=kvd,{self.values}")
        specs = {(each["kind"], each["metadata"]["name"]): each.get("spec")
                 for each in yaml.safe_load_all(text)}
        self.assertTrue(specs["Service", "kvd-nodes"]["publishNotReadyAddresses"])
        self.assertNotIn("publishNotReadyAddresses", specs["Service", "kvd"])
        backup = specs["CronJob", "kvd-backup"]["jobTemplate"]["spec"]["template"]
        self.assertFalse(specs["Service", "kvd"]["selector"].items()
                         <= backup["metadata"]["labels"].items())
        self.assertTrue(specs["CronJob", "kvd-restore"]["suspend"])

        (node,) = specs["StatefulSet", "kvd"]["template"]["spec"]["containers"]
        self.assertIn("--stay", node["args"])  # Otherwise a node that has left would restart.
        self.assertEqual({port["name"]: port["containerPort"] for port in node["ports"]},
                         {"clients": 7400, "peers": 7401, "http": 7480})
        for kind, path in {"startupProbe": "/readyz?startup", "livenessProbe": "/livez",
                           "readinessProbe": "/servez"}.items():
            self.assertEqual(node[kind]["httpGet"], {"path": path, "port": "http"})
        probe, drain_delay = node["readinessProbe"], 5
        self.assertLess(probe["periodSeconds"] * probe.get("failureThreshold", 3), drain_delay)

    def test_three_nodes_start_with_tls_and_their_job_backs_them_up(self) -> None:
        self.values = "tls.certManager=true"
        sh(self.upgrade("backup.frequent=true"))
        self.assertIn("3/3 nodes up", self.kvctl("status"))
        self.kvctl("put a 1")
        self.assertIn("kept 1 backup", self.job("kvd-backup"))
        self.assertNotIn("kept", self.job("kvd-backup"))  # It prunes only once an hour.


class ValuesTest(Case):
    def rendered(self, values):
        text = sh(f"helm template kvd deploy/helm --set image=kvd,{self.values},{values}")
        return {each["kind"]: each for each in yaml.safe_load_all(text) if each}

    def test_mistakes_are_named(self):
        for values, advice in {
                "node=5": "node", "backup.restic.keep=1": "keep", "nodes=2": "nodes.*3",
                "nodes=4,replicas=5": "nodes.*5", "partitions=100": "partitions",
                "storage.size=20m": "size", "settings.tls.mode=disabled": "tls",
                "tls.plaintext=false": "exactly one", "tls.certManager=true": "exactly one",
                "tls.plaintext=false,tls.secrets.nodes=a": "incomplete", "image=": "--set image",
                "redis.sentinelName=a": "redis.enabled", "backup.restic.secret=a": "Set both",
                "tls.dnsNames[0]=a": "needs tls.certManager", "runAsUser=0": "runAsUser",
                "runAsUser=null": "runAsUser",
                "env.KVD_MAX_FEATURE_LEVEL=eight": "no feature level",
                "settings.limits.max_watchs=1": "did you mean 'max_watches'"}.items():
            with self.subTest(values):
                self.refused(self.upgrade(values), advice)
        self.refused(self.upgrade(release="kvd-backup"), "cannot name a cluster")

    def test_zones_need_pods_that_know_theirs(self):
        kubelet.has_zones = False
        self.addCleanup(setattr, kubelet, "has_zones", True)
        sh(self.upgrade("zones=true ") + self.refused(self.upgrade("zones=true"), r"--set \S+"))

    def test_shards_follow_the_request_unless_there_is_a_limit(self):
        for values, shards in {"": 1, "resources=null": 1, "resources.requests.cpu=8": 3,
                               "resources.requests.cpu=15500m": 6, "resources.limits.cpu=8": 0,
                               "settings.defaults.shards=2": 2}.items():
            file = yaml.safe_load(self.rendered(values)["ConfigMap"]["data"]["cluster.yaml"])
            self.assertEqual(file["defaults"]["shards"], shards, values)

    def test_retries_of_an_upload_keep_the_backups_of_earlier_days(self):
        job = self.rendered("backup.restic.repository=s3:a,backup.restic.secret=a "
                            "--show-only templates/backup.yaml")["CronJob"]
        self.assertIn("prune /backup/kvd --keep 7 --keep-daily 7", str(job))

    def test_monitoring_has_the_alerts(self):
        file = "deploy/prometheus/alerts.yaml"
        objects = self.rendered(f"monitoring.enabled=true --set-file monitoring.alerts={file}")
        self.assertEqual(objects["PrometheusRule"]["spec"]["groups"][1:],
                         yaml.safe_load((plane.home / file).read_text())["groups"])
        self.assertIn({"record": "kvd:nodes_wanted", "expr": "vector(3)",
                       "labels": {"cluster": "default/kvd"}},
                      objects["PrometheusRule"]["spec"]["groups"][0]["rules"])

    def test_a_condition_switches_the_chart_as_a_dependency(self) -> None:
        sh("mkdir -p shop/charts; cp -r deploy/helm shop/charts/kvd")
        (plane.home / "shop/Chart.yaml").write_text(yaml.dump({
            "apiVersion": "v2", "name": "shop", "version": "1.0.0",
            "dependencies": [{"name": "kvd", "version": "*", "condition": "kvd.enabled"}]}))
        command = "helm template shop shop --set kvd.image=kvd,kvd.tls.plaintext=true,kvd.enabled="
        self.assertIn("StatefulSet", sh(command + "true"))
        self.assertNotIn("StatefulSet", sh(command + "false"))

    def test_every_pod_gets_the_user_the_annotations_the_priority_and_the_account(self) -> None:
        command = (f"helm template kvd deploy/helm --set image=kvd,{self.values},"
                   "podAnnotations.a=b,priorityClassName=high,serviceAccountName=own,runAsUser=")
        for user, expected in {"1000650000": 1000650000, "auto": None}.items():
            specs = [each.get("spec", {}) for each in yaml.safe_load_all(sh(command + user))]
            specs = [spec["jobTemplate"]["spec"] if "jobTemplate" in spec else spec
                     for spec in specs]
            pods = [spec["template"] for spec in specs if "template" in spec]
            self.assertEqual(len(pods), 5)
            for pod in pods:
                self.assertEqual(pod["metadata"]["annotations"]["a"], "b")
                self.assertEqual(pod["spec"]["priorityClassName"], "high")
                self.assertEqual(pod["spec"]["serviceAccountName"], "own")
                for field in ("runAsUser", "runAsGroup", "fsGroup"):
                    self.assertEqual(pod["spec"]["securityContext"].get(field), expected)

    def test_the_certificate_has_the_names_of_the_service_and_further_ones(self) -> None:
        text = sh("helm -n shop template kvd deploy/helm --show-only templates/certificates.yaml "
                  "--set 'image=kvd,tls.certManager=true,tls.dnsNames={*.example.net}'")
        (names,) = (each["spec"]["dnsNames"] for each in yaml.safe_load_all(text)
                    if each["metadata"]["name"] == "kvd-nodes")
        self.assertLessEqual({"kvd", "kvd.shop", "kvd.shop.svc", "kvd.shop.svc.cluster.local",
                              "*.example.net"}, set(names))

    def test_fewer_than_three_copies_need_a_second_value(self) -> None:
        for replicas in (1, 2):
            command = ("helm template kvd deploy/helm "
                       f"--set image=kvd,{self.values},replicas={replicas} ")
            sh(command + self.refused(command, r"--set allowFewerReplicas=\w+"))

    def test_rules_that_would_have_no_effect_are_refused(self) -> None:
        rule = "rules[0].identity=client/a,rules[0].allow[0]=read"
        self.refused(self.upgrade(rule), "rules need TLS")
        self.values = f"tls.certManager=true,{rule}"
        self.refused(self.upgrade("settings.auth.rules[0].identity=a"), "into one of them")
        self.refused(self.upgrade("rules[0].prefix="), "prefix")


class GuideTest(Case):
    def test_every_command_of_the_pages(self):
        self.addCleanup(sh, "kubectl delete namespace kvd --ignore-not-found")
        blocks = procedures(*PAGES)
        del blocks["Move from Kustomize"], blocks["Upgrade with all nodes stopped"]  # ReleaseTest.
        (values,) = procedures(*PAGES, language="yaml")["Install"]
        (plane.home / "kvd.yaml").write_text(values + SMALL)
        for heading, result in {"Install": "OK\n$", "Upgrade and scale": "REVISION: 3",
                                "Back up": "no errors were found\n$", "Restore": "restored 1 key",
                                "The restore Job": "0 missing, 0 different, 0 new, 1 equal",
                                "Replace a volume": "3/3 nodes up",
                                "Uninstall": '"data-kvd-3" deleted'}.items():
            said = sh("".join(blocks.pop(heading)))
            self.assertRegex(said, result)
            self.assertNotIn("first_index", said)
        self.assertFalse(any(blocks.values()))
        sh("helm -n kvd2 upgrade kvd deploy/helm -f kvd.yaml")
        self.assertRegex(sh("kubectl -n kvd2 exec kvd-0 -- kvctl access show"),
                         "client/billing.*billing/")
        self.assertEqual(sh("kubectl -n kvd2 exec kvd-0 -- kvctl get greeting"), "hello")
        self.assertNotIn("kvd-restore", sh("kubectl -n kvd2 get jobs"))


class UpgradeTest(Case):
    def test_a_node_is_dropped_only_when_it_is_no_member(self):
        sh(self.upgrade())
        self.kvctl("put a 1")
        sh("kubectl drain machine --dry-run=client --pod-selector app.kubernetes.io/name=kvd")
        founders = self.pods()
        sh(self.upgrade("nodes=5"))
        self.assertIn(founders, self.pods())
        self.kvctl("jobs --watch")
        sh(self.refused(f"{self.helm} rollback kvd 1", r"kubectl -n \S+ delete secret .*"))
        sh(self.refused(self.upgrade("nodes=4"), "kubectl .* leave kvd-4 .*"))
        sh(self.upgrade("nodes=4"))
        kubelet.down.add("kvd-3")
        eventually(lambda: '"down"' in self.kvctl("nodes -o json"))
        advice = self.refused(self.upgrade(), "kubectl .* remove kvd-3 .*")
        kubelet.down.update(("kvd-1", "kvd-2"))
        self.refused(self.upgrade(), "--set nodes=4")
        sh(self.upgrade("nodes=4").replace("--wait", ""))  # An outage blocks no other upgrade.
        kubelet.down -= {"kvd-1", "kvd-2"}
        eventually(lambda: plane.run(advice).returncode == 0)
        sh(f"{self.helm} rollback kvd 1 --wait")
        self.assertEqual(self.kvctl("get a"), "1")

    def test_what_cannot_change_is_refused_also_over_kept_volumes(self):
        self.values += ",replicas=1,nodes=2"
        sh(self.upgrade())
        self.kvctl("put a 1")
        for values in ("partitions=32", "clusterName=other", "firstIndex=7", "storage.size=1Ti"):
            advice = self.refused(self.upgrade(values), "--set .*")
            sh(f"{self.upgrade(values)} {advice} --dry-run=server")
        self.values += ",storage.size=1Ti"
        sh(self.refused(self.upgrade(), "kubectl .* --cascade=orphan"))
        self.values += ",replicas=2"
        sh(self.refused(self.upgrade(), "kubectl .* replicas 2 .*"))
        sh(self.upgrade("settings.limits.max_value_bytes=2000000"))
        self.kvctl("put large - < <(head -c 1500000 /dev/zero)")
        self.values += ",tls.plaintext=false,tls.certManager=true"
        sh(self.refused(self.upgrade(), "kubectl .* delete statefulset kvd --cascade=foreground"))
        sh(self.upgrade())
        self.assertEqual(self.kvctl("get a"), "1")
        self.values += ",tls.plaintext=true,tls.certManager=false"
        sh(f"{self.helm} uninstall kvd")
        eventually(lambda: not self.pods())
        sh(f"{self.kubectl} get pvc data-kvd-0 data-kvd-1 kvd-backup")
        self.refused(self.upgrade("partitions=32"), "--set .*partitions=16")
        self.refused(self.upgrade("nodes=1,replicas=1"), "--set nodes=2,replicas=2")
        sh(self.upgrade())
        self.assertEqual(self.kvctl("get a"), "1")

    def test_a_rendered_check_refuses_a_switch_of_tls_until_the_nodes_are_gone(self) -> None:
        self.values += ",nodes=1,replicas=1"
        sh(self.upgrade())
        check = f"""{self.kubectl} delete job kvd-check --ignore-not-found
            {self.helm} template kvd deploy/helm -f small.yaml --show-only templates/check.yaml \\
              --set image={IMAGE},nodes=1,replicas=1,tls.certManager=true |
              {self.kubectl} create -f -
            {self.kubectl} wait job/kvd-check --timeout=2m \\
              --for=jsonpath='{{.status.conditions[0].status}}'=True
            {self.kubectl} logs job/kvd-check
            {self.kubectl} get job kvd-check -o jsonpath={{.status.succeeded}} | grep 1"""
        sh(self.refused(check, "kubectl .* delete statefulset .*"))
        sh(check)


class FeaturesTest(Case):
    def test_kvctl_has_a_home_that_outlives_the_pod_and_a_tmp(self) -> None:
        sh(self.upgrade("nodes=1,replicas=1"))
        self.kvctl("put a 1")
        self.kvctl("del --prefix a --undo --yes")
        sh(f"touch pods/{self.space}/kvd-0/tmp/file")
        self.restart()
        self.kvctl("undo --yes")
        self.assertEqual(self.kvctl("get a"), "1")

    def test_a_damaged_node_without_a_sound_replica_returns_to_the_service(self) -> None:
        sh(self.upgrade("nodes=1,replicas=1,settings.storage.compression=none"))
        for key in ("damaged", "sound"):
            self.kvctl(f"put {key} {key * 10_000}")
        self.restart()
        (file,) = plane.home.glob(f"pods/{self.space}/kvd-0/var/lib/kvd/kvd-0/data/*.sst")
        with open(file, "r+b") as table:
            table.seek(file.read_bytes().index(b"damaged" * 100) + 100)
            table.write(b"X")
        self.restart()
        self.refused(f"{self.kubectl} exec kvd-0 -- kvctl get damaged", "Corruption")
        self.restart()
        self.assertEqual(self.kvctl("get sound"), "sound" * 10_000)
        self.assertIsNone(fetch(f"kvd-0.kvd-nodes.{self.space}.svc:7480", "/readyz"))

    def test_zones_and_sentinels(self):
        sh(self.upgrade("zones=true,redis.enabled=true,redis.sentinelName=m,"
                        "monitoring.enabled=true,backup.enabled=false"))
        zones = [json.loads(line)["zone"] for line in self.kvctl("nodes -o json").splitlines()]
        self.assertEqual(zones, ["zone-0", "zone-1", "zone-2"])
        self.assertNotIn("share zone", sh(f"{self.kubectl} logs kvd-0"))
        with socket.create_connection((f"kvd-1.kvd-nodes.{self.space}.svc", 26379)) as sentinel:
            sentinel.sendall(b"SENTINEL get-master-addr-by-name m\r\n")
            host, port = sentinel.recv(999).decode().split()[2::2]
        self.assertRegex(host, r"\.svc$")
        with socket.create_connection((host, port)) as master:
            master.sendall(b"SET a 1\r\n")
            self.assertEqual(master.recv(99), b"+OK\r\n")

    def test_own_secrets_must_name_every_node(self):
        self.values = "nodes=1,replicas=1,tls.secrets.nodes=own,tls.secrets.admin=boss"
        self.refused(self.upgrade(), "kvd-0 cannot start with the Secret own")
        issue(plane, self.space, "own", ["kvd://kvd/node/kvd-0"],
              [f"kvd-0.kvd-nodes.{self.space}.svc"])
        self.refused(self.upgrade(), "tls.secrets.admin")
        issue(plane, self.space, "boss", ["kvd://kvd/admin/kubernetes"])
        sh(self.upgrade())
        self.kvctl("put a 1")
        self.job("kvd-backup")
        self.kvctl("del a")
        self.assertIn("restored 1 key", self.job("kvd-restore"))
        self.refused(self.upgrade("nodes=2"), "kvd-1 cannot start")


class BackupTest(Case):
    def test_the_nightly_job_keeps_the_backups_of_a_week(self) -> None:
        sh(self.upgrade("nodes=1,replicas=1"))
        logs = [self.job("kvd-backup") for _ in range(8)]
        self.assertIn("kept 7 backups", logs[-1])

    def test_the_jobs_save_and_restore_the_access_policy(self) -> None:
        self.values = "nodes=1,replicas=1,tls.certManager=true"
        sh(self.upgrade())
        self.kvctl("put a 1")
        self.kvctl("access grant client/reports read --prefix reports/")
        self.job("kvd-backup")
        sh(f"{self.helm} uninstall kvd")
        eventually(lambda: not self.pods())
        sh(f"{self.kubectl} delete pvc,configmap -l app.kubernetes.io/name=kvd")
        sh(self.upgrade())
        self.assertNotIn("client/reports", self.kvctl("access show"))
        self.assertIn("restored 1 key", self.job("kvd-restore"))
        self.assertIn("client/reports", self.kvctl("access show"))

    def install(self, repository: str) -> None:
        sh(f"{self.kubectl} create secret generic restic --from-env-file restic.env")
        sh(self.upgrade("nodes=1,replicas=1,backup.restic.secret=restic,"
                        f"backup.restic.repository=s3:{repository}"))
        self.kvctl("put a 1")

    def test_a_refused_read_creates_no_repository(self) -> None:
        store = http.server.ThreadingHTTPServer(("127.0.0.1", 0), StoreThatRefusesReads)
        threading.Thread(target=store.serve_forever, daemon=True).start()
        self.addCleanup(store.shutdown)
        self.install(f"http://127.0.0.1:{store.server_port}/bucket")
        self.assertIn("only on its volume", self.job("kvd-backup", succeeds=False))
        self.assertEqual(StoreThatRefusesReads.writes, [])

    def test_a_job_removes_the_lock_of_an_evicted_pod_and_no_other(self) -> None:
        self.install("https://s3.example.net/evicted")
        sh(f"{self.kubectl} create job evicted --from=cronjob/kvd-backup")
        locks = plane.home / "s3/evicted/locks"
        # restic waits 200 ms after it has written a lock.
        eventually(lambda: any(lock.stat().st_size for lock in locks.glob("*")), pause=0.01)
        (pod,) = (pod for pod in list(kubelet.pods.values())
                  if pod.metadata["labels"].get("job-name") == "evicted")
        os.killpg(pod.process.pid, signal.SIGKILL)
        sh(f"{self.kubectl} delete job evicted")

        uploaders = (pod.folder / "backup/uploaders").resolve()
        names = uploaders.read_text()
        uploaders.write_text("")  # The lock is now that of another cluster.
        self.assertIn("already locked", self.job("kvd-backup", succeeds=False))
        uploaders.write_text(names)
        self.assertIn("no errors were found", self.job("kvd-backup"))
        self.assertIn("Applying Policy", self.job("kvd-backup"))

    def test_two_releases_share_a_namespace_and_a_repository(self):
        self.values += (",nodes=1,replicas=1,backup.restic.secret=restic,backup.restic.keepDays=1,"
                        "backup.restic.repository=s3:https://s3.example.net/shared")
        sh(self.upgrade())
        sh(self.upgrade("backup.frequent=true", release="new"))
        self.assertIn("add it to the Secret", self.job("kvd-backup", succeeds=False))
        sh(f"{self.kubectl} create secret generic restic --from-env-file restic.env")
        self.kvctl("put --db 2 a old")
        self.job("kvd-backup", 'SSL_CERT_FILE=/none CA_CERT="$(cat cert.pem)"')
        log = self.job("kvd-backup")
        self.assertIn("remove 1 snapshots", log)
        snapshot = re.search(r"snapshot (\w+) saved", log)[1]
        self.assertIn("wrong password", self.job("kvd-backup", "RESTIC_PASSWORD=x", succeeds=False))
        self.assertIn("nothing is uploaded", self.job("new-kvd-backup"))
        self.kvctl("put b new", "new-kvd-0")
        self.assertIn("no errors were found", self.job("new-kvd-backup"))

        confirm = re.search(r"CONFIRM=\S+", self.job("new-kvd-restore", succeeds=False))[0]
        self.assertIn("has keys", self.job("kvd-restore", confirm, succeeds=False))
        self.assertIn(snapshot, self.job("new-kvd-restore", confirm, succeeds=False))
        exact = f"{confirm} SNAPSHOT={snapshot} OPTIONS='--exact --confirm new-kvd"
        self.assertIn("--from-cluster", self.job("new-kvd-restore", f"{exact}'", succeeds=False))
        self.job("new-kvd-restore", f"{exact} --from-cluster kvd'")
        self.assertEqual(self.kvctl("get --db 2 a", "new-kvd-0"), "old")
        self.assertEqual(self.kvctl("count", "new-kvd-0"), "1\n")
        self.job("new-kvd-restore", "UNDO=yes")
        self.assertEqual(self.kvctl("get b", "new-kvd-0"), "new")


class ReleaseTest(Case):
    """Begins with the files and the programs of RELEASE, in the namespace of the manual."""

    @classmethod
    def setUpClass(cls) -> None:
        given = os.environ.get("KVD_RELEASES")
        kubelet.images[OLD_IMAGE] = cls.enterClassContext(
            programs_of(RELEASE, Path(given) if given else None))
        sh(f"mkdir old; git -C {ROOT} archive {RELEASE} deploy | tar -xC old")

    def setUp(self) -> None:
        # This cleanup runs last: the scheduler cannot bind pods in a namespace that is terminating.
        self.addCleanup(sh, "kubectl delete namespace kvd --ignore-not-found")
        super().setUp()
        self.kubectl = "kubectl -n kvd"

    def test_a_cluster_below_level_10_is_upgraded_only_with_all_nodes_stopped(self) -> None:
        (plane.home / "kvd.yaml").write_text(
            f"image: {IMAGE}\ntls: {{ certManager: true }}\n"
            + SMALL.replace("allowFewerReplicas: true\n", ""))  # The old chart lacks that value.
        sh("helm -n kvd install kvd old/deploy/helm -f kvd.yaml --create-namespace --wait "
           f"--set image={OLD_IMAGE},env.KVD_MAX_FEATURE_LEVEL=9")
        self.kvctl("put a 1")
        (commands,) = procedures(*PAGES)["Upgrade with all nodes stopped"]
        _, cold_start = commands.splitlines()
        rolling = "helm -n kvd upgrade kvd deploy/helm -f kvd.yaml --wait"
        self.refused(rolling, "too old for a rolling upgrade")
        self.refused(cold_start, "too old for a rolling upgrade")
        kubelet.down.update(("kvd-0", "kvd-1", "kvd-2"))
        self.refused(cold_start, "pods exist that may run an older release")
        kubelet.down.clear()

        # Without the check, the rollout stops at its first pod, and a rollback repairs that.
        sh(rolling.replace("--wait", "--no-hooks"))
        eventually(lambda: "ALL_NODES_STOPPED" in plane.run(f"{self.kubectl} logs kvd-2").stdout)
        self.kvctl("put b 2")
        sh("helm -n kvd rollback kvd 1 --wait")
        self.assertEqual(self.kvctl("nodes").count("0.13.0"), 3)

        sh(commands)
        sh(rolling)
        self.assertNotIn("0.13.0", self.kvctl("nodes"))
        self.assertEqual(self.kvctl("get a") + self.kvctl("get b"), "12")

    def move_from_kustomize(self, folder: str, client: str, tls: str) -> None:
        """`client` is a kvctl that was set up before the move, and writes throughout it."""
        heading = "Move from Kustomize"
        client += " -t 60s -e " + ",".join(f"kvd-{i}.kvd-nodes.kvd.svc:7400" for i in range(3))
        sh(f"""kubectl apply -k old/deploy/{folder}
            {self.kubectl} rollout status statefulset/kvd --timeout=2m
            {client} put before 1
            {self.kubectl} create job old-backup --from=cronjob/kvd-backup
            {self.kubectl} wait job/old-backup --for=condition=Complete --timeout=2m""")
        identities = f"{self.kubectl} get pvc,service,issuer,certificate -o jsonpath={{..uid}}"
        kept = sh(identities)
        (values,) = procedures(*PAGES, language="yaml")[heading]
        (commands,) = procedures(*PAGES)[heading]
        if sh("helm version --short").startswith("v3"):
            commands = commands.replace("--server-side=false", "")
        (plane.home / "kvd.yaml").write_text(values.replace("certManager", tls))
        if tls == "plaintext":  # The other test covers a first attempt that succeeds.
            self.refused(commands.replace("--wait", "--set settings.log.levl=info"), "levl")
        written = ["before"]

        def write(stop: threading.Event) -> None:
            while not stop.wait(1):
                written.append(f"during/{len(written)}")
                sh(f"{client} put {written[-1]} 1")

        with meanwhile(write):
            self.assertIn("3/3 nodes up", sh(commands))
        self.assertCountEqual(self.kvctl("keys").split(), written)
        self.assertNotIn("0.13.0", self.kvctl("nodes"))
        self.assertEqual(sh(identities), kept)
        self.assertIn("kept 2 backups", self.job("kvd-backup"))
        # A later upgrade can change what kubectl has created.
        sh("helm -n kvd upgrade kvd deploy/helm -f kvd.yaml --set nodes=4,backup.frequent=true")

    def test_the_chart_takes_over_the_plaintext_cluster_of_kustomize(self) -> None:
        self.move_from_kustomize("kubernetes", "kvctl --insecure", tls="plaintext")

    def test_the_chart_takes_over_the_tls_cluster_of_kustomize(self) -> None:
        self.move_from_kustomize("kubernetes-tls", f"{self.kubectl} exec kvctl -- kvctl",
                                 tls="certManager")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home:
        plane = ControlPlane(Path(home), CONTROLLERS)
        kubelet, sh = Kubelet(plane), plane.sh
        Path(home, "small.yaml").write_text(SMALL)
        Path(home, "restic.env").write_text(*procedures(*PAGES, language="text")["Install"])
        Path(home, "s3").mkdir()
        plane.start("rclone", "serve", "s3", "s3", "--addr=127.0.0.1:443", "--cert=cert.pem",
                    "--key=key.pem", "--auth-key=your-key,your-secret")
        unittest.main()
