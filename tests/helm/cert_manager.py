"""Plays cert-manager. The key of the API server is the authority of all certificates."""

from typing import Iterable

from control_plane import ControlPlane

_USAGES = {"digital signature": "", "server auth": "serverAuth", "client auth": "clientAuth"}


def issue(plane: ControlPlane, space: str, secret: str, uris: Iterable[str],
          hosts: Iterable[str] = (), usages: Iterable[str] = tuple(_USAGES)) -> None:
    """Writes a Secret as cert-manager does."""
    names = ",".join([f"URI:{uri}" for uri in uris] + [f"DNS:{host}" for host in hosts])
    purposes = ",".join(filter(None, (_USAGES[usage] for usage in usages)))
    plane.sh(f"""cd "$(mktemp -dp .)"; cp ../cert.pem ca.crt
        openssl req -x509 -CA ca.crt -CAkey ../key.pem -newkey ec -subj /CN=kvd -nodes -days 90 \\
          -pkeyopt ec_paramgen_curve:P-256 -addext basicConstraints=critical,CA:FALSE \\
          -addext subjectAltName={names} -addext extendedKeyUsage={purposes} \\
          -keyout tls.key -out tls.crt
        kubectl create secret generic {secret} --from-file=. --dry-run=client -o yaml |
          kubectl -n {space} apply -f -""")


class CertManager:
    def __init__(self, plane: ControlPlane) -> None:
        self._plane = plane
        self._issued: set[str] = set()

    def issue_new(self) -> None:
        """Gives each Certificate that is new or has changed its Secret."""
        for each in self._plane.api("/apis/cert-manager.io/v1/certificates")["items"]:
            metadata, spec = each["metadata"], each["spec"]
            if "uris" in spec and metadata["resourceVersion"] not in self._issued:
                self._issued.add(metadata["resourceVersion"])
                issue(self._plane, metadata["namespace"], spec["secretName"], spec["uris"],
                      spec.get("dnsNames", []), spec["usages"])
