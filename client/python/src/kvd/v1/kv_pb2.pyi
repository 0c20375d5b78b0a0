from google.rpc import status_pb2 as _status_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Consistency(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    CONSISTENCY_UNSPECIFIED: _ClassVar[Consistency]
    CONSISTENCY_LINEARIZABLE: _ClassVar[Consistency]
    CONSISTENCY_STALE: _ClassVar[Consistency]
CONSISTENCY_UNSPECIFIED: Consistency
CONSISTENCY_LINEARIZABLE: Consistency
CONSISTENCY_STALE: Consistency

class RequestId(_message.Message):
    __slots__ = ("client", "sequence", "done_below", "base")
    CLIENT_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    DONE_BELOW_FIELD_NUMBER: _ClassVar[int]
    BASE_FIELD_NUMBER: _ClassVar[int]
    client: int
    sequence: int
    done_below: int
    base: int
    def __init__(self, client: _Optional[int] = ..., sequence: _Optional[int] = ..., done_below: _Optional[int] = ..., base: _Optional[int] = ...) -> None: ...

class Served(_message.Message):
    __slots__ = ("partition", "owner", "hops")
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    HOPS_FIELD_NUMBER: _ClassVar[int]
    partition: int
    owner: str
    hops: int
    def __init__(self, partition: _Optional[int] = ..., owner: _Optional[str] = ..., hops: _Optional[int] = ...) -> None: ...

class GetRequest(_message.Message):
    __slots__ = ("key", "omit_value", "consistency", "accepts_parts")
    KEY_FIELD_NUMBER: _ClassVar[int]
    OMIT_VALUE_FIELD_NUMBER: _ClassVar[int]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    omit_value: bool
    consistency: Consistency
    accepts_parts: bool
    def __init__(self, key: _Optional[bytes] = ..., omit_value: _Optional[bool] = ..., consistency: _Optional[_Union[Consistency, str]] = ..., accepts_parts: _Optional[bool] = ...) -> None: ...

class GetResponse(_message.Message):
    __slots__ = ("found", "value", "version", "staleness_ms", "expires_in_ms", "expires_at_ms", "has_parts", "served")
    FOUND_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    STALENESS_MS_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_IN_MS_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
    HAS_PARTS_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    found: bool
    value: bytes
    version: int
    staleness_ms: int
    expires_in_ms: int
    expires_at_ms: int
    has_parts: bool
    served: Served
    def __init__(self, found: _Optional[bool] = ..., value: _Optional[bytes] = ..., version: _Optional[int] = ..., staleness_ms: _Optional[int] = ..., expires_in_ms: _Optional[int] = ..., expires_at_ms: _Optional[int] = ..., has_parts: _Optional[bool] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class PutRequest(_message.Message):
    __slots__ = ("key", "value", "request_id", "if_version")
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    value: bytes
    request_id: RequestId
    if_version: int
    def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ..., if_version: _Optional[int] = ...) -> None: ...

class PutResponse(_message.Message):
    __slots__ = ("version", "written", "actual_version", "served")
    VERSION_FIELD_NUMBER: _ClassVar[int]
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    version: int
    written: bool
    actual_version: int
    served: Served
    def __init__(self, version: _Optional[int] = ..., written: _Optional[bool] = ..., actual_version: _Optional[int] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class DeleteRequest(_message.Message):
    __slots__ = ("key", "request_id", "if_version")
    KEY_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    request_id: RequestId
    if_version: int
    def __init__(self, key: _Optional[bytes] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ..., if_version: _Optional[int] = ...) -> None: ...

class DeleteResponse(_message.Message):
    __slots__ = ("found", "version", "written", "actual_version", "served")
    FOUND_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    found: bool
    version: int
    written: bool
    actual_version: int
    served: Served
    def __init__(self, found: _Optional[bool] = ..., version: _Optional[int] = ..., written: _Optional[bool] = ..., actual_version: _Optional[int] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class IncrementRequest(_message.Message):
    __slots__ = ("key", "by", "request_id")
    KEY_FIELD_NUMBER: _ClassVar[int]
    BY_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    by: int
    request_id: RequestId
    def __init__(self, key: _Optional[bytes] = ..., by: _Optional[int] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class IncrementResponse(_message.Message):
    __slots__ = ("value", "version", "served")
    VALUE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    value: int
    version: int
    served: Served
    def __init__(self, value: _Optional[int] = ..., version: _Optional[int] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class Part(_message.Message):
    __slots__ = ("number", "value")
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    number: int
    value: bytes
    def __init__(self, number: _Optional[int] = ..., value: _Optional[bytes] = ...) -> None: ...

class KeyWrite(_message.Message):
    __slots__ = ("put", "delete", "increment", "touch", "check", "edit", "draft", "append", "if_version", "if_value", "if_exists", "ttl_ms", "expires_at_ms", "keep_ttl", "ttl_if_new_ms")
    class Put(_message.Message):
        __slots__ = ("value",)
        VALUE_FIELD_NUMBER: _ClassVar[int]
        value: bytes
        def __init__(self, value: _Optional[bytes] = ...) -> None: ...
    class Delete(_message.Message):
        __slots__ = ()
        def __init__(self) -> None: ...
    class Increment(_message.Message):
        __slots__ = ("by",)
        BY_FIELD_NUMBER: _ClassVar[int]
        by: int
        def __init__(self, by: _Optional[int] = ...) -> None: ...
    class Touch(_message.Message):
        __slots__ = ("if_end",)
        class IfEnd(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
            __slots__ = ()
            IF_END_UNSPECIFIED: _ClassVar[KeyWrite.Touch.IfEnd]
            IF_END_NONE: _ClassVar[KeyWrite.Touch.IfEnd]
            IF_END_SET: _ClassVar[KeyWrite.Touch.IfEnd]
            IF_END_BEFORE: _ClassVar[KeyWrite.Touch.IfEnd]
            IF_END_AFTER: _ClassVar[KeyWrite.Touch.IfEnd]
        IF_END_UNSPECIFIED: KeyWrite.Touch.IfEnd
        IF_END_NONE: KeyWrite.Touch.IfEnd
        IF_END_SET: KeyWrite.Touch.IfEnd
        IF_END_BEFORE: KeyWrite.Touch.IfEnd
        IF_END_AFTER: KeyWrite.Touch.IfEnd
        IF_END_FIELD_NUMBER: _ClassVar[int]
        if_end: KeyWrite.Touch.IfEnd
        def __init__(self, if_end: _Optional[_Union[KeyWrite.Touch.IfEnd, str]] = ...) -> None: ...
    class Check(_message.Message):
        __slots__ = ()
        def __init__(self) -> None: ...
    class Edit(_message.Message):
        __slots__ = ("value", "parts", "keep_parts", "draft")
        VALUE_FIELD_NUMBER: _ClassVar[int]
        PARTS_FIELD_NUMBER: _ClassVar[int]
        KEEP_PARTS_FIELD_NUMBER: _ClassVar[int]
        DRAFT_FIELD_NUMBER: _ClassVar[int]
        value: bytes
        parts: _containers.RepeatedCompositeFieldContainer[Part]
        keep_parts: bool
        draft: int
        def __init__(self, value: _Optional[bytes] = ..., parts: _Optional[_Iterable[_Union[Part, _Mapping]]] = ..., keep_parts: _Optional[bool] = ..., draft: _Optional[int] = ...) -> None: ...
    class Draft(_message.Message):
        __slots__ = ("id", "parts")
        ID_FIELD_NUMBER: _ClassVar[int]
        PARTS_FIELD_NUMBER: _ClassVar[int]
        id: int
        parts: _containers.RepeatedCompositeFieldContainer[Part]
        def __init__(self, id: _Optional[int] = ..., parts: _Optional[_Iterable[_Union[Part, _Mapping]]] = ...) -> None: ...
    class Append(_message.Message):
        __slots__ = ("values",)
        VALUES_FIELD_NUMBER: _ClassVar[int]
        values: _containers.RepeatedScalarFieldContainer[bytes]
        def __init__(self, values: _Optional[_Iterable[bytes]] = ...) -> None: ...
    PUT_FIELD_NUMBER: _ClassVar[int]
    DELETE_FIELD_NUMBER: _ClassVar[int]
    INCREMENT_FIELD_NUMBER: _ClassVar[int]
    TOUCH_FIELD_NUMBER: _ClassVar[int]
    CHECK_FIELD_NUMBER: _ClassVar[int]
    EDIT_FIELD_NUMBER: _ClassVar[int]
    DRAFT_FIELD_NUMBER: _ClassVar[int]
    APPEND_FIELD_NUMBER: _ClassVar[int]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    IF_VALUE_FIELD_NUMBER: _ClassVar[int]
    IF_EXISTS_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
    KEEP_TTL_FIELD_NUMBER: _ClassVar[int]
    TTL_IF_NEW_MS_FIELD_NUMBER: _ClassVar[int]
    put: KeyWrite.Put
    delete: KeyWrite.Delete
    increment: KeyWrite.Increment
    touch: KeyWrite.Touch
    check: KeyWrite.Check
    edit: KeyWrite.Edit
    draft: KeyWrite.Draft
    append: KeyWrite.Append
    if_version: int
    if_value: bytes
    if_exists: bool
    ttl_ms: int
    expires_at_ms: int
    keep_ttl: bool
    ttl_if_new_ms: int
    def __init__(self, put: _Optional[_Union[KeyWrite.Put, _Mapping]] = ..., delete: _Optional[_Union[KeyWrite.Delete, _Mapping]] = ..., increment: _Optional[_Union[KeyWrite.Increment, _Mapping]] = ..., touch: _Optional[_Union[KeyWrite.Touch, _Mapping]] = ..., check: _Optional[_Union[KeyWrite.Check, _Mapping]] = ..., edit: _Optional[_Union[KeyWrite.Edit, _Mapping]] = ..., draft: _Optional[_Union[KeyWrite.Draft, _Mapping]] = ..., append: _Optional[_Union[KeyWrite.Append, _Mapping]] = ..., if_version: _Optional[int] = ..., if_value: _Optional[bytes] = ..., if_exists: _Optional[bool] = ..., ttl_ms: _Optional[int] = ..., expires_at_ms: _Optional[int] = ..., keep_ttl: _Optional[bool] = ..., ttl_if_new_ms: _Optional[int] = ...) -> None: ...

class WriteRequest(_message.Message):
    __slots__ = ("key", "write", "request_id")
    KEY_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    write: KeyWrite
    request_id: RequestId
    def __init__(self, key: _Optional[bytes] = ..., write: _Optional[_Union[KeyWrite, _Mapping]] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class WriteResponse(_message.Message):
    __slots__ = ("version", "written", "actual_version", "sum", "position", "served")
    VERSION_FIELD_NUMBER: _ClassVar[int]
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    SUM_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    version: int
    written: bool
    actual_version: int
    sum: int
    position: int
    served: Served
    def __init__(self, version: _Optional[int] = ..., written: _Optional[bool] = ..., actual_version: _Optional[int] = ..., sum: _Optional[int] = ..., position: _Optional[int] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class KeyRange(_message.Message):
    __slots__ = ("prefix", "start", "end")
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    END_FIELD_NUMBER: _ClassVar[int]
    prefix: bytes
    start: bytes
    end: bytes
    def __init__(self, prefix: _Optional[bytes] = ..., start: _Optional[bytes] = ..., end: _Optional[bytes] = ...) -> None: ...

class RangeCheck(_message.Message):
    __slots__ = ("unchanged", "empty")
    UNCHANGED_FIELD_NUMBER: _ClassVar[int]
    EMPTY_FIELD_NUMBER: _ClassVar[int]
    unchanged: bytes
    empty: KeyRange
    def __init__(self, unchanged: _Optional[bytes] = ..., empty: _Optional[_Union[KeyRange, _Mapping]] = ...) -> None: ...

class BatchItem(_message.Message):
    __slots__ = ("key", "put", "delete", "write", "range", "if_version")
    class Put(_message.Message):
        __slots__ = ("value",)
        VALUE_FIELD_NUMBER: _ClassVar[int]
        value: bytes
        def __init__(self, value: _Optional[bytes] = ...) -> None: ...
    class Delete(_message.Message):
        __slots__ = ()
        def __init__(self) -> None: ...
    KEY_FIELD_NUMBER: _ClassVar[int]
    PUT_FIELD_NUMBER: _ClassVar[int]
    DELETE_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    RANGE_FIELD_NUMBER: _ClassVar[int]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    put: BatchItem.Put
    delete: BatchItem.Delete
    write: KeyWrite
    range: RangeCheck
    if_version: int
    def __init__(self, key: _Optional[bytes] = ..., put: _Optional[_Union[BatchItem.Put, _Mapping]] = ..., delete: _Optional[_Union[BatchItem.Delete, _Mapping]] = ..., write: _Optional[_Union[KeyWrite, _Mapping]] = ..., range: _Optional[_Union[RangeCheck, _Mapping]] = ..., if_version: _Optional[int] = ...) -> None: ...

class BatchRequest(_message.Message):
    __slots__ = ("items", "request_id")
    ITEMS_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    items: _containers.RepeatedCompositeFieldContainer[BatchItem]
    request_id: RequestId
    def __init__(self, items: _Optional[_Iterable[_Union[BatchItem, _Mapping]]] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class BatchResponse(_message.Message):
    __slots__ = ("version", "written", "actual_version", "failed_key", "positions", "served")
    VERSION_FIELD_NUMBER: _ClassVar[int]
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    FAILED_KEY_FIELD_NUMBER: _ClassVar[int]
    POSITIONS_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    version: int
    written: bool
    actual_version: int
    failed_key: bytes
    positions: _containers.RepeatedScalarFieldContainer[int]
    served: Served
    def __init__(self, version: _Optional[int] = ..., written: _Optional[bool] = ..., actual_version: _Optional[int] = ..., failed_key: _Optional[bytes] = ..., positions: _Optional[_Iterable[int]] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class TransactRequest(_message.Message):
    __slots__ = ("items", "request_id", "reservation")
    ITEMS_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    RESERVATION_FIELD_NUMBER: _ClassVar[int]
    items: _containers.RepeatedCompositeFieldContainer[BatchItem]
    request_id: RequestId
    reservation: bytes
    def __init__(self, items: _Optional[_Iterable[_Union[BatchItem, _Mapping]]] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ..., reservation: _Optional[bytes] = ...) -> None: ...

class TransactResponse(_message.Message):
    __slots__ = ("written", "actual_version", "failed_key", "range_failed", "positions", "served")
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    FAILED_KEY_FIELD_NUMBER: _ClassVar[int]
    RANGE_FAILED_FIELD_NUMBER: _ClassVar[int]
    POSITIONS_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    written: bool
    actual_version: int
    failed_key: bytes
    range_failed: bool
    positions: _containers.RepeatedScalarFieldContainer[int]
    served: Served
    def __init__(self, written: _Optional[bool] = ..., actual_version: _Optional[int] = ..., failed_key: _Optional[bytes] = ..., range_failed: _Optional[bool] = ..., positions: _Optional[_Iterable[int]] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class ReadRequest(_message.Message):
    __slots__ = ("keys", "omit_values", "reserve", "reservation", "accepts_parts", "accepts_pieces", "snapshot", "ranges", "excludes_writers")
    KEYS_FIELD_NUMBER: _ClassVar[int]
    OMIT_VALUES_FIELD_NUMBER: _ClassVar[int]
    RESERVE_FIELD_NUMBER: _ClassVar[int]
    RESERVATION_FIELD_NUMBER: _ClassVar[int]
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    ACCEPTS_PIECES_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    RANGES_FIELD_NUMBER: _ClassVar[int]
    EXCLUDES_WRITERS_FIELD_NUMBER: _ClassVar[int]
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    omit_values: bool
    reserve: bool
    reservation: bytes
    accepts_parts: bool
    accepts_pieces: bool
    snapshot: bytes
    ranges: _containers.RepeatedCompositeFieldContainer[KeyRange]
    excludes_writers: bool
    def __init__(self, keys: _Optional[_Iterable[bytes]] = ..., omit_values: _Optional[bool] = ..., reserve: _Optional[bool] = ..., reservation: _Optional[bytes] = ..., accepts_parts: _Optional[bool] = ..., accepts_pieces: _Optional[bool] = ..., snapshot: _Optional[bytes] = ..., ranges: _Optional[_Iterable[_Union[KeyRange, _Mapping]]] = ..., excludes_writers: _Optional[bool] = ...) -> None: ...

class ReadResponse(_message.Message):
    __slots__ = ("values", "reservation", "contended", "snapshot")
    VALUES_FIELD_NUMBER: _ClassVar[int]
    RESERVATION_FIELD_NUMBER: _ClassVar[int]
    CONTENDED_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    values: _containers.RepeatedCompositeFieldContainer[GetResponse]
    reservation: bytes
    contended: bool
    snapshot: bytes
    def __init__(self, values: _Optional[_Iterable[_Union[GetResponse, _Mapping]]] = ..., reservation: _Optional[bytes] = ..., contended: _Optional[bool] = ..., snapshot: _Optional[bytes] = ...) -> None: ...

class ReadEventsRequest(_message.Message):
    __slots__ = ("log", "after", "limit", "max_bytes")
    LOG_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    MAX_BYTES_FIELD_NUMBER: _ClassVar[int]
    log: bytes
    after: int
    limit: int
    max_bytes: int
    def __init__(self, log: _Optional[bytes] = ..., after: _Optional[int] = ..., limit: _Optional[int] = ..., max_bytes: _Optional[int] = ...) -> None: ...

class ReadEventsResponse(_message.Message):
    __slots__ = ("values", "first", "last")
    VALUES_FIELD_NUMBER: _ClassVar[int]
    FIRST_FIELD_NUMBER: _ClassVar[int]
    LAST_FIELD_NUMBER: _ClassVar[int]
    values: _containers.RepeatedScalarFieldContainer[bytes]
    first: int
    last: int
    def __init__(self, values: _Optional[_Iterable[bytes]] = ..., first: _Optional[int] = ..., last: _Optional[int] = ...) -> None: ...

class TrimEventsRequest(_message.Message):
    __slots__ = ("log", "through")
    LOG_FIELD_NUMBER: _ClassVar[int]
    THROUGH_FIELD_NUMBER: _ClassVar[int]
    FROM_FIELD_NUMBER: _ClassVar[int]
    log: bytes
    through: int
    def __init__(self, log: _Optional[bytes] = ..., through: _Optional[int] = ..., **kwargs) -> None: ...

class TrimEventsResponse(_message.Message):
    __slots__ = ("deleted", "next")
    DELETED_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    deleted: int
    next: int
    def __init__(self, deleted: _Optional[int] = ..., next: _Optional[int] = ...) -> None: ...

class CutRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class CutResponse(_message.Message):
    __slots__ = ("tokens", "states")
    class State(_message.Message):
        __slots__ = ("index", "stamp")
        INDEX_FIELD_NUMBER: _ClassVar[int]
        STAMP_FIELD_NUMBER: _ClassVar[int]
        index: int
        stamp: int
        def __init__(self, index: _Optional[int] = ..., stamp: _Optional[int] = ...) -> None: ...
    TOKENS_FIELD_NUMBER: _ClassVar[int]
    STATES_FIELD_NUMBER: _ClassVar[int]
    tokens: _containers.RepeatedScalarFieldContainer[bytes]
    states: _containers.RepeatedCompositeFieldContainer[CutResponse.State]
    def __init__(self, tokens: _Optional[_Iterable[bytes]] = ..., states: _Optional[_Iterable[_Union[CutResponse.State, _Mapping]]] = ...) -> None: ...

class SnapshotRequest(_message.Message):
    __slots__ = ("ranges", "release", "replicated", "renew")
    RANGES_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    REPLICATED_FIELD_NUMBER: _ClassVar[int]
    RENEW_FIELD_NUMBER: _ClassVar[int]
    ranges: _containers.RepeatedCompositeFieldContainer[KeyRange]
    release: bytes
    replicated: bool
    renew: bytes
    def __init__(self, ranges: _Optional[_Iterable[_Union[KeyRange, _Mapping]]] = ..., release: _Optional[bytes] = ..., replicated: _Optional[bool] = ..., renew: _Optional[bytes] = ...) -> None: ...

class SnapshotResponse(_message.Message):
    __slots__ = ("token",)
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    token: bytes
    def __init__(self, token: _Optional[bytes] = ...) -> None: ...

class ScanRequest(_message.Message):
    __slots__ = ("prefix", "start", "end", "after", "limit", "max_bytes", "want", "consistency", "partition", "reverse", "accepts_parts", "snapshot", "want_stamp", "atomic")
    class Want(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = ()
        WANT_UNSPECIFIED: _ClassVar[ScanRequest.Want]
        WANT_KEYS: _ClassVar[ScanRequest.Want]
        WANT_HEADS: _ClassVar[ScanRequest.Want]
        WANT_VALUES: _ClassVar[ScanRequest.Want]
        WANT_COUNT: _ClassVar[ScanRequest.Want]
    WANT_UNSPECIFIED: ScanRequest.Want
    WANT_KEYS: ScanRequest.Want
    WANT_HEADS: ScanRequest.Want
    WANT_VALUES: ScanRequest.Want
    WANT_COUNT: ScanRequest.Want
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    END_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    MAX_BYTES_FIELD_NUMBER: _ClassVar[int]
    WANT_FIELD_NUMBER: _ClassVar[int]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    REVERSE_FIELD_NUMBER: _ClassVar[int]
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    WANT_STAMP_FIELD_NUMBER: _ClassVar[int]
    ATOMIC_FIELD_NUMBER: _ClassVar[int]
    prefix: bytes
    start: bytes
    end: bytes
    after: bytes
    limit: int
    max_bytes: int
    want: ScanRequest.Want
    consistency: Consistency
    partition: int
    reverse: bool
    accepts_parts: bool
    snapshot: bytes
    want_stamp: bool
    atomic: bool
    def __init__(self, prefix: _Optional[bytes] = ..., start: _Optional[bytes] = ..., end: _Optional[bytes] = ..., after: _Optional[bytes] = ..., limit: _Optional[int] = ..., max_bytes: _Optional[int] = ..., want: _Optional[_Union[ScanRequest.Want, str]] = ..., consistency: _Optional[_Union[Consistency, str]] = ..., partition: _Optional[int] = ..., reverse: _Optional[bool] = ..., accepts_parts: _Optional[bool] = ..., snapshot: _Optional[bytes] = ..., want_stamp: _Optional[bool] = ..., atomic: _Optional[bool] = ...) -> None: ...

class ScanResponse(_message.Message):
    __slots__ = ("entries", "count", "next", "reverse", "stamp", "of_snapshot", "atomic")
    class Entry(_message.Message):
        __slots__ = ("key", "value", "version", "value_bytes", "expires_in_ms", "expires_at_ms", "value_hash", "has_parts")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        VERSION_FIELD_NUMBER: _ClassVar[int]
        VALUE_BYTES_FIELD_NUMBER: _ClassVar[int]
        EXPIRES_IN_MS_FIELD_NUMBER: _ClassVar[int]
        EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
        VALUE_HASH_FIELD_NUMBER: _ClassVar[int]
        HAS_PARTS_FIELD_NUMBER: _ClassVar[int]
        key: bytes
        value: bytes
        version: int
        value_bytes: int
        expires_in_ms: int
        expires_at_ms: int
        value_hash: int
        has_parts: bool
        def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., version: _Optional[int] = ..., value_bytes: _Optional[int] = ..., expires_in_ms: _Optional[int] = ..., expires_at_ms: _Optional[int] = ..., value_hash: _Optional[int] = ..., has_parts: _Optional[bool] = ...) -> None: ...
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    REVERSE_FIELD_NUMBER: _ClassVar[int]
    STAMP_FIELD_NUMBER: _ClassVar[int]
    OF_SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    ATOMIC_FIELD_NUMBER: _ClassVar[int]
    entries: _containers.RepeatedCompositeFieldContainer[ScanResponse.Entry]
    count: int
    next: bytes
    reverse: bool
    stamp: bytes
    of_snapshot: bool
    atomic: bool
    def __init__(self, entries: _Optional[_Iterable[_Union[ScanResponse.Entry, _Mapping]]] = ..., count: _Optional[int] = ..., next: _Optional[bytes] = ..., reverse: _Optional[bool] = ..., stamp: _Optional[bytes] = ..., of_snapshot: _Optional[bool] = ..., atomic: _Optional[bool] = ...) -> None: ...

class ReadPartitionRequest(_message.Message):
    __slots__ = ("partition", "prefix", "known", "after", "max_bytes", "cut", "accepts_parts")
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    KNOWN_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    MAX_BYTES_FIELD_NUMBER: _ClassVar[int]
    CUT_FIELD_NUMBER: _ClassVar[int]
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    partition: int
    prefix: bytes
    known: int
    after: bytes
    max_bytes: int
    cut: bytes
    accepts_parts: bool
    def __init__(self, partition: _Optional[int] = ..., prefix: _Optional[bytes] = ..., known: _Optional[int] = ..., after: _Optional[bytes] = ..., max_bytes: _Optional[int] = ..., cut: _Optional[bytes] = ..., accepts_parts: _Optional[bool] = ...) -> None: ...

class ReadPartitionResponse(_message.Message):
    __slots__ = ("entries", "index", "next", "has_transactions")
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    HAS_TRANSACTIONS_FIELD_NUMBER: _ClassVar[int]
    entries: _containers.RepeatedCompositeFieldContainer[ScanResponse.Entry]
    index: int
    next: bytes
    has_transactions: bool
    def __init__(self, entries: _Optional[_Iterable[_Union[ScanResponse.Entry, _Mapping]]] = ..., index: _Optional[int] = ..., next: _Optional[bytes] = ..., has_transactions: _Optional[bool] = ...) -> None: ...

class ReadPartsRequest(_message.Message):
    __slots__ = ("key", "since", "after", "max_bytes", "index", "cut")
    KEY_FIELD_NUMBER: _ClassVar[int]
    SINCE_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    MAX_BYTES_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    CUT_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    since: int
    after: bytes
    max_bytes: int
    index: int
    cut: bytes
    def __init__(self, key: _Optional[bytes] = ..., since: _Optional[int] = ..., after: _Optional[bytes] = ..., max_bytes: _Optional[int] = ..., index: _Optional[int] = ..., cut: _Optional[bytes] = ...) -> None: ...

class ReadPartsResponse(_message.Message):
    __slots__ = ("entry", "parts", "is_difference", "total_parts", "total_bytes", "next")
    ENTRY_FIELD_NUMBER: _ClassVar[int]
    PARTS_FIELD_NUMBER: _ClassVar[int]
    IS_DIFFERENCE_FIELD_NUMBER: _ClassVar[int]
    TOTAL_PARTS_FIELD_NUMBER: _ClassVar[int]
    TOTAL_BYTES_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    entry: ScanResponse.Entry
    parts: _containers.RepeatedCompositeFieldContainer[Part]
    is_difference: bool
    total_parts: int
    total_bytes: int
    next: bytes
    def __init__(self, entry: _Optional[_Union[ScanResponse.Entry, _Mapping]] = ..., parts: _Optional[_Iterable[_Union[Part, _Mapping]]] = ..., is_difference: _Optional[bool] = ..., total_parts: _Optional[int] = ..., total_bytes: _Optional[int] = ..., next: _Optional[bytes] = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ("prefix", "resume", "key", "omit_values", "progress_ms", "strict", "accepts_parts", "atomic", "interval_ms", "snapshot_for_parts", "with_events")
    class From(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = ()
        FROM_UNSPECIFIED: _ClassVar[WatchRequest.From]
        FROM_STATE: _ClassVar[WatchRequest.From]
        FROM_NOW: _ClassVar[WatchRequest.From]
    FROM_UNSPECIFIED: WatchRequest.From
    FROM_STATE: WatchRequest.From
    FROM_NOW: WatchRequest.From
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    FROM_FIELD_NUMBER: _ClassVar[int]
    RESUME_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    OMIT_VALUES_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_MS_FIELD_NUMBER: _ClassVar[int]
    STRICT_FIELD_NUMBER: _ClassVar[int]
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    ATOMIC_FIELD_NUMBER: _ClassVar[int]
    INTERVAL_MS_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_FOR_PARTS_FIELD_NUMBER: _ClassVar[int]
    WITH_EVENTS_FIELD_NUMBER: _ClassVar[int]
    prefix: bytes
    resume: bytes
    key: bytes
    omit_values: bool
    progress_ms: int
    strict: bool
    accepts_parts: bool
    atomic: bool
    interval_ms: int
    snapshot_for_parts: bool
    with_events: bool
    def __init__(self, prefix: _Optional[bytes] = ..., resume: _Optional[bytes] = ..., key: _Optional[bytes] = ..., omit_values: _Optional[bool] = ..., progress_ms: _Optional[int] = ..., strict: _Optional[bool] = ..., accepts_parts: _Optional[bool] = ..., atomic: _Optional[bool] = ..., interval_ms: _Optional[int] = ..., snapshot_for_parts: _Optional[bool] = ..., with_events: _Optional[bool] = ..., **kwargs) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ("events", "more", "resume", "caught_up", "as_of_ms", "cluster_id", "strict", "atomic", "times_ms", "snapshot")
    class Event(_message.Message):
        __slots__ = ("kind", "key", "value", "version", "expires_at_ms", "partition", "catching_up", "end", "has_parts", "renewal")
        class Kind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
            __slots__ = ()
            KIND_UNSPECIFIED: _ClassVar[WatchResponse.Event.Kind]
            KIND_PUT: _ClassVar[WatchResponse.Event.Kind]
            KIND_DELETED: _ClassVar[WatchResponse.Event.Kind]
            KIND_EXPIRED: _ClassVar[WatchResponse.Event.Kind]
            KIND_RESTART: _ClassVar[WatchResponse.Event.Kind]
        KIND_UNSPECIFIED: WatchResponse.Event.Kind
        KIND_PUT: WatchResponse.Event.Kind
        KIND_DELETED: WatchResponse.Event.Kind
        KIND_EXPIRED: WatchResponse.Event.Kind
        KIND_RESTART: WatchResponse.Event.Kind
        KIND_FIELD_NUMBER: _ClassVar[int]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        VERSION_FIELD_NUMBER: _ClassVar[int]
        EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
        PARTITION_FIELD_NUMBER: _ClassVar[int]
        CATCHING_UP_FIELD_NUMBER: _ClassVar[int]
        END_FIELD_NUMBER: _ClassVar[int]
        HAS_PARTS_FIELD_NUMBER: _ClassVar[int]
        RENEWAL_FIELD_NUMBER: _ClassVar[int]
        kind: WatchResponse.Event.Kind
        key: bytes
        value: bytes
        version: int
        expires_at_ms: int
        partition: int
        catching_up: bool
        end: bytes
        has_parts: bool
        renewal: bool
        def __init__(self, kind: _Optional[_Union[WatchResponse.Event.Kind, str]] = ..., key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., version: _Optional[int] = ..., expires_at_ms: _Optional[int] = ..., partition: _Optional[int] = ..., catching_up: _Optional[bool] = ..., end: _Optional[bytes] = ..., has_parts: _Optional[bool] = ..., renewal: _Optional[bool] = ...) -> None: ...
    class TimesMsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: int
        def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    RESUME_FIELD_NUMBER: _ClassVar[int]
    CAUGHT_UP_FIELD_NUMBER: _ClassVar[int]
    AS_OF_MS_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    STRICT_FIELD_NUMBER: _ClassVar[int]
    ATOMIC_FIELD_NUMBER: _ClassVar[int]
    TIMES_MS_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    events: _containers.RepeatedCompositeFieldContainer[WatchResponse.Event]
    more: bool
    resume: bytes
    caught_up: bool
    as_of_ms: int
    cluster_id: bytes
    strict: bool
    atomic: bool
    times_ms: _containers.ScalarMap[int, int]
    snapshot: bytes
    def __init__(self, events: _Optional[_Iterable[_Union[WatchResponse.Event, _Mapping]]] = ..., more: _Optional[bool] = ..., resume: _Optional[bytes] = ..., caught_up: _Optional[bool] = ..., as_of_ms: _Optional[int] = ..., cluster_id: _Optional[bytes] = ..., strict: _Optional[bool] = ..., atomic: _Optional[bool] = ..., times_ms: _Optional[_Mapping[int, int]] = ..., snapshot: _Optional[bytes] = ...) -> None: ...

class PipelineRequest(_message.Message):
    __slots__ = ("operations",)
    class Operation(_message.Message):
        __slots__ = ("tag", "timeout_ms", "get", "put", "delete", "increment", "batch", "write", "scan", "transact", "read", "read_events", "trim_events")
        TAG_FIELD_NUMBER: _ClassVar[int]
        TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
        GET_FIELD_NUMBER: _ClassVar[int]
        PUT_FIELD_NUMBER: _ClassVar[int]
        DELETE_FIELD_NUMBER: _ClassVar[int]
        INCREMENT_FIELD_NUMBER: _ClassVar[int]
        BATCH_FIELD_NUMBER: _ClassVar[int]
        WRITE_FIELD_NUMBER: _ClassVar[int]
        SCAN_FIELD_NUMBER: _ClassVar[int]
        TRANSACT_FIELD_NUMBER: _ClassVar[int]
        READ_FIELD_NUMBER: _ClassVar[int]
        READ_EVENTS_FIELD_NUMBER: _ClassVar[int]
        TRIM_EVENTS_FIELD_NUMBER: _ClassVar[int]
        tag: int
        timeout_ms: int
        get: GetRequest
        put: PutRequest
        delete: DeleteRequest
        increment: IncrementRequest
        batch: BatchRequest
        write: WriteRequest
        scan: ScanRequest
        transact: TransactRequest
        read: ReadRequest
        read_events: ReadEventsRequest
        trim_events: TrimEventsRequest
        def __init__(self, tag: _Optional[int] = ..., timeout_ms: _Optional[int] = ..., get: _Optional[_Union[GetRequest, _Mapping]] = ..., put: _Optional[_Union[PutRequest, _Mapping]] = ..., delete: _Optional[_Union[DeleteRequest, _Mapping]] = ..., increment: _Optional[_Union[IncrementRequest, _Mapping]] = ..., batch: _Optional[_Union[BatchRequest, _Mapping]] = ..., write: _Optional[_Union[WriteRequest, _Mapping]] = ..., scan: _Optional[_Union[ScanRequest, _Mapping]] = ..., transact: _Optional[_Union[TransactRequest, _Mapping]] = ..., read: _Optional[_Union[ReadRequest, _Mapping]] = ..., read_events: _Optional[_Union[ReadEventsRequest, _Mapping]] = ..., trim_events: _Optional[_Union[TrimEventsRequest, _Mapping]] = ...) -> None: ...
    OPERATIONS_FIELD_NUMBER: _ClassVar[int]
    operations: _containers.RepeatedCompositeFieldContainer[PipelineRequest.Operation]
    def __init__(self, operations: _Optional[_Iterable[_Union[PipelineRequest.Operation, _Mapping]]] = ...) -> None: ...

class PipelineResponse(_message.Message):
    __slots__ = ("answers",)
    class Answer(_message.Message):
        __slots__ = ("tag", "refusal", "get", "put", "delete", "increment", "batch", "write", "scan", "transact", "read", "read_events", "trim_events")
        TAG_FIELD_NUMBER: _ClassVar[int]
        REFUSAL_FIELD_NUMBER: _ClassVar[int]
        GET_FIELD_NUMBER: _ClassVar[int]
        PUT_FIELD_NUMBER: _ClassVar[int]
        DELETE_FIELD_NUMBER: _ClassVar[int]
        INCREMENT_FIELD_NUMBER: _ClassVar[int]
        BATCH_FIELD_NUMBER: _ClassVar[int]
        WRITE_FIELD_NUMBER: _ClassVar[int]
        SCAN_FIELD_NUMBER: _ClassVar[int]
        TRANSACT_FIELD_NUMBER: _ClassVar[int]
        READ_FIELD_NUMBER: _ClassVar[int]
        READ_EVENTS_FIELD_NUMBER: _ClassVar[int]
        TRIM_EVENTS_FIELD_NUMBER: _ClassVar[int]
        tag: int
        refusal: _status_pb2.Status
        get: GetResponse
        put: PutResponse
        delete: DeleteResponse
        increment: IncrementResponse
        batch: BatchResponse
        write: WriteResponse
        scan: ScanResponse
        transact: TransactResponse
        read: ReadResponse
        read_events: ReadEventsResponse
        trim_events: TrimEventsResponse
        def __init__(self, tag: _Optional[int] = ..., refusal: _Optional[_Union[_status_pb2.Status, _Mapping]] = ..., get: _Optional[_Union[GetResponse, _Mapping]] = ..., put: _Optional[_Union[PutResponse, _Mapping]] = ..., delete: _Optional[_Union[DeleteResponse, _Mapping]] = ..., increment: _Optional[_Union[IncrementResponse, _Mapping]] = ..., batch: _Optional[_Union[BatchResponse, _Mapping]] = ..., write: _Optional[_Union[WriteResponse, _Mapping]] = ..., scan: _Optional[_Union[ScanResponse, _Mapping]] = ..., transact: _Optional[_Union[TransactResponse, _Mapping]] = ..., read: _Optional[_Union[ReadResponse, _Mapping]] = ..., read_events: _Optional[_Union[ReadEventsResponse, _Mapping]] = ..., trim_events: _Optional[_Union[TrimEventsResponse, _Mapping]] = ...) -> None: ...
    ANSWERS_FIELD_NUMBER: _ClassVar[int]
    answers: _containers.RepeatedCompositeFieldContainer[PipelineResponse.Answer]
    def __init__(self, answers: _Optional[_Iterable[_Union[PipelineResponse.Answer, _Mapping]]] = ...) -> None: ...
