from google.rpc import status_pb2 as _status_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

CONSISTENCY_LINEARIZABLE: Consistency
CONSISTENCY_STALE: Consistency
CONSISTENCY_UNSPECIFIED: Consistency
DESCRIPTOR: _descriptor.FileDescriptor

class BatchItem(_message.Message):
    __slots__ = ["delete", "if_version", "key", "put", "range", "write"]
    class Delete(_message.Message):
        __slots__ = []
        def __init__(self) -> None: ...
    class Put(_message.Message):
        __slots__ = ["value"]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        value: bytes
        def __init__(self, value: _Optional[bytes] = ...) -> None: ...
    DELETE_FIELD_NUMBER: _ClassVar[int]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    PUT_FIELD_NUMBER: _ClassVar[int]
    RANGE_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    delete: BatchItem.Delete
    if_version: int
    key: bytes
    put: BatchItem.Put
    range: RangeCheck
    write: KeyWrite
    def __init__(self, key: _Optional[bytes] = ..., put: _Optional[_Union[BatchItem.Put, _Mapping]] = ..., delete: _Optional[_Union[BatchItem.Delete, _Mapping]] = ..., write: _Optional[_Union[KeyWrite, _Mapping]] = ..., range: _Optional[_Union[RangeCheck, _Mapping]] = ..., if_version: _Optional[int] = ...) -> None: ...

class BatchRequest(_message.Message):
    __slots__ = ["items", "request_id"]
    ITEMS_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    items: _containers.RepeatedCompositeFieldContainer[BatchItem]
    request_id: RequestId
    def __init__(self, items: _Optional[_Iterable[_Union[BatchItem, _Mapping]]] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class BatchResponse(_message.Message):
    __slots__ = ["actual_version", "failed_key", "served", "version", "written"]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    FAILED_KEY_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    actual_version: int
    failed_key: bytes
    served: Served
    version: int
    written: bool
    def __init__(self, version: _Optional[int] = ..., written: bool = ..., actual_version: _Optional[int] = ..., failed_key: _Optional[bytes] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class CutRequest(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class CutResponse(_message.Message):
    __slots__ = ["states", "tokens"]
    class State(_message.Message):
        __slots__ = ["index", "stamp"]
        INDEX_FIELD_NUMBER: _ClassVar[int]
        STAMP_FIELD_NUMBER: _ClassVar[int]
        index: int
        stamp: int
        def __init__(self, index: _Optional[int] = ..., stamp: _Optional[int] = ...) -> None: ...
    STATES_FIELD_NUMBER: _ClassVar[int]
    TOKENS_FIELD_NUMBER: _ClassVar[int]
    states: _containers.RepeatedCompositeFieldContainer[CutResponse.State]
    tokens: _containers.RepeatedScalarFieldContainer[bytes]
    def __init__(self, tokens: _Optional[_Iterable[bytes]] = ..., states: _Optional[_Iterable[_Union[CutResponse.State, _Mapping]]] = ...) -> None: ...

class DeleteRequest(_message.Message):
    __slots__ = ["if_version", "key", "request_id"]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    if_version: int
    key: bytes
    request_id: RequestId
    def __init__(self, key: _Optional[bytes] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ..., if_version: _Optional[int] = ...) -> None: ...

class DeleteResponse(_message.Message):
    __slots__ = ["actual_version", "found", "served", "version", "written"]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    actual_version: int
    found: bool
    served: Served
    version: int
    written: bool
    def __init__(self, found: bool = ..., version: _Optional[int] = ..., written: bool = ..., actual_version: _Optional[int] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class GetRequest(_message.Message):
    __slots__ = ["accepts_parts", "consistency", "key", "omit_value"]
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    OMIT_VALUE_FIELD_NUMBER: _ClassVar[int]
    accepts_parts: bool
    consistency: Consistency
    key: bytes
    omit_value: bool
    def __init__(self, key: _Optional[bytes] = ..., omit_value: bool = ..., consistency: _Optional[_Union[Consistency, str]] = ..., accepts_parts: bool = ...) -> None: ...

class GetResponse(_message.Message):
    __slots__ = ["expires_at_ms", "expires_in_ms", "found", "has_parts", "served", "staleness_ms", "value", "version"]
    EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_IN_MS_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    HAS_PARTS_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    STALENESS_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    expires_at_ms: int
    expires_in_ms: int
    found: bool
    has_parts: bool
    served: Served
    staleness_ms: int
    value: bytes
    version: int
    def __init__(self, found: bool = ..., value: _Optional[bytes] = ..., version: _Optional[int] = ..., staleness_ms: _Optional[int] = ..., expires_in_ms: _Optional[int] = ..., expires_at_ms: _Optional[int] = ..., has_parts: bool = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class IncrementRequest(_message.Message):
    __slots__ = ["by", "key", "request_id"]
    BY_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    by: int
    key: bytes
    request_id: RequestId
    def __init__(self, key: _Optional[bytes] = ..., by: _Optional[int] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class IncrementResponse(_message.Message):
    __slots__ = ["served", "value", "version"]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    served: Served
    value: int
    version: int
    def __init__(self, value: _Optional[int] = ..., version: _Optional[int] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class KeyRange(_message.Message):
    __slots__ = ["end", "prefix", "start"]
    END_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    end: bytes
    prefix: bytes
    start: bytes
    def __init__(self, prefix: _Optional[bytes] = ..., start: _Optional[bytes] = ..., end: _Optional[bytes] = ...) -> None: ...

class KeyWrite(_message.Message):
    __slots__ = ["check", "delete", "draft", "edit", "expires_at_ms", "if_exists", "if_value", "if_version", "increment", "keep_ttl", "put", "touch", "ttl_if_new_ms", "ttl_ms"]
    class Check(_message.Message):
        __slots__ = []
        def __init__(self) -> None: ...
    class Delete(_message.Message):
        __slots__ = []
        def __init__(self) -> None: ...
    class Draft(_message.Message):
        __slots__ = ["id", "parts"]
        ID_FIELD_NUMBER: _ClassVar[int]
        PARTS_FIELD_NUMBER: _ClassVar[int]
        id: int
        parts: _containers.RepeatedCompositeFieldContainer[Part]
        def __init__(self, id: _Optional[int] = ..., parts: _Optional[_Iterable[_Union[Part, _Mapping]]] = ...) -> None: ...
    class Edit(_message.Message):
        __slots__ = ["draft", "keep_parts", "parts", "value"]
        DRAFT_FIELD_NUMBER: _ClassVar[int]
        KEEP_PARTS_FIELD_NUMBER: _ClassVar[int]
        PARTS_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        draft: int
        keep_parts: bool
        parts: _containers.RepeatedCompositeFieldContainer[Part]
        value: bytes
        def __init__(self, value: _Optional[bytes] = ..., parts: _Optional[_Iterable[_Union[Part, _Mapping]]] = ..., keep_parts: bool = ..., draft: _Optional[int] = ...) -> None: ...
    class Increment(_message.Message):
        __slots__ = ["by"]
        BY_FIELD_NUMBER: _ClassVar[int]
        by: int
        def __init__(self, by: _Optional[int] = ...) -> None: ...
    class Put(_message.Message):
        __slots__ = ["value"]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        value: bytes
        def __init__(self, value: _Optional[bytes] = ...) -> None: ...
    class Touch(_message.Message):
        __slots__ = ["if_end"]
        class IfEnd(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
            __slots__ = []
        IF_END_AFTER: KeyWrite.Touch.IfEnd
        IF_END_BEFORE: KeyWrite.Touch.IfEnd
        IF_END_FIELD_NUMBER: _ClassVar[int]
        IF_END_NONE: KeyWrite.Touch.IfEnd
        IF_END_SET: KeyWrite.Touch.IfEnd
        IF_END_UNSPECIFIED: KeyWrite.Touch.IfEnd
        if_end: KeyWrite.Touch.IfEnd
        def __init__(self, if_end: _Optional[_Union[KeyWrite.Touch.IfEnd, str]] = ...) -> None: ...
    CHECK_FIELD_NUMBER: _ClassVar[int]
    DELETE_FIELD_NUMBER: _ClassVar[int]
    DRAFT_FIELD_NUMBER: _ClassVar[int]
    EDIT_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
    IF_EXISTS_FIELD_NUMBER: _ClassVar[int]
    IF_VALUE_FIELD_NUMBER: _ClassVar[int]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    INCREMENT_FIELD_NUMBER: _ClassVar[int]
    KEEP_TTL_FIELD_NUMBER: _ClassVar[int]
    PUT_FIELD_NUMBER: _ClassVar[int]
    TOUCH_FIELD_NUMBER: _ClassVar[int]
    TTL_IF_NEW_MS_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    check: KeyWrite.Check
    delete: KeyWrite.Delete
    draft: KeyWrite.Draft
    edit: KeyWrite.Edit
    expires_at_ms: int
    if_exists: bool
    if_value: bytes
    if_version: int
    increment: KeyWrite.Increment
    keep_ttl: bool
    put: KeyWrite.Put
    touch: KeyWrite.Touch
    ttl_if_new_ms: int
    ttl_ms: int
    def __init__(self, put: _Optional[_Union[KeyWrite.Put, _Mapping]] = ..., delete: _Optional[_Union[KeyWrite.Delete, _Mapping]] = ..., increment: _Optional[_Union[KeyWrite.Increment, _Mapping]] = ..., touch: _Optional[_Union[KeyWrite.Touch, _Mapping]] = ..., check: _Optional[_Union[KeyWrite.Check, _Mapping]] = ..., edit: _Optional[_Union[KeyWrite.Edit, _Mapping]] = ..., draft: _Optional[_Union[KeyWrite.Draft, _Mapping]] = ..., if_version: _Optional[int] = ..., if_value: _Optional[bytes] = ..., if_exists: bool = ..., ttl_ms: _Optional[int] = ..., expires_at_ms: _Optional[int] = ..., keep_ttl: bool = ..., ttl_if_new_ms: _Optional[int] = ...) -> None: ...

class Part(_message.Message):
    __slots__ = ["number", "value"]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    number: int
    value: bytes
    def __init__(self, number: _Optional[int] = ..., value: _Optional[bytes] = ...) -> None: ...

class PipelineRequest(_message.Message):
    __slots__ = ["operations"]
    class Operation(_message.Message):
        __slots__ = ["batch", "delete", "get", "increment", "put", "read", "scan", "tag", "timeout_ms", "transact", "write"]
        BATCH_FIELD_NUMBER: _ClassVar[int]
        DELETE_FIELD_NUMBER: _ClassVar[int]
        GET_FIELD_NUMBER: _ClassVar[int]
        INCREMENT_FIELD_NUMBER: _ClassVar[int]
        PUT_FIELD_NUMBER: _ClassVar[int]
        READ_FIELD_NUMBER: _ClassVar[int]
        SCAN_FIELD_NUMBER: _ClassVar[int]
        TAG_FIELD_NUMBER: _ClassVar[int]
        TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
        TRANSACT_FIELD_NUMBER: _ClassVar[int]
        WRITE_FIELD_NUMBER: _ClassVar[int]
        batch: BatchRequest
        delete: DeleteRequest
        get: GetRequest
        increment: IncrementRequest
        put: PutRequest
        read: ReadRequest
        scan: ScanRequest
        tag: int
        timeout_ms: int
        transact: TransactRequest
        write: WriteRequest
        def __init__(self, tag: _Optional[int] = ..., timeout_ms: _Optional[int] = ..., get: _Optional[_Union[GetRequest, _Mapping]] = ..., put: _Optional[_Union[PutRequest, _Mapping]] = ..., delete: _Optional[_Union[DeleteRequest, _Mapping]] = ..., increment: _Optional[_Union[IncrementRequest, _Mapping]] = ..., batch: _Optional[_Union[BatchRequest, _Mapping]] = ..., write: _Optional[_Union[WriteRequest, _Mapping]] = ..., scan: _Optional[_Union[ScanRequest, _Mapping]] = ..., transact: _Optional[_Union[TransactRequest, _Mapping]] = ..., read: _Optional[_Union[ReadRequest, _Mapping]] = ...) -> None: ...
    OPERATIONS_FIELD_NUMBER: _ClassVar[int]
    operations: _containers.RepeatedCompositeFieldContainer[PipelineRequest.Operation]
    def __init__(self, operations: _Optional[_Iterable[_Union[PipelineRequest.Operation, _Mapping]]] = ...) -> None: ...

class PipelineResponse(_message.Message):
    __slots__ = ["answers"]
    class Answer(_message.Message):
        __slots__ = ["batch", "delete", "get", "increment", "put", "read", "refusal", "scan", "tag", "transact", "write"]
        BATCH_FIELD_NUMBER: _ClassVar[int]
        DELETE_FIELD_NUMBER: _ClassVar[int]
        GET_FIELD_NUMBER: _ClassVar[int]
        INCREMENT_FIELD_NUMBER: _ClassVar[int]
        PUT_FIELD_NUMBER: _ClassVar[int]
        READ_FIELD_NUMBER: _ClassVar[int]
        REFUSAL_FIELD_NUMBER: _ClassVar[int]
        SCAN_FIELD_NUMBER: _ClassVar[int]
        TAG_FIELD_NUMBER: _ClassVar[int]
        TRANSACT_FIELD_NUMBER: _ClassVar[int]
        WRITE_FIELD_NUMBER: _ClassVar[int]
        batch: BatchResponse
        delete: DeleteResponse
        get: GetResponse
        increment: IncrementResponse
        put: PutResponse
        read: ReadResponse
        refusal: _status_pb2.Status
        scan: ScanResponse
        tag: int
        transact: TransactResponse
        write: WriteResponse
        def __init__(self, tag: _Optional[int] = ..., refusal: _Optional[_Union[_status_pb2.Status, _Mapping]] = ..., get: _Optional[_Union[GetResponse, _Mapping]] = ..., put: _Optional[_Union[PutResponse, _Mapping]] = ..., delete: _Optional[_Union[DeleteResponse, _Mapping]] = ..., increment: _Optional[_Union[IncrementResponse, _Mapping]] = ..., batch: _Optional[_Union[BatchResponse, _Mapping]] = ..., write: _Optional[_Union[WriteResponse, _Mapping]] = ..., scan: _Optional[_Union[ScanResponse, _Mapping]] = ..., transact: _Optional[_Union[TransactResponse, _Mapping]] = ..., read: _Optional[_Union[ReadResponse, _Mapping]] = ...) -> None: ...
    ANSWERS_FIELD_NUMBER: _ClassVar[int]
    answers: _containers.RepeatedCompositeFieldContainer[PipelineResponse.Answer]
    def __init__(self, answers: _Optional[_Iterable[_Union[PipelineResponse.Answer, _Mapping]]] = ...) -> None: ...

class PutRequest(_message.Message):
    __slots__ = ["if_version", "key", "request_id", "value"]
    IF_VERSION_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    if_version: int
    key: bytes
    request_id: RequestId
    value: bytes
    def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ..., if_version: _Optional[int] = ...) -> None: ...

class PutResponse(_message.Message):
    __slots__ = ["actual_version", "served", "version", "written"]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    actual_version: int
    served: Served
    version: int
    written: bool
    def __init__(self, version: _Optional[int] = ..., written: bool = ..., actual_version: _Optional[int] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class RangeCheck(_message.Message):
    __slots__ = ["empty", "unchanged"]
    EMPTY_FIELD_NUMBER: _ClassVar[int]
    UNCHANGED_FIELD_NUMBER: _ClassVar[int]
    empty: KeyRange
    unchanged: bytes
    def __init__(self, unchanged: _Optional[bytes] = ..., empty: _Optional[_Union[KeyRange, _Mapping]] = ...) -> None: ...

class ReadPartitionRequest(_message.Message):
    __slots__ = ["accepts_parts", "after", "cut", "known", "max_bytes", "partition", "prefix"]
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    CUT_FIELD_NUMBER: _ClassVar[int]
    KNOWN_FIELD_NUMBER: _ClassVar[int]
    MAX_BYTES_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    accepts_parts: bool
    after: bytes
    cut: bytes
    known: int
    max_bytes: int
    partition: int
    prefix: bytes
    def __init__(self, partition: _Optional[int] = ..., prefix: _Optional[bytes] = ..., known: _Optional[int] = ..., after: _Optional[bytes] = ..., max_bytes: _Optional[int] = ..., cut: _Optional[bytes] = ..., accepts_parts: bool = ...) -> None: ...

class ReadPartitionResponse(_message.Message):
    __slots__ = ["entries", "has_transactions", "index", "next"]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    HAS_TRANSACTIONS_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    entries: _containers.RepeatedCompositeFieldContainer[ScanResponse.Entry]
    has_transactions: bool
    index: int
    next: bytes
    def __init__(self, entries: _Optional[_Iterable[_Union[ScanResponse.Entry, _Mapping]]] = ..., index: _Optional[int] = ..., next: _Optional[bytes] = ..., has_transactions: bool = ...) -> None: ...

class ReadPartsRequest(_message.Message):
    __slots__ = ["after", "cut", "index", "key", "max_bytes", "since"]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    CUT_FIELD_NUMBER: _ClassVar[int]
    INDEX_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    MAX_BYTES_FIELD_NUMBER: _ClassVar[int]
    SINCE_FIELD_NUMBER: _ClassVar[int]
    after: bytes
    cut: bytes
    index: int
    key: bytes
    max_bytes: int
    since: int
    def __init__(self, key: _Optional[bytes] = ..., since: _Optional[int] = ..., after: _Optional[bytes] = ..., max_bytes: _Optional[int] = ..., index: _Optional[int] = ..., cut: _Optional[bytes] = ...) -> None: ...

class ReadPartsResponse(_message.Message):
    __slots__ = ["entry", "is_difference", "next", "parts", "total_bytes", "total_parts"]
    ENTRY_FIELD_NUMBER: _ClassVar[int]
    IS_DIFFERENCE_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    PARTS_FIELD_NUMBER: _ClassVar[int]
    TOTAL_BYTES_FIELD_NUMBER: _ClassVar[int]
    TOTAL_PARTS_FIELD_NUMBER: _ClassVar[int]
    entry: ScanResponse.Entry
    is_difference: bool
    next: bytes
    parts: _containers.RepeatedCompositeFieldContainer[Part]
    total_bytes: int
    total_parts: int
    def __init__(self, entry: _Optional[_Union[ScanResponse.Entry, _Mapping]] = ..., parts: _Optional[_Iterable[_Union[Part, _Mapping]]] = ..., is_difference: bool = ..., total_parts: _Optional[int] = ..., total_bytes: _Optional[int] = ..., next: _Optional[bytes] = ...) -> None: ...

class ReadRequest(_message.Message):
    __slots__ = ["accepts_parts", "accepts_pieces", "keys", "omit_values", "reservation", "reserve", "snapshot"]
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    ACCEPTS_PIECES_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    OMIT_VALUES_FIELD_NUMBER: _ClassVar[int]
    RESERVATION_FIELD_NUMBER: _ClassVar[int]
    RESERVE_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    accepts_parts: bool
    accepts_pieces: bool
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    omit_values: bool
    reservation: bytes
    reserve: bool
    snapshot: bytes
    def __init__(self, keys: _Optional[_Iterable[bytes]] = ..., omit_values: bool = ..., reserve: bool = ..., reservation: _Optional[bytes] = ..., accepts_parts: bool = ..., accepts_pieces: bool = ..., snapshot: _Optional[bytes] = ...) -> None: ...

class ReadResponse(_message.Message):
    __slots__ = ["contended", "reservation", "snapshot", "values"]
    CONTENDED_FIELD_NUMBER: _ClassVar[int]
    RESERVATION_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    contended: bool
    reservation: bytes
    snapshot: bytes
    values: _containers.RepeatedCompositeFieldContainer[GetResponse]
    def __init__(self, values: _Optional[_Iterable[_Union[GetResponse, _Mapping]]] = ..., reservation: _Optional[bytes] = ..., contended: bool = ..., snapshot: _Optional[bytes] = ...) -> None: ...

class RequestId(_message.Message):
    __slots__ = ["base", "client", "done_below", "sequence"]
    BASE_FIELD_NUMBER: _ClassVar[int]
    CLIENT_FIELD_NUMBER: _ClassVar[int]
    DONE_BELOW_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    base: int
    client: int
    done_below: int
    sequence: int
    def __init__(self, client: _Optional[int] = ..., sequence: _Optional[int] = ..., done_below: _Optional[int] = ..., base: _Optional[int] = ...) -> None: ...

class ScanRequest(_message.Message):
    __slots__ = ["accepts_parts", "after", "atomic", "consistency", "end", "limit", "max_bytes", "partition", "prefix", "reverse", "snapshot", "start", "want", "want_stamp"]
    class Want(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = []
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    ATOMIC_FIELD_NUMBER: _ClassVar[int]
    CONSISTENCY_FIELD_NUMBER: _ClassVar[int]
    END_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    MAX_BYTES_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    REVERSE_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    WANT_COUNT: ScanRequest.Want
    WANT_FIELD_NUMBER: _ClassVar[int]
    WANT_HEADS: ScanRequest.Want
    WANT_KEYS: ScanRequest.Want
    WANT_STAMP_FIELD_NUMBER: _ClassVar[int]
    WANT_UNSPECIFIED: ScanRequest.Want
    WANT_VALUES: ScanRequest.Want
    accepts_parts: bool
    after: bytes
    atomic: bool
    consistency: Consistency
    end: bytes
    limit: int
    max_bytes: int
    partition: int
    prefix: bytes
    reverse: bool
    snapshot: bytes
    start: bytes
    want: ScanRequest.Want
    want_stamp: bool
    def __init__(self, prefix: _Optional[bytes] = ..., start: _Optional[bytes] = ..., end: _Optional[bytes] = ..., after: _Optional[bytes] = ..., limit: _Optional[int] = ..., max_bytes: _Optional[int] = ..., want: _Optional[_Union[ScanRequest.Want, str]] = ..., consistency: _Optional[_Union[Consistency, str]] = ..., partition: _Optional[int] = ..., reverse: bool = ..., accepts_parts: bool = ..., snapshot: _Optional[bytes] = ..., want_stamp: bool = ..., atomic: bool = ...) -> None: ...

class ScanResponse(_message.Message):
    __slots__ = ["atomic", "count", "entries", "next", "of_snapshot", "reverse", "stamp"]
    class Entry(_message.Message):
        __slots__ = ["expires_at_ms", "expires_in_ms", "has_parts", "key", "value", "value_bytes", "value_hash", "version"]
        EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
        EXPIRES_IN_MS_FIELD_NUMBER: _ClassVar[int]
        HAS_PARTS_FIELD_NUMBER: _ClassVar[int]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_BYTES_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        VALUE_HASH_FIELD_NUMBER: _ClassVar[int]
        VERSION_FIELD_NUMBER: _ClassVar[int]
        expires_at_ms: int
        expires_in_ms: int
        has_parts: bool
        key: bytes
        value: bytes
        value_bytes: int
        value_hash: int
        version: int
        def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., version: _Optional[int] = ..., value_bytes: _Optional[int] = ..., expires_in_ms: _Optional[int] = ..., expires_at_ms: _Optional[int] = ..., value_hash: _Optional[int] = ..., has_parts: bool = ...) -> None: ...
    ATOMIC_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    OF_SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    REVERSE_FIELD_NUMBER: _ClassVar[int]
    STAMP_FIELD_NUMBER: _ClassVar[int]
    atomic: bool
    count: int
    entries: _containers.RepeatedCompositeFieldContainer[ScanResponse.Entry]
    next: bytes
    of_snapshot: bool
    reverse: bool
    stamp: bytes
    def __init__(self, entries: _Optional[_Iterable[_Union[ScanResponse.Entry, _Mapping]]] = ..., count: _Optional[int] = ..., next: _Optional[bytes] = ..., reverse: bool = ..., stamp: _Optional[bytes] = ..., of_snapshot: bool = ..., atomic: bool = ...) -> None: ...

class Served(_message.Message):
    __slots__ = ["hops", "owner", "partition"]
    HOPS_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    hops: int
    owner: str
    partition: int
    def __init__(self, partition: _Optional[int] = ..., owner: _Optional[str] = ..., hops: _Optional[int] = ...) -> None: ...

class SnapshotRequest(_message.Message):
    __slots__ = ["ranges", "release", "renew", "replicated"]
    RANGES_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    RENEW_FIELD_NUMBER: _ClassVar[int]
    REPLICATED_FIELD_NUMBER: _ClassVar[int]
    ranges: _containers.RepeatedCompositeFieldContainer[KeyRange]
    release: bytes
    renew: bytes
    replicated: bool
    def __init__(self, ranges: _Optional[_Iterable[_Union[KeyRange, _Mapping]]] = ..., release: _Optional[bytes] = ..., replicated: bool = ..., renew: _Optional[bytes] = ...) -> None: ...

class SnapshotResponse(_message.Message):
    __slots__ = ["token"]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    token: bytes
    def __init__(self, token: _Optional[bytes] = ...) -> None: ...

class TransactRequest(_message.Message):
    __slots__ = ["items", "request_id", "reservation"]
    ITEMS_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    RESERVATION_FIELD_NUMBER: _ClassVar[int]
    items: _containers.RepeatedCompositeFieldContainer[BatchItem]
    request_id: RequestId
    reservation: bytes
    def __init__(self, items: _Optional[_Iterable[_Union[BatchItem, _Mapping]]] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ..., reservation: _Optional[bytes] = ...) -> None: ...

class TransactResponse(_message.Message):
    __slots__ = ["actual_version", "failed_key", "range_failed", "served", "written"]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    FAILED_KEY_FIELD_NUMBER: _ClassVar[int]
    RANGE_FAILED_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    actual_version: int
    failed_key: bytes
    range_failed: bool
    served: Served
    written: bool
    def __init__(self, written: bool = ..., actual_version: _Optional[int] = ..., failed_key: _Optional[bytes] = ..., range_failed: bool = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ["accepts_parts", "atomic", "key", "omit_values", "prefix", "progress_ms", "resume", "strict"]
    class From(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = []
    ACCEPTS_PARTS_FIELD_NUMBER: _ClassVar[int]
    ATOMIC_FIELD_NUMBER: _ClassVar[int]
    FROM_FIELD_NUMBER: _ClassVar[int]
    FROM_NOW: WatchRequest.From
    FROM_STATE: WatchRequest.From
    FROM_UNSPECIFIED: WatchRequest.From
    KEY_FIELD_NUMBER: _ClassVar[int]
    OMIT_VALUES_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_MS_FIELD_NUMBER: _ClassVar[int]
    RESUME_FIELD_NUMBER: _ClassVar[int]
    STRICT_FIELD_NUMBER: _ClassVar[int]
    accepts_parts: bool
    atomic: bool
    key: bytes
    omit_values: bool
    prefix: bytes
    progress_ms: int
    resume: bytes
    strict: bool
    def __init__(self, prefix: _Optional[bytes] = ..., resume: _Optional[bytes] = ..., key: _Optional[bytes] = ..., omit_values: bool = ..., progress_ms: _Optional[int] = ..., strict: bool = ..., accepts_parts: bool = ..., atomic: bool = ..., **kwargs) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ["as_of_ms", "atomic", "caught_up", "cluster_id", "events", "more", "resume", "strict", "times_ms"]
    class Event(_message.Message):
        __slots__ = ["catching_up", "end", "expires_at_ms", "has_parts", "key", "kind", "partition", "renewal", "value", "version"]
        class Kind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
            __slots__ = []
        CATCHING_UP_FIELD_NUMBER: _ClassVar[int]
        END_FIELD_NUMBER: _ClassVar[int]
        EXPIRES_AT_MS_FIELD_NUMBER: _ClassVar[int]
        HAS_PARTS_FIELD_NUMBER: _ClassVar[int]
        KEY_FIELD_NUMBER: _ClassVar[int]
        KIND_DELETED: WatchResponse.Event.Kind
        KIND_EXPIRED: WatchResponse.Event.Kind
        KIND_FIELD_NUMBER: _ClassVar[int]
        KIND_PUT: WatchResponse.Event.Kind
        KIND_RESTART: WatchResponse.Event.Kind
        KIND_UNSPECIFIED: WatchResponse.Event.Kind
        PARTITION_FIELD_NUMBER: _ClassVar[int]
        RENEWAL_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        VERSION_FIELD_NUMBER: _ClassVar[int]
        catching_up: bool
        end: bytes
        expires_at_ms: int
        has_parts: bool
        key: bytes
        kind: WatchResponse.Event.Kind
        partition: int
        renewal: bool
        value: bytes
        version: int
        def __init__(self, kind: _Optional[_Union[WatchResponse.Event.Kind, str]] = ..., key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., version: _Optional[int] = ..., expires_at_ms: _Optional[int] = ..., partition: _Optional[int] = ..., catching_up: bool = ..., end: _Optional[bytes] = ..., has_parts: bool = ..., renewal: bool = ...) -> None: ...
    class TimesMsEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: int
        def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
    AS_OF_MS_FIELD_NUMBER: _ClassVar[int]
    ATOMIC_FIELD_NUMBER: _ClassVar[int]
    CAUGHT_UP_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    RESUME_FIELD_NUMBER: _ClassVar[int]
    STRICT_FIELD_NUMBER: _ClassVar[int]
    TIMES_MS_FIELD_NUMBER: _ClassVar[int]
    as_of_ms: int
    atomic: bool
    caught_up: bool
    cluster_id: bytes
    events: _containers.RepeatedCompositeFieldContainer[WatchResponse.Event]
    more: bool
    resume: bytes
    strict: bool
    times_ms: _containers.ScalarMap[int, int]
    def __init__(self, events: _Optional[_Iterable[_Union[WatchResponse.Event, _Mapping]]] = ..., more: bool = ..., resume: _Optional[bytes] = ..., caught_up: bool = ..., as_of_ms: _Optional[int] = ..., cluster_id: _Optional[bytes] = ..., strict: bool = ..., atomic: bool = ..., times_ms: _Optional[_Mapping[int, int]] = ...) -> None: ...

class WriteRequest(_message.Message):
    __slots__ = ["key", "request_id", "write"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    request_id: RequestId
    write: KeyWrite
    def __init__(self, key: _Optional[bytes] = ..., write: _Optional[_Union[KeyWrite, _Mapping]] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class WriteResponse(_message.Message):
    __slots__ = ["actual_version", "served", "sum", "version", "written"]
    ACTUAL_VERSION_FIELD_NUMBER: _ClassVar[int]
    SERVED_FIELD_NUMBER: _ClassVar[int]
    SUM_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    WRITTEN_FIELD_NUMBER: _ClassVar[int]
    actual_version: int
    served: Served
    sum: int
    version: int
    written: bool
    def __init__(self, version: _Optional[int] = ..., written: bool = ..., actual_version: _Optional[int] = ..., sum: _Optional[int] = ..., served: _Optional[_Union[Served, _Mapping]] = ...) -> None: ...

class Consistency(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
