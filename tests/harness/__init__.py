"""What the tests in Python share. tests/python runs a script with this package on its path.

The package itself has the programs, a cluster on loopback, a Redis client, CPU time and waiting.
These modules are imported by name:

  fixtures     test cases that have a cluster, certificates, and work in the background
  disk         reads and syncs that hang or are slow
  isolation    namespaces that end with the test
  hosts        hosts in such namespaces, and links between them that are slow or cut
  manual       the commands of the manual's pages
  reference    the Valkey that kvd is compared with
  rolling      kvctl rolling, with the test as its command
  terminal     a program on a terminal
  debian_root  an empty Debian in a folder
"""

from .cluster import Cluster, Port, RespCluster, fetch
from .programs import BIN, CPP_DRIVER, KVCTL, KVD, ROOT, cpu_seconds
from .resp import Client, Error, Typed, Word, answers, encode
from .waiting import PATIENCE, await_that

__all__ = ["BIN", "CPP_DRIVER", "KVCTL", "KVD", "PATIENCE", "ROOT", "Client", "Cluster", "Error",
           "Port", "RespCluster", "Typed", "Word", "answers", "await_that", "cpu_seconds", "encode",
           "fetch"]
