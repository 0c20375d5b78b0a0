"""Keys with parts, as `kvctl export` shows them."""

import json
import struct
import subprocess
from base64 import b64decode
from typing import Any

from harness import KVCTL, RespCluster

TINY_PAGES = "resp: { page_bytes: 64, hash_pages_above: 256 }"
_PAGES_AND_DETACHED = struct.Struct("<30xQI")  # Of a root; see common/collection_format.h.


def export(cluster: RespCluster) -> list[dict[str, Any]]:
    ran = subprocess.run([KVCTL, "--endpoints", cluster.endpoints(), "export", "-"], check=True,
                         capture_output=True)
    return list(map(json.loads, ran.stdout.splitlines()))


def has_only_its_pages(head: dict[str, Any]) -> bool:
    """Whether the key has as many parts as its root has pages, and no trim is unfinished."""
    return _PAGES_AND_DETACHED.unpack_from(b64decode(head["root"])) == (head["parts"], 0)


def has_no_stray_part(cluster: RespCluster) -> bool:
    """Every node must have every partition."""
    heads = [line for line in export(cluster) if "root" in line]
    owned = len(cluster.nodes) * sum(head["parts"] for head in heads)
    return all(map(has_only_its_pages, heads)) and cluster.stored_parts() == owned
