"""Translates the status of a failed call into an error that says what is known."""

import re

from google.protobuf.message import DecodeError
from google.rpc import error_details_pb2, status_pb2
from grpc import StatusCode

from ..errors import Error, OutcomeUnknownError, RefusedError, TimedOutError, UnreachableError
from .runtime import CallError

CANNOT_SERVE = frozenset({"NO_MAJORITY", "NODE_DRAINING", "NODE_JOINING", "NOT_OWNER"})
MOVE_ON = CANNOT_SERVE | {"OVERLOADED"}
_TLS_FAILURE = re.compile(
    "CERTIFICATE_VERIFY_FAILED|WRONG_VERSION_NUMBER|_ALERT_|Ssl handshake failed"
    "|Hostname Verification|not in peer certificate"
)


def is_outage(error: Error) -> bool:
    """Whether the same call may succeed later."""
    return not isinstance(error, RefusedError) or error.reason in MOVE_ON


def has_tls_failed(error: Error) -> bool:
    """Whether a handshake was rejected. gRPC says it only in its message."""
    return isinstance(error, UnreachableError) and bool(_TLS_FAILURE.search(str(error)))


def translate(status: CallError, address: str, *, writes: bool) -> Error:
    """The error has a reason if a node answered. Otherwise the connection is broken or silent."""
    error = _from_details(status)
    if status.code == StatusCode.UNIMPLEMENTED or _is_unknown_to_node(error):
        return RefusedError(
            f"{address} runs a release that does not know this operation or its options, and "
            "nothing was written; upgrade kvd on every node",
            reason="NODE_TOO_OLD",
        )
    if error is None:
        return _from_transport(status, address, writes)
    if isinstance(error, OutcomeUnknownError) and not writes:
        return TimedOutError(str(error), reason=error.reason, metadata=error.metadata)
    return error


def why_no_greeting(status: CallError, *, tls: bool) -> str:
    """Explains a failed `Ping`, to follow the address in a message."""
    if status.code == StatusCode.DEADLINE_EXCEEDED or status.was_shed():
        return "no answer"
    if "connection refused" in status.message.lower():
        return "connection refused"
    if status.message.startswith("this port is for the nodes"):
        return "is the port between nodes; clients have another, as a rule the one below it"
    if status.code == StatusCode.UNIMPLEMENTED:
        return "does not know this operation: it is another version of kvd, or not kvd"
    cause = status.message.rpartition("last error: ")[2]
    if "resol" in cause.lower():
        return f"has a name that cannot be resolved ({cause})"
    advice = "check ca_file, cert_file and key_file" if tls else "if it wants TLS, give ca_file"
    return f"made no connection ({cause}); {advice}"


def _is_unknown_to_node(error: Error | None) -> bool:
    return (
        error is not None and error.reason == "BAD_REQUEST" and "unknown_to_node" in error.metadata
    )


def _from_details(status: CallError) -> Error | None:
    info, retry = error_details_pb2.ErrorInfo(), error_details_pb2.RetryInfo()
    try:
        for detail in status_pb2.Status.FromString(status.details).details:
            if not detail.Unpack(info):
                detail.Unpack(retry)
    except DecodeError:
        return None
    if info.domain != "kvd":
        return None
    kind = OutcomeUnknownError if info.reason == "OUTCOME_UNKNOWN" else RefusedError
    delay = retry.retry_delay.seconds + retry.retry_delay.nanos / 1e9
    return kind(
        status.message or f"refused: {info.reason}",
        reason=info.reason,
        metadata=info.metadata,
        retry_after=delay if delay > 0 else None,
    )


def _from_transport(status: CallError, address: str, writes: bool) -> Error:
    if status.code == StatusCode.UNAUTHENTICATED:
        return RefusedError(f"not authenticated: {status.message}", reason="UNAUTHENTICATED")
    if status.code == StatusCode.PERMISSION_DENIED:
        return RefusedError(f"permission denied: {status.message}", reason="PERMISSION_DENIED")
    if status.code == StatusCode.DEADLINE_EXCEEDED:
        return (OutcomeUnknownError if writes else TimedOutError)(f"no answer from {address}")
    message = f"{address} broke off without an answer ({status.message})"
    if status.was_shed():
        message = f"{address} is short of memory and cancelled the call; send less at once"
    was_sent = not status.message.startswith("failed to connect to all addresses")
    return OutcomeUnknownError(message) if writes and was_sent else UnreachableError(message)
