"""The faults whose advice depends on the whole cluster: its size, its zones and its preference."""

from faults import Fault
from lab import Lab


def lose_two(lab: Lab) -> None:
    for node in lab.nodes[-2:]:
        lab.kill(node)
        lab.lost.add(node)


WHOLE_CLUSTER = {
    "two-lost-nodes": Fault(lose_two, "n4 is unreachable.*n5 is unreachable",
                            "kvctl remove|kvctl replace|kvd recover", nodes=5, replication=5),
}
