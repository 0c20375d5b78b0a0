"""The faults that one look at the cluster misses, or that only one node knows of."""

import signal
import time
from functools import partial

from faults import GIVE_UP, NOT_START, Fault, await_status
from lab import KVD, Lab, address_of, eventually, ip_of

ONGOING = r", last \S+ ago(;|$)"

# Opens idle HTTP/2 connections until the file `leak` is gone.
LEAK = f"""import os, socket, time
kept = []
while os.path.exists('leak'):
    kept = kept[:28] + [socket.create_connection(('{ip_of("n3")}', 7400))]
    kept[-1].sendall(b'PRI * HTTP/2.0\\r\\n\\r\\nSM\\r\\n\\r\\n' + bytes([0, 0, 0, 4] + [0] * 5))
    time.sleep(0.01 if len(kept) <= 28 else 0.5)
"""


def assert_checks_fail(lab: Lab, words: str) -> None:
    """Neither check passes. On a busy machine, the timeout may come before the reason is known."""
    def check(question: str) -> None:
        waited = lab.run(f"kvctl -e {address_of('n1')} wait {question} --timeout 1s")
        if waited.returncode == 0:
            raise RuntimeError(f"wait {question} has passed")
        assert waited.returncode == 12 and words in waited.stderr, waited

    for question in ("--ready", "--can-stop n1"):
        eventually(partial(check, question))


def await_return(lab: Lab) -> None:
    """status ends with 0 once the node is back, even if the cluster is unstable."""
    eventually(lambda: lab.sh("kvctl status"))


def crash(lab: Lab) -> None:
    lab.restart("n3")
    await_return(lab)


def crash_repeatedly(lab: Lab) -> None:
    crash(lab)
    lab.sh("kvctl wait --ready; kvctl wait --can-stop n1")  # A single crash is no fault.
    crash(lab)
    crash(lab)
    assert_checks_fail(lab, "n3 has crashed")


def freeze(lab: Lab) -> None:
    lab.signal("n3", signal.SIGSTOP)
    time.sleep(1.5)
    lab.signal("n3", signal.SIGCONT)
    await_return(lab)


def pull_cable(lab: Lab) -> None:
    lab.sh("ip link set to-n3 nomaster")
    time.sleep(2)
    lab.sh("ip link set to-n3 master bridge0")
    await_return(lab)


def use_jumbo_frames(lab: Lab, of_operator: int = 1500) -> None:
    """Without gso_max_segs, a veth passes packets of any size."""
    for node in lab.nodes:
        lab.sh("ip link set eth0 mtu 9000 gso_max_segs 1", node)
        lab.sh(f"ip link set to-{node} mtu 9000")
    lab.sh(f"ip link set bridge0 mtu {of_operator} gso_max_segs 1")


def shrink_ports(lab: Lab, *nodes: str) -> None:
    for node in nodes:
        lab.sh(f"ip link set to-{node} mtu 1500")
        lab.repairs["MTU", node] = partial(lab.sh, f"ip link set to-{node} mtu 9000")
    waited = lab.run(f"kvctl -e {address_of('n1')} wait --ready --timeout 5s")
    assert waited.returncode == 12, waited


def shrink_all_ports(lab: Lab) -> None:
    """The checks of wait and doctor leave the links intact, so small values are still served."""
    shrink_ports(lab, *lab.nodes)
    lab.sh("kvctl status; kvctl put small value")


def shrink_far_ports(lab: Lab) -> None:
    """n1 sends and asks for small packets, so only the path between the other two loses any."""
    for node in ("n2", "n3"):
        lab.sh(f"ip link set to-{node} mtu 1500")
        lab.repairs["MTU", node] = partial(lab.sh, f"ip link set to-{node} mtu 9000")
    assert_checks_fail(lab, "between n2 and n3")
    await_status(lab, "large packets do not pass between n2 and n3")


def use_jumbo_frames_far_away(lab: Lab) -> None:
    use_jumbo_frames(lab)
    lab.sh("ip link set eth0 mtu 1500", "n1")


def refuse_new_peers(lab: Lab) -> None:
    """As a firewall of n3 does that keeps the connections which were open before its new rule."""
    for line in lab.sh("ss -Htn state established", "n3").splitlines():
        near, far = (address.rsplit(":", 1)[1] for address in line.split()[2:4])
        lab.sh(f"ip rule add pref 1 ipproto tcp sport {near} dport {far} lookup main", "n3")
    lab.sh("for end in sport dport; do ip rule add pref 2 ipproto tcp $end 7401 blackhole; done",
           "n3")
    lab.repairs["new connections", "n3"] = partial(
        lab.sh, "ip rule del pref 2; ip rule del pref 2", "n3")


def write_past_small_port(lab: Lab) -> None:
    """Each new link of n3 works until it carries these values."""
    shrink_ports(lab, "n3")
    put = f"kvctl -e {address_of('n1')} put"
    lab.sh(f"for i in $(seq 32); do seq 1000 | {put} large$i - || echo missed; done")
    await_status(lab, "has broken")


def leak_connections(lab: Lab) -> None:
    (lab.folder / "leak").touch()
    (lab.folder / "leak.py").write_text(LEAK)
    lab.sh("python3 leak.py >leak.log 2>&1 &")
    lab.repairs["connections", "n3"] = (lab.folder / "leak").unlink


def mount_few_inodes(lab: Lab) -> None:
    lab.sh("mkdir n3; mount -t tmpfs -o nr_inodes=200,mode=0700 none n3", "n3")


def use_up_inodes(lab: Lab) -> None:
    """The node runs until it needs a file, and then does not start."""
    lab.sh("mkdir n3/other; i=0; while touch n3/other/$i; do i=$((i + 1)); done", "n3")
    await_status(lab, "inodes")
    assert_checks_fail(lab, "no inodes left")
    lab.kill("n3")
    started = lab.run(f"'{KVD}' -c cluster.yaml -n n3", "n3")
    assert "has no inodes left" in started.stderr, started
    lab.repairs["inodes", "n3"] = partial(lab.sh, "rm -r n3/other", "n3")


def start_second_n3(lab: Lab) -> None:
    """As if somebody had tried a copy of the cluster file on the host of n2."""
    file = (lab.folder / "cluster.yaml").read_text()
    file = file.replace(address_of("n3"), f"{ip_of('n2')}:7410")
    (lab.folder / "second.yaml").write_text(file.replace("peer-n3:7401", "peer-n2:7411"))
    command = f"'{KVD}' -c second.yaml -n n3 --data-dir second --pid-file second.pid"
    lab.sh(f"{command} --background --log-file second.log", "n2")
    lab.repairs["process at peer-n2:7411", "n2"] = partial(lab.sh, f"{command} --stop", "n2")


def start_second_n3_in_maintenance(lab: Lab) -> None:
    def await_silence() -> None:
        nodes = lab.ask(f"-e {address_of('n1')} nodes")
        assert nodes[2]["uuid"] == uuid and nodes[2]["silent_ms"] > 40_000, nodes

    uuid = lab.ask("nodes")[2]["uuid"]
    start_second_n3(lab)
    lab.sh("kvctl maintenance n3 --for 1h")
    lab.stop("n3")
    eventually(await_silence)


def lose_n3_in_maintenance(lab: Lab) -> None:
    lab.sh("kvctl maintenance n3 --for 2h")
    lab.kill("n3")
    lab.lost.add("n3")


def replace_n3_in_maintenance(lab: Lab) -> None:
    """The operator follows "Replace a node", and has forgotten the maintenance."""
    lose_n3_in_maintenance(lab)
    lab.start_at_new_address("n3")
    await_status(lab, "let the process at peer-n3:7411 replace it")


SECOND_N3 = "a second process, at peer-n2:7411, has the name n3"

INCIDENTS = {
    "small-switch-port": Fault(
        write_past_small_port, "large packets do not pass .*n3", GIVE_UP, is_quick=False,
        is_incident=True, recur=lambda lab: None,
        prepare=partial(use_jumbo_frames, of_operator=8999)),
    "loose-cable": Fault(pull_cable, "n1 and n3 has broken.*n2 and n3 .*" + ONGOING,
                         NOT_START + "|n1 and n2", is_quick=False, is_incident=True,
                         recur=pull_cable),
    "second-process-in-maintenance": Fault(start_second_n3_in_maintenance, SECOND_N3,
                                           is_quick=False, is_incident=True),
    "lost-in-maintenance": Fault(lose_n3_in_maintenance, "n3 is unreachable", "kvd recover",
                                 is_quick=False),
    "new-host-in-maintenance": Fault(replace_n3_in_maintenance, "a second process, at peer-n3:7411",
                                     "kvd recover", is_quick=False, is_incident=True),
    "frozen-node": Fault(freeze, r"n3 has paused \d+ times.*" + ONGOING, GIVE_UP + "|cable",
                         is_incident=True, recur=freeze),
    "crash-loop": Fault(crash_repeatedly, r"n3 has crashed \d+ times.*" + ONGOING,
                        is_incident=True, recur=crash),
    "wrong-mtu": Fault(shrink_all_ports, "large packets do not pass between n1 and n2.*n1 and n3",
                       NOT_START, is_incident=True, prepare=use_jumbo_frames),
    "wrong-mtu-between-others": Fault(
        shrink_far_ports, "^large packets do not pass between n2 and n3$", NOT_START + "|n1",
        is_incident=True, prepare=use_jumbo_frames_far_away),
    "no-new-connections": Fault(
        refuse_new_peers, "no large message passes on a new connection between n1 and n3",
        NOT_START + "|MTU", is_incident=True),
    "connection-limit": Fault(leak_connections, "n3 turns clients away.*limits.max_connections",
                              NOT_START + "|firewall", is_incident=True,
                              settings="limits: { max_connections: 32 }"),
    "no-inodes": Fault(use_up_inodes, "the disk of n3 has no inodes left", "make room",
                       is_incident=True, prepare=mount_few_inodes),
    "second-process": Fault(start_second_n3, SECOND_N3, NOT_START, is_incident=True),
}
