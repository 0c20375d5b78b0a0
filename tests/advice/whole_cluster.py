"""The faults whose advice depends on the whole cluster: its size, its zones and its preference."""

import time

from faults import Fault
from lab import PATIENCE, Lab, address_of


def stay_healthy_until(lab: Lab, nodes: int) -> None:
    """Samples status until the cluster has that many nodes, and no job."""
    end = time.monotonic() + PATIENCE
    while time.monotonic() < end:
        for node in ("n1", "n2"):
            [status] = lab.ask(f"-e {address_of(node)} status")
            is_starved = "silent" in str(status["problems"])  # A busy machine does that.
            assert status["state"] == "healthy" or is_starved, status
        if (status["nodes"], status["jobs"]) == (nodes, 0):
            return
    raise AssertionError(f"the change does not end: {status}")


def lose_two(lab: Lab) -> None:
    for node in lab.nodes[-2:]:
        lab.kill(node)
        lab.lost.add(node)


def name_unequal_zones(lab: Lab) -> None:
    lab.edit_cluster_file({f"name: {node},": f"name: {node}, zone: {zone},"
                           for node, zone in zip(lab.nodes, "abccc")})


def let_last_leave(lab: Lab) -> None:
    lab.sh(f"kvctl leave {lab.nodes[-1]} --yes")
    stay_healthy_until(lab, len(lab.nodes) - 1)


def prefer_and_join_three(lab: Lab) -> None:
    lab.sh("kvctl prefer n1")
    assert "n1 will own at most 12 of 16" in lab.run("kvctl join n4 --plan").stderr
    for node in [lab.add_node() for _ in range(3)]:
        lab.start(node)
    stay_healthy_until(lab, 6)


WHOLE_CLUSTER = {
    "two-lost-nodes": Fault(lose_two, "n4 is unreachable.*n5 is unreachable",
                            "kvctl remove|kvctl replace|kvd recover", nodes=5, replication=5),
    "unequal-zones": Fault(let_last_leave, "as even as the zones permit", "rebalance", nodes=5,
                           prepare=name_unequal_zones),
    "halved-preference": Fault(prefer_and_join_three, "node n1, which owns 8 of 16 partitions"),
}
