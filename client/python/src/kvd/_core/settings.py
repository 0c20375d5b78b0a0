"""Where the cluster is and how to reach it, from arguments or from the variables of kvctl."""

import ipaddress
import math
import os
import re
import uuid
from collections.abc import Iterable

import grpc

from .arguments import Seconds, to_timeout, wrong_type

File = str | os.PathLike[str]

_UNITS = {"d": 86_400, "h": 3600, "m": 60, "s": 1, "ms": 1e-3, "us": 1e-6, "ns": 1e-9}
_ENDPOINT = re.compile(r"(?P<host>\[[0-9A-Fa-f:.]+\]|[\w.-]+):(?P<port>\d{1,5})", re.ASCII)


class Settings:
    """The environment counts only without `endpoints`, because it may describe another cluster."""

    def __init__(
        self,
        endpoints: str | Iterable[str] | None,
        timeout: Seconds | None,
        tls: bool,
        files: tuple[File | None, File | None, File | None],
        insecure: bool,
        cluster_id: str | None,
    ) -> None:
        self.cluster_id = b"" if cluster_id is None else _parse_cluster_id(cluster_id)
        if endpoints is None:
            endpoints = _endpoints_of_environment()
            timeout = _timeout_of_environment() if timeout is None else timeout
            ca, cert, key = (os.getenv(f"KVCTL_{x}") or None for x in ("CACERT", "CERT", "KEY"))
            files = (files[0] or ca, files[1] or cert, files[2] or key)
        self.timeout = to_timeout(5 if timeout is None else timeout)
        self.tls = tls or any(file is not None for file in files)
        self._insecure = insecure
        self.endpoints = [self.check(endpoint) for endpoint in _split(endpoints)]
        if not self.endpoints:
            raise ValueError("no endpoint given")
        if (files[1] is None) != (files[2] is None):
            raise ValueError("a client certificate needs both its certificate and its key file")
        self._files = [None if f is None else os.path.abspath(os.path.expanduser(f)) for f in files]
        self._pems = [_read_pem(file) for file in self._files]

    def check(self, endpoint: str) -> str:
        """Returns the endpoint, or raises ValueError if it must not be dialled."""
        if not (_is_loopback(_host_of(endpoint)) or self.tls or self._insecure):
            raise ValueError(
                f"{endpoint} is not a loopback address, and without TLS keys and values can be "
                "read on the way; give a CA (ca_file), or allow plaintext (insecure=True)"
            )
        return endpoint

    def credentials(self) -> grpc.ChannelCredentials | None:
        """Reads the TLS files again, and keeps the old ones if that fails. A pipe is read once."""
        if not self.tls:
            return None
        try:
            if all(file is None or os.path.isfile(file) for file in self._files):
                self._pems = [_read_pem(file) for file in self._files]
        except OSError, ValueError:
            pass  # They are being renewed.
        ca, cert, key = self._pems
        return grpc.ssl_channel_credentials(ca, key, cert)


def _endpoints_of_environment() -> str:
    if endpoints := os.getenv("KVCTL_ENDPOINTS"):
        return endpoints
    for name in ("KVCTL_CONTEXT", "KVCTL_CLUSTER_FILE"):
        if os.getenv(name):
            raise ValueError(f"{name} is set, which only kvctl reads; set KVCTL_ENDPOINTS")
    return "127.0.0.1:7400"


def _timeout_of_environment() -> float | None:
    text = os.getenv("KVCTL_TIMEOUT")
    if not text:
        return None
    match = re.fullmatch(rf"0|(\d+(?:\.\d+)?) ?({'|'.join(_UNITS)})", text)
    if not match:
        raise ValueError(
            f"KVCTL_TIMEOUT: {text!r} is not a duration (examples: 250ms, 5s, 10m, 2h, 7d)"
        )
    return (float(match[1]) * _UNITS[match[2]] if match[1] else 0) or math.inf


def _parse_cluster_id(text: str) -> bytes:
    if not isinstance(text, str):
        raise wrong_type("cluster_id", text, "a str")
    try:
        return uuid.UUID(text).bytes
    except ValueError:
        raise ValueError(
            f"cluster_id {text!r} is not a UUID; kvctl ping -o json shows the id"
        ) from None


def _split(endpoints: str | Iterable[str]) -> list[str]:
    try:
        text = endpoints if isinstance(endpoints, str) else ",".join(endpoints)
    except TypeError:
        raise wrong_type("endpoints", endpoints, '"host:port", or a list of such str') from None
    return list(dict.fromkeys(text.replace(",", " ").split()))


def _host_of(endpoint: str) -> str:
    match = _ENDPOINT.fullmatch(endpoint)
    if match and 0 < int(match["port"]) < 65536:
        return match["host"].strip("[]")
    if "://" in endpoint:
        why = "is a URL; write host:port, without what is before and behind that"
    elif match:
        why = "has a port that cannot be dialled: 1..65535"
    elif endpoint.count(":") > 1 and not endpoint.startswith("["):
        why = "needs brackets around its IPv6 address, like [fd00::3]:7400"
    elif re.search(r":\d+$", endpoint):
        why = "does not begin with a host name"
    else:
        why = "has no port; write host:port, [v6]:port or name:port"
    raise ValueError(f"endpoint {endpoint!r} {why}")


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower().removesuffix(".") == "localhost"


def _read_pem(file: str | None) -> bytes | None:
    if file is None:
        return None
    try:
        with open(file, "rb") as source:
            pem = source.read()
    except OSError as error:
        raise OSError(error.errno, f"read {file}: {error.strerror}") from None
    if b"-----BEGIN " not in pem:
        raise ValueError(f"read {file}: not a PEM file (no -----BEGIN line)")
    return pem
