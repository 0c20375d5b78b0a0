"""Certificates that expire by the drill's clock. They are valid from the real present on."""

import ssl
import subprocess
from pathlib import Path

LIFETIME_DAYS = 365
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout"


def _openssl(folder: Path, words: str) -> str:
    return subprocess.run(["openssl", *words.split()], cwd=folder, check=True, text=True,
                          capture_output=True).stdout


def issue(folder: Path, role: str, name: str, seconds_ahead: int) -> int:
    """Writes NAME.pem and NAME.key, and returns the time of expiry.

    Only nodes change their keys, because a client may start between the writes of the two files.
    """
    if not (folder / "ca.pem").exists():
        _openssl(folder, f"req -x509 {NEW_KEY} ca.key -days 36500 -subj /CN=ca -out ca.pem "
                         "-addext keyUsage=critical,keyCertSign")
    key = "-key" if role != "node" and (folder / f"{name}.key").exists() else NEW_KEY
    _openssl(folder, f"req -x509 {key} {name}.key -CA ca.pem -CAkey ca.key -subj /CN={name} "
                     f"-days {seconds_ahead // 86400 + LIFETIME_DAYS} -out {name}.tmp "
                     f"-addext subjectAltName=URI:kvd://demo/{role}/{name},IP:127.0.0.1 "
                     "-addext basicConstraints=critical,CA:FALSE")
    (folder / f"{name}.tmp").replace(folder / f"{name}.pem")
    end = _openssl(folder, f"x509 -in {name}.pem -noout -enddate")
    return ssl.cert_time_to_seconds(end.strip().removeprefix("notAfter="))
