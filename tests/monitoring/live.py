"""A real Prometheus watches a real cluster; tests/monitoring/check runs it.

Three nodes on loopback, under some load. Shows that promtool finds no fault with /metrics, that
every expression of the dashboard has an answer, and that an alert comes when a node is killed and
goes when it is back. Rules wait for a second instead of minutes. Ends with 0, or says what was not
so.
"""

import argparse
import json
import re
import subprocess
import sys
import tempfile
import urllib.parse
from pathlib import Path

from harness import ROOT, Cluster, Port, await_that, fetch

ALERTS = ROOT / "deploy/prometheus/alerts.yaml"
DASHBOARD = ROOT / "deploy/grafana/kvd.json"
NODES = ("n1", "n2", "n3")


class Prometheus:
    """Looks every half second."""

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        (folder / "alerts.yaml").write_text(
            re.sub(r"for: \w+", "for: 1s", ALERTS.read_text(encoding="utf-8")), encoding="utf-8")
        targets = [cluster.http(node) for node in NODES]
        (folder / "prometheus.yaml").write_text(json.dumps({
            "global": {"scrape_interval": "500ms", "evaluation_interval": "500ms"},
            "rule_files": ["alerts.yaml"],
            "scrape_configs": [{"job_name": "kvd", "static_configs": [
                {"targets": targets, "labels": {"cluster": "demo"}}]}],
        }), encoding="utf-8")
        self._port = Port()
        with open(folder / "prometheus.log", "wb") as log:
            self._process = subprocess.Popen(
                ["prometheus", f"--config.file={folder}/prometheus.yaml",
                 f"--storage.tsdb.path={folder}/prometheus",
                 f"--web.listen-address={self._port.address}"], stdout=log, stderr=log)

    def query(self, expression: str) -> list:
        """The series it comes to that have a number; [] if there are none, or nobody answers."""
        path = "/api/v1/query?" + urllib.parse.urlencode({"query": expression})
        answer = fetch(self._port.address, path)
        series = json.loads(answer)["data"]["result"] if answer else []
        return [each for each in series if each["value"][1] != "NaN"]

    def firing(self, alert: str) -> list:
        """Those that fire, with their annotations."""
        answer = fetch(self._port.address, "/api/v1/alerts")
        alerts = json.loads(answer)["data"]["alerts"] if answer else []
        return [each for each in alerts
                if each["labels"]["alertname"] == alert and each["state"] == "firing"]

    def end(self) -> None:
        self._process.terminate()
        self._process.wait()


def check_metrics(page: str | None) -> None:
    """What promtool finds fault with: names, types, units, help."""
    if not page:
        sys.exit("/metrics does not answer")
    ran = subprocess.run(["promtool", "check", "metrics"], input=page, text=True,
                         capture_output=True, check=False)
    if ran.returncode != 0:
        sys.exit(f"promtool check metrics:\n{ran.stdout}{ran.stderr}")


def panels() -> list[tuple[str, str]]:
    """Title and expression, as Grafana would ask for them."""
    variables = {"$__rate_interval": "10s", "$cluster": ".*"}
    asked = []
    for panel in json.loads(DASHBOARD.read_text(encoding="utf-8"))["panels"]:
        for target in panel["targets"]:
            expression = target["expr"]
            for name, value in variables.items():
                expression = expression.replace(name, value)
            asked.append((panel["title"], expression))
    return asked


def watch(cluster: Cluster, prometheus: Prometheus, binaries: Path) -> None:
    def kvctl(*words: str) -> subprocess.Popen:
        return subprocess.Popen([binaries / "kvctl", "-e", cluster.endpoints(), *words],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    for node in NODES:
        cluster.start(node, binaries / "kvd")
    await_that("the cluster is ready", cluster.is_ready)
    load = kvctl("bench", "--records=100", "--duration=60s", "--rate=200",
                 "--value-size=100")
    check_metrics(fetch(cluster.http("n1"), "/metrics"))
    await_that("Prometheus sees three nodes", lambda: len(prometheus.query("up == 1")) == 3)
    # A refusal, for the panel that shows them.
    kvctl("put", "a-key-that-is-too-long" * 400, "value").wait()
    for title, expression in panels():
        await_that(f"{title}: {expression}", lambda: prometheus.query(expression))
    load.terminate()
    load.wait()

    lost = cluster.http("n3")
    await_that("no node is called down", lambda: not prometheus.firing("KvdNodeDown"))
    cluster.kill("n3")
    await_that("n3 is called down, by name", lambda: [
        each for each in prometheus.firing("KvdNodeDown")
        if each["labels"]["instance"] == lost and lost in each["annotations"]["summary"]])
    await_that("and what it held lacks a replica",
               lambda: prometheus.firing("KvdUnderReplicated"))
    cluster.start("n3", binaries / "kvd")
    await_that("both alerts are gone once it is back", lambda: not (
        prometheus.firing("KvdNodeDown") or prometheus.firing("KvdUnderReplicated")))


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin",
                        help="where kvd and kvctl are")
    binaries = parser.parse_args().bin.resolve()
    with tempfile.TemporaryDirectory(prefix="kvd-monitoring-") as name:
        folder = Path(name)
        cluster = Cluster(folder, NODES, name="demo", partitions=16)
        prometheus = Prometheus(cluster, folder)
        try:
            watch(cluster, prometheus, binaries)
        except SystemExit:
            cluster.show_logs()
            raise
        finally:
            prometheus.end()
            cluster.end()


if __name__ == "__main__":
    main()
