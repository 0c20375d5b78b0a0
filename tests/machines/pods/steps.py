"""The steps of the suite. They run the commands of the Kubernetes guide and its reference."""

import json
import re
import shutil
import time
from pathlib import Path
from typing import Callable, Iterable

import node
from control_plane import Shell, eventually
from harness import ROOT
from harness.manual import procedures
from images import NEW, OLD
from release import all_releases

RELEASE = all_releases()[-1].name

_PAGES = ("deploy/manual/kubernetes.md", "deploy/manual/reference/kubernetes.md")
_PATIENCE = 3600  # Seconds.
# One machine with one slow CPU holds all pods.
_SMALL = """partitions: 16
oneNodePerMachine: false
resources: { requests: { cpu: 100m, memory: 256Mi } }
"""


def expect(pattern: str, text: str) -> None:
    assert re.search(pattern, text), f"{pattern!r} is not in:\n{text}"


class Operator(Shell):
    """Has the guide's two files, and the chart as it is now."""

    def __init__(self, home: Path) -> None:
        super().__init__(home, _PATIENCE)
        (values,) = procedures(*_PAGES, language="yaml")["Install"]
        (home / "kvd.yaml").write_text(values.replace("s3:https:", "s3:http:") + _SMALL)
        (home / "restic.env").write_text(*procedures(*_PAGES, language="text")["Install"])
        shutil.copytree(ROOT / "deploy/helm", home / "deploy/helm", dirs_exist_ok=True)

    @staticmethod
    def commands(heading: str, block: int = 0) -> str:
        """Word for word, except that Helm waits longer."""
        return re.sub(r"^helm .*--wait", rf"\g<0> --timeout {_PATIENCE}s",
                      procedures(*_PAGES)[heading][block], flags=re.MULTILINE)

    def follow(self, heading: str, block: int = 0) -> str:
        return self.sh(self.commands(heading, block))

    def kvctl(self, words: str, space: str = "kvd", pod: str = "kvd-0") -> str:
        return self.sh(f"kubectl -n {space} exec {pod} -- kvctl {words}")

    def await_ready(self, pod: str) -> None:
        self.sh(f"""kubectl -n kvd wait pod/{pod} --for=create --timeout={_PATIENCE}s
            kubectl -n kvd wait pod/{pod} --for=condition=Ready --timeout={_PATIENCE}s""")

    def served_by(self) -> list[str]:
        """The pods to which the Service sends clients."""
        (found,) = json.loads(self.sh(
            "kubectl -n kvd get endpointslices -l kubernetes.io/service-name=kvd -o json"))["items"]
        return sorted(each["targetRef"]["name"] for each in found["endpoints"]
                      if each["conditions"]["ready"])

    def check_switch_to_plaintext(self) -> str:
        """Runs the check as Argo CD does. Returns its log, and the state of its pod."""
        return self.sh(f"""helm -n kvd template kvd deploy/helm --show-only templates/check.yaml \\
              -f kvd.yaml --set tls.certManager=false,tls.plaintext=true,rules=null |
              kubectl -n kvd create -f -
            kubectl -n kvd wait job/kvd-check --timeout={_PATIENCE}s \\
              --for=jsonpath='{{.status.conditions[0].status}}'=True
            kubectl -n kvd logs job/kvd-check
            kubectl -n kvd get pods -l job-name=kvd-check
            kubectl -n kvd delete job kvd-check --cascade=foreground""")

    def restarts(self, space: str = "kvd") -> str:
        """How often each node's container has restarted, in the order of the pods."""
        return self.sh(f"kubectl -n {space} get pods -l app.kubernetes.io/name=kvd "
                       "-o jsonpath={..restartCount}")

    def expect_no_crash(self, space: str = "kvd") -> None:
        expect("^0 0 0$", self.restarts(space))


def install(operator: Operator) -> None:
    expect("OK\n$", operator.follow("Install"))
    for name in ("kvd", "kvd.kvd", "kvd.kvd.svc.cluster.local"):
        expect("^hello$", operator.kvctl(f"--endpoints {name}:7400 get greeting"))
    expect("^65532\n$", operator.sh("kubectl -n kvd exec kvd-0 -- sh -ec 'touch /tmp/a; id -u'"))
    operator.expect_no_crash()


def refuse_tls_switch(operator: Operator) -> None:
    expect("cannot change while nodes run", operator.check_switch_to_plaintext())


def delete_pod(operator: Operator) -> None:
    """The new pod has the old one's keys, and the undo records of its kvctl."""
    operator.kvctl("del --prefix greeting --undo --yes", pod="kvd-1")
    operator.sh("kubectl -n kvd delete pod kvd-1")
    operator.kvctl("put meanwhile 1")
    operator.await_ready("kvd-1")
    operator.kvctl("undo --yes", pod="kvd-1")
    expect("^hello$", operator.kvctl("get greeting"))
    operator.expect_no_crash()


def scale(operator: Operator) -> None:
    """The check refuses to drop a member, and a node that has left gets no clients."""
    operator.follow("Upgrade and scale", 0)
    expect("4/4 nodes up", operator.kvctl("status"))
    restarts = operator.restarts()
    expect(r"^0 0 0 \d+$", restarts)  # kvd-3 ends until the nodes' certificate has its name.
    leave, shrink = operator.commands("Upgrade and scale", 1).splitlines()
    expect("kvd-3 has not left", operator.run(shrink).stdout)
    operator.sh(leave)
    eventually(lambda: operator.served_by() == ["kvd-0", "kvd-1", "kvd-2"], _PATIENCE, pause=2)
    expect(f"^{restarts}$", operator.restarts())
    operator.sh(shrink)
    expect("3/3 nodes up", operator.kvctl("status"))


def back_up(operator: Operator) -> None:
    expect("no errors were found\n$", operator.follow("Back up"))


def evict_backup(operator: Operator) -> None:
    """A pod is evicted while it holds a lock of restic. The Job's next pod succeeds."""
    pods = "app.kubernetes.io/name=kvd-backup,job-name=evicted"
    commands = operator.commands("Back up").replace("first-backup", "evicted")
    create, await_log = commands.split("\n", 1)
    operator.sh(create)
    address = eventually(lambda: operator.sh(
        f"kubectl -n kvd get pods -l {pods} -o jsonpath={{..status.podIP}}"), _PATIENCE, pause=1)
    locks = operator.home / "s3/kvd-backups/locks"
    eventually(lambda: any(lock.stat().st_size for lock in locks.glob("*")), _PATIENCE, pause=0.01)
    # The store's answers are lost, so the upload cannot finish before the eviction.
    operator.sh(f"""ip route add blackhole {address}
        kubectl drain {node.NAME} --pod-selector {pods} --delete-emptydir-data
        ip route delete blackhole {address}""")
    assert any(locks.glob("*")), "the evicted pod has left no lock"
    operator.sh(f"kubectl uncordon {node.NAME}")
    expect("no errors were found\n$", operator.sh(await_log))
    assert not any(locks.glob("*")), "a lock is left"


def replace_volume(operator: Operator) -> None:
    expect("3/3 nodes up", operator.follow("Replace a volume"))


def compare_with_backup(operator: Operator) -> None:
    expect("0 missing, 0 different, 0 new, [1-9]", operator.follow("The restore Job"))


def uninstall(operator: Operator) -> None:
    """Without nodes, TLS may change."""
    operator.follow("Uninstall", 0)
    expect("Completed", operator.check_switch_to_plaintext())
    expect('"data-kvd-0" deleted', operator.follow("Uninstall", 1))


def restore(operator: Operator) -> None:
    expect(r"restored \d+ key", operator.follow("Restore"))
    expect("^hello$", operator.kvctl("get greeting", "kvd2"))
    operator.expect_no_crash("kvd2")
    operator.sh("kubectl delete namespace kvd2")


def upgrade(operator: Operator) -> None:
    """From the chart and the programs of RELEASE, in a namespace of its own."""
    commands = re.sub(r"(-n|namespace) kvd\b", r"\1 old", operator.commands("Install"))
    operator.sh(f"mkdir -p old; git -C {ROOT} archive {RELEASE} deploy/helm | tar -xC old")
    operator.sh(commands.replace("deploy/helm -f kvd.yaml",
                                 f"old/deploy/helm -f kvd.yaml --set image={OLD}"))
    (release,) = re.findall(r"\d+\.\d+\.\d+", operator.sh("kvd --version"))[:1]
    assert release not in operator.kvctl("nodes", "old"), "the old image has the new release"
    (helm,) = re.findall(r"^helm .*", commands, re.MULTILINE)
    operator.sh(f"{helm} --set image={NEW}")
    assert operator.kvctl("nodes", "old").count(release) == 3, "a node has the old release"
    expect("^hello$", operator.kvctl("get greeting", "old"))
    operator.expect_no_crash("old")
    operator.sh("kubectl delete namespace old")


STEPS: dict[str, Callable[[Operator], None]] = {step.__name__: step for step in (
    install, refuse_tls_switch, delete_pod, scale, back_up, evict_backup, replace_volume,
    compare_with_backup, uninstall, restore, upgrade)}


def follow(home: Path, steps: Iterable[str]) -> None:
    operator = Operator(home)
    for name in steps:
        started = time.monotonic()
        try:
            STEPS[name](operator)
        except AssertionError:
            print(operator.run("kubectl get pods -A; kubectl events -A --types=Warning").stdout)
            raise
        print(f"{time.monotonic() - started:5.0f} s  {name}", flush=True)
