"""An operator who knows nothing but what kvctl prints, and does that.

A printed command is run as it is. An instruction in words has an action here, which mends a fault
only if the instruction names its kind and its host. Advice that has no entry fails the test.
"""

import re
from typing import Callable

from lab import Lab, eventually


def mend(lab: Lab, kind: str, hosts: str) -> None:
    for host in re.findall(r"n\d", hosts):
        lab.repairs.pop((kind, host), lambda: None)()


def start_or_give_up(lab: Lab, node: str, new_host: str | None, removal: str | None) -> None:
    if node not in lab.lost:
        lab.start(node)
    elif removal:
        lab.sh(removal)
    elif new_host:
        lab.start_at_new_address(node)


def start_unless_lost(lab: Lab, node: str) -> None:
    if node not in lab.lost:
        lab.start(node)


def end_maintenance_if_lost(lab: Lab, node: str, new_host: str | None, command: str) -> None:
    if node not in lab.lost:
        return
    if new_host:
        lab.start_at_new_address(node)
    lab.sh(command)


def start_all(lab: Lab) -> None:
    for node in lab.nodes:
        lab.start(node)


def renew_certificate(lab: Lab, command: str, node: str) -> None:
    lab.sh(command.replace("CLUSTER-FILE", "cluster.yaml"))
    mend(lab, "certificate", node)


def correct_clock(lab: Lab, finding: str) -> None:
    mend(lab, "clock", " ".join(re.findall(r"(n\d) is [\d.]+ s", finding)))


def wait(lab: Lab, command: str) -> None:
    """Ends the faults that stand for a long time."""
    mend(lab, "time", " ".join(lab.nodes))
    ran = lab.run(command)
    assert ran.returncode == 0, f"{command}: {ran.stderr}"


def change_replicas(lab: Lab, command: str) -> None:
    """Answers its question, and repeats it while an earlier change still runs."""
    eventually(lambda: lab.sh(f"{command} --yes --wait"))


def restart_in_order(lab: Lab, node: str) -> None:
    lab.stop(node)
    lab.start(node)


# The groups of a pattern are the arguments of its action. Actions run in this order.
REMEDIES: list[tuple[str, Callable[..., None]]] = [
    (r"^stop the (process at peer-(n\d):\d+)", mend),
    (r"^delete files of other programs on the disk of (n\d)",
     lambda lab, node: mend(lab, "inodes", node)),
    (r"^close unused connections at (n\d)", lambda lab, node: mend(lab, "connections", node)),
    (r"^(?:set one|check cables, firewalls and the) MTU .*between (.*)",
     lambda lab, nodes: mend(lab, "MTU", nodes)),
    (r"^find why (n\d) .* restart it in order", restart_in_order),
    (r"^start (n\d) within", start_unless_lost),
    (r"^if (n\d) is lost, (give \1 the address of a new host)?.*: (kvctl maintenance \1 --end)",
     end_maintenance_if_lost),
    (r"^start (n\d)(?: with systemctl start kvd@\1)? \(.*says why it stopped\)"
     r"(?:, or if it is lost: (give \1 the address of a new host)[^)]*\))?"
     r"(?:, or do without it: (.*))?", start_or_give_up),
    (r"Start the nodes that are down", start_all),
    (r"^open \S+ for .* and check that (n\d) listens there", lambda lab, n: mend(lab, "port", n)),
    (r"^make (\S+) resolve on ([^(]+)", lambda lab, name, at: mend(lab, f"name {name}", at)),
    (r"^let (.+) send to (\S+): look at the routes",
     lambda lab, at, to: mend(lab, f"route to {to}", at)),
    (r"^let packets pass from .* to (\S+) and back", lambda lab, to: mend(lab, "firewall", to)),
    (r"^(kvctl cert issue .*), then copy the new certificate and key to (n\d)", renew_certificate),
    (r"^restart (n\d), with kill -9", lambda lab, node: mend(lab, "process", node)),
    (r"^make room on the disk of (n\d)", lambda lab, node: mend(lab, "room", node)),
    (r"^look at the disk of (n\d)", lambda lab, node: mend(lab, "disk", node)),
    (r"^look at the network link of (n\d)", lambda lab, node: mend(lab, "link", node)),
    (r"^correct the clock of that machine \(NTP\), then restart its node \[(.*)\]", correct_clock),
    (r"^take (\S+) out of --endpoints", lambda lab, address: lab.endpoints.remove(address)),
    (r"(?:stop no node before.*|has lost its data, wait .*): (kvctl wait [^;[]*)", wait),
    (r"^let (.*) open new connections", lambda lab, nodes: mend(lab, "new connections", nodes)),
    (r"^test for longer: (kvctl wait [^;[]*)", wait),
    (r"bear the loss of any one: (kvctl replicas 3)", change_replicas),
    (r"^if that is to stay: .* or (kvctl prefer --none)", lambda lab, command: lab.sh(command)),
    (r"^(?:see the finding|bring the missing nodes back|look again in a second|try again in a few"
     r"|kvctl jobs shows how far|mend what it waits for|nothing for n\d: job"
     r"|n\d restarts with empty data|if that fails, run kvctl doctor)", lambda lab: None),
    # On a fast machine, the doctor still sees the load of the import.
    (r"^if the clients stay there", lambda lab: None),
]


def follow(lab: Lab, advice: set[str]) -> None:
    unknown = {each for each in advice
               if not any(re.search(pattern, each) for pattern, _ in REMEDIES)}
    assert not unknown, f"advice that the test cannot follow: {unknown}"
    for pattern, action in REMEDIES:
        for arguments in {found.groups() for each in advice if (found := re.search(pattern, each))}:
            action(lab, *arguments)
