from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class NodeState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    NODE_STATE_UNSPECIFIED: _ClassVar[NodeState]
    NODE_STATE_UP: _ClassVar[NodeState]
    NODE_STATE_SUSPECT: _ClassVar[NodeState]
    NODE_STATE_DOWN: _ClassVar[NodeState]
    NODE_STATE_JOINING: _ClassVar[NodeState]
    NODE_STATE_DRAINING: _ClassVar[NodeState]
NODE_STATE_UNSPECIFIED: NodeState
NODE_STATE_UP: NodeState
NODE_STATE_SUSPECT: NodeState
NODE_STATE_DOWN: NodeState
NODE_STATE_JOINING: NodeState
NODE_STATE_DRAINING: NodeState

class PingRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class PingResponse(_message.Message):
    __slots__ = ("cluster", "node", "cluster_id", "node_uuid", "version", "feature_level", "base")
    CLUSTER_FIELD_NUMBER: _ClassVar[int]
    NODE_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    NODE_UUID_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    FEATURE_LEVEL_FIELD_NUMBER: _ClassVar[int]
    BASE_FIELD_NUMBER: _ClassVar[int]
    cluster: str
    node: str
    cluster_id: bytes
    node_uuid: bytes
    version: str
    feature_level: int
    base: int
    def __init__(self, cluster: _Optional[str] = ..., node: _Optional[str] = ..., cluster_id: _Optional[bytes] = ..., node_uuid: _Optional[bytes] = ..., version: _Optional[str] = ..., feature_level: _Optional[int] = ..., base: _Optional[int] = ...) -> None: ...

class GetStatusRequest(_message.Message):
    __slots__ = ("check_paths", "padding")
    CHECK_PATHS_FIELD_NUMBER: _ClassVar[int]
    PADDING_FIELD_NUMBER: _ClassVar[int]
    check_paths: bool
    padding: bytes
    def __init__(self, check_paths: _Optional[bool] = ..., padding: _Optional[bytes] = ...) -> None: ...

class GetStatusResponse(_message.Message):
    __slots__ = ("cluster", "cluster_id", "epoch", "partitions", "replication", "replication_wished", "answered_by", "nodes", "waiting_for", "leaderless", "halted", "weakened_partitions", "weakened_system_group", "traffic", "settling", "first_index", "clock_ms", "max_key_bytes", "max_value_bytes", "cut_links", "allows_parts", "standbys", "stalled_partitions", "awaits_admission", "preferred_node", "preferred_zone", "checks_paths")
    CLUSTER_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    EPOCH_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    REPLICATION_FIELD_NUMBER: _ClassVar[int]
    REPLICATION_WISHED_FIELD_NUMBER: _ClassVar[int]
    ANSWERED_BY_FIELD_NUMBER: _ClassVar[int]
    NODES_FIELD_NUMBER: _ClassVar[int]
    WAITING_FOR_FIELD_NUMBER: _ClassVar[int]
    LEADERLESS_FIELD_NUMBER: _ClassVar[int]
    HALTED_FIELD_NUMBER: _ClassVar[int]
    WEAKENED_PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    WEAKENED_SYSTEM_GROUP_FIELD_NUMBER: _ClassVar[int]
    TRAFFIC_FIELD_NUMBER: _ClassVar[int]
    SETTLING_FIELD_NUMBER: _ClassVar[int]
    FIRST_INDEX_FIELD_NUMBER: _ClassVar[int]
    CLOCK_MS_FIELD_NUMBER: _ClassVar[int]
    MAX_KEY_BYTES_FIELD_NUMBER: _ClassVar[int]
    MAX_VALUE_BYTES_FIELD_NUMBER: _ClassVar[int]
    CUT_LINKS_FIELD_NUMBER: _ClassVar[int]
    ALLOWS_PARTS_FIELD_NUMBER: _ClassVar[int]
    STANDBYS_FIELD_NUMBER: _ClassVar[int]
    STALLED_PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    AWAITS_ADMISSION_FIELD_NUMBER: _ClassVar[int]
    PREFERRED_NODE_FIELD_NUMBER: _ClassVar[int]
    PREFERRED_ZONE_FIELD_NUMBER: _ClassVar[int]
    CHECKS_PATHS_FIELD_NUMBER: _ClassVar[int]
    cluster: str
    cluster_id: bytes
    epoch: int
    partitions: int
    replication: int
    replication_wished: int
    answered_by: str
    nodes: _containers.RepeatedCompositeFieldContainer[NodeStatus]
    waiting_for: str
    leaderless: int
    halted: str
    weakened_partitions: int
    weakened_system_group: bool
    traffic: Traffic
    settling: bool
    first_index: int
    clock_ms: int
    max_key_bytes: int
    max_value_bytes: int
    cut_links: _containers.RepeatedCompositeFieldContainer[CutLink]
    allows_parts: bool
    standbys: _containers.RepeatedCompositeFieldContainer[Standby]
    stalled_partitions: int
    awaits_admission: bool
    preferred_node: str
    preferred_zone: str
    checks_paths: bool
    def __init__(self, cluster: _Optional[str] = ..., cluster_id: _Optional[bytes] = ..., epoch: _Optional[int] = ..., partitions: _Optional[int] = ..., replication: _Optional[int] = ..., replication_wished: _Optional[int] = ..., answered_by: _Optional[str] = ..., nodes: _Optional[_Iterable[_Union[NodeStatus, _Mapping]]] = ..., waiting_for: _Optional[str] = ..., leaderless: _Optional[int] = ..., halted: _Optional[str] = ..., weakened_partitions: _Optional[int] = ..., weakened_system_group: _Optional[bool] = ..., traffic: _Optional[_Union[Traffic, _Mapping]] = ..., settling: _Optional[bool] = ..., first_index: _Optional[int] = ..., clock_ms: _Optional[int] = ..., max_key_bytes: _Optional[int] = ..., max_value_bytes: _Optional[int] = ..., cut_links: _Optional[_Iterable[_Union[CutLink, _Mapping]]] = ..., allows_parts: _Optional[bool] = ..., standbys: _Optional[_Iterable[_Union[Standby, _Mapping]]] = ..., stalled_partitions: _Optional[int] = ..., awaits_admission: _Optional[bool] = ..., preferred_node: _Optional[str] = ..., preferred_zone: _Optional[str] = ..., checks_paths: _Optional[bool] = ...) -> None: ...

class CutLink(_message.Message):
    __slots__ = ("first", "second")
    FIRST_FIELD_NUMBER: _ClassVar[int]
    SECOND_FIELD_NUMBER: _ClassVar[int]
    first: str
    second: str
    def __init__(self, first: _Optional[str] = ..., second: _Optional[str] = ...) -> None: ...

class Standby(_message.Message):
    __slots__ = ("prefix", "copy_id", "source", "source_name", "promoted")
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    COPY_ID_FIELD_NUMBER: _ClassVar[int]
    SOURCE_FIELD_NUMBER: _ClassVar[int]
    SOURCE_NAME_FIELD_NUMBER: _ClassVar[int]
    PROMOTED_FIELD_NUMBER: _ClassVar[int]
    prefix: bytes
    copy_id: int
    source: bytes
    source_name: bytes
    promoted: bool
    def __init__(self, prefix: _Optional[bytes] = ..., copy_id: _Optional[int] = ..., source: _Optional[bytes] = ..., source_name: _Optional[bytes] = ..., promoted: _Optional[bool] = ...) -> None: ...

class Traffic(_message.Message):
    __slots__ = ("reads", "writes")
    READS_FIELD_NUMBER: _ClassVar[int]
    WRITES_FIELD_NUMBER: _ClassVar[int]
    reads: _containers.RepeatedScalarFieldContainer[int]
    writes: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, reads: _Optional[_Iterable[int]] = ..., writes: _Optional[_Iterable[int]] = ...) -> None: ...

class NodeStatus(_message.Message):
    __slots__ = ("name", "uuid", "address", "peer_address", "zone", "state", "silent_ms", "silent_reason", "owned", "replicas", "load", "behind", "clock_ahead_ms", "maintenance_left_ms", "feature_level", "large_ms_ago")
    NAME_FIELD_NUMBER: _ClassVar[int]
    UUID_FIELD_NUMBER: _ClassVar[int]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    ZONE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    SILENT_MS_FIELD_NUMBER: _ClassVar[int]
    SILENT_REASON_FIELD_NUMBER: _ClassVar[int]
    OWNED_FIELD_NUMBER: _ClassVar[int]
    REPLICAS_FIELD_NUMBER: _ClassVar[int]
    LOAD_FIELD_NUMBER: _ClassVar[int]
    BEHIND_FIELD_NUMBER: _ClassVar[int]
    CLOCK_AHEAD_MS_FIELD_NUMBER: _ClassVar[int]
    MAINTENANCE_LEFT_MS_FIELD_NUMBER: _ClassVar[int]
    FEATURE_LEVEL_FIELD_NUMBER: _ClassVar[int]
    LARGE_MS_AGO_FIELD_NUMBER: _ClassVar[int]
    name: str
    uuid: bytes
    address: str
    peer_address: str
    zone: str
    state: NodeState
    silent_ms: int
    silent_reason: str
    owned: int
    replicas: int
    load: NodeLoad
    behind: int
    clock_ahead_ms: int
    maintenance_left_ms: int
    feature_level: int
    large_ms_ago: int
    def __init__(self, name: _Optional[str] = ..., uuid: _Optional[bytes] = ..., address: _Optional[str] = ..., peer_address: _Optional[str] = ..., zone: _Optional[str] = ..., state: _Optional[_Union[NodeState, str]] = ..., silent_ms: _Optional[int] = ..., silent_reason: _Optional[str] = ..., owned: _Optional[int] = ..., replicas: _Optional[int] = ..., load: _Optional[_Union[NodeLoad, _Mapping]] = ..., behind: _Optional[int] = ..., clock_ahead_ms: _Optional[int] = ..., maintenance_left_ms: _Optional[int] = ..., feature_level: _Optional[int] = ..., large_ms_ago: _Optional[int] = ...) -> None: ...

class NodeLoad(_message.Message):
    __slots__ = ("keys", "disk_bytes", "uptime_ms", "version", "disk_free_bytes", "disk_capacity_bytes", "disk_full", "disk_stalled", "stall_cause", "started_by", "largest_partition", "largest_partition_keys", "awaited_snapshots", "damaged", "wall_clock_ahead_ms", "locks", "rules_variant", "users_variant", "reload_failed", "damaged_partitions", "halted_partitions", "renewal_obstacle", "memory_needed_bytes", "memory_limit_bytes", "held_feature_level", "access_revision", "standby_revision", "ignores_file_access", "catch_up_bytes", "catch_up_bytes_per_second", "incidents", "slowness", "shutdown_scheduled")
    KEYS_FIELD_NUMBER: _ClassVar[int]
    DISK_BYTES_FIELD_NUMBER: _ClassVar[int]
    UPTIME_MS_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    DISK_FREE_BYTES_FIELD_NUMBER: _ClassVar[int]
    DISK_CAPACITY_BYTES_FIELD_NUMBER: _ClassVar[int]
    DISK_FULL_FIELD_NUMBER: _ClassVar[int]
    DISK_STALLED_FIELD_NUMBER: _ClassVar[int]
    STALL_CAUSE_FIELD_NUMBER: _ClassVar[int]
    STARTED_BY_FIELD_NUMBER: _ClassVar[int]
    LARGEST_PARTITION_FIELD_NUMBER: _ClassVar[int]
    LARGEST_PARTITION_KEYS_FIELD_NUMBER: _ClassVar[int]
    AWAITED_SNAPSHOTS_FIELD_NUMBER: _ClassVar[int]
    DAMAGED_FIELD_NUMBER: _ClassVar[int]
    WALL_CLOCK_AHEAD_MS_FIELD_NUMBER: _ClassVar[int]
    LOCKS_FIELD_NUMBER: _ClassVar[int]
    RULES_VARIANT_FIELD_NUMBER: _ClassVar[int]
    USERS_VARIANT_FIELD_NUMBER: _ClassVar[int]
    RELOAD_FAILED_FIELD_NUMBER: _ClassVar[int]
    DAMAGED_PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    HALTED_PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    RENEWAL_OBSTACLE_FIELD_NUMBER: _ClassVar[int]
    MEMORY_NEEDED_BYTES_FIELD_NUMBER: _ClassVar[int]
    MEMORY_LIMIT_BYTES_FIELD_NUMBER: _ClassVar[int]
    HELD_FEATURE_LEVEL_FIELD_NUMBER: _ClassVar[int]
    ACCESS_REVISION_FIELD_NUMBER: _ClassVar[int]
    STANDBY_REVISION_FIELD_NUMBER: _ClassVar[int]
    IGNORES_FILE_ACCESS_FIELD_NUMBER: _ClassVar[int]
    CATCH_UP_BYTES_FIELD_NUMBER: _ClassVar[int]
    CATCH_UP_BYTES_PER_SECOND_FIELD_NUMBER: _ClassVar[int]
    INCIDENTS_FIELD_NUMBER: _ClassVar[int]
    SLOWNESS_FIELD_NUMBER: _ClassVar[int]
    SHUTDOWN_SCHEDULED_FIELD_NUMBER: _ClassVar[int]
    keys: int
    disk_bytes: int
    uptime_ms: int
    version: str
    disk_free_bytes: int
    disk_capacity_bytes: int
    disk_full: bool
    disk_stalled: bool
    stall_cause: str
    started_by: str
    largest_partition: int
    largest_partition_keys: int
    awaited_snapshots: int
    damaged: bool
    wall_clock_ahead_ms: int
    locks: Locks
    rules_variant: int
    users_variant: int
    reload_failed: bool
    damaged_partitions: _containers.RepeatedScalarFieldContainer[int]
    halted_partitions: _containers.RepeatedScalarFieldContainer[int]
    renewal_obstacle: str
    memory_needed_bytes: int
    memory_limit_bytes: int
    held_feature_level: int
    access_revision: int
    standby_revision: int
    ignores_file_access: bool
    catch_up_bytes: int
    catch_up_bytes_per_second: int
    incidents: _containers.RepeatedCompositeFieldContainer[Incident]
    slowness: Slowness
    shutdown_scheduled: bool
    def __init__(self, keys: _Optional[int] = ..., disk_bytes: _Optional[int] = ..., uptime_ms: _Optional[int] = ..., version: _Optional[str] = ..., disk_free_bytes: _Optional[int] = ..., disk_capacity_bytes: _Optional[int] = ..., disk_full: _Optional[bool] = ..., disk_stalled: _Optional[bool] = ..., stall_cause: _Optional[str] = ..., started_by: _Optional[str] = ..., largest_partition: _Optional[int] = ..., largest_partition_keys: _Optional[int] = ..., awaited_snapshots: _Optional[int] = ..., damaged: _Optional[bool] = ..., wall_clock_ahead_ms: _Optional[int] = ..., locks: _Optional[_Union[Locks, _Mapping]] = ..., rules_variant: _Optional[int] = ..., users_variant: _Optional[int] = ..., reload_failed: _Optional[bool] = ..., damaged_partitions: _Optional[_Iterable[int]] = ..., halted_partitions: _Optional[_Iterable[int]] = ..., renewal_obstacle: _Optional[str] = ..., memory_needed_bytes: _Optional[int] = ..., memory_limit_bytes: _Optional[int] = ..., held_feature_level: _Optional[int] = ..., access_revision: _Optional[int] = ..., standby_revision: _Optional[int] = ..., ignores_file_access: _Optional[bool] = ..., catch_up_bytes: _Optional[int] = ..., catch_up_bytes_per_second: _Optional[int] = ..., incidents: _Optional[_Iterable[_Union[Incident, _Mapping]]] = ..., slowness: _Optional[_Union[Slowness, _Mapping]] = ..., shutdown_scheduled: _Optional[bool] = ...) -> None: ...

class Slowness(_message.Message):
    __slots__ = ("part", "own_us", "peers_us")
    class Part(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = ()
        PART_UNSPECIFIED: _ClassVar[Slowness.Part]
        PART_DISK: _ClassVar[Slowness.Part]
        PART_LINK: _ClassVar[Slowness.Part]
    PART_UNSPECIFIED: Slowness.Part
    PART_DISK: Slowness.Part
    PART_LINK: Slowness.Part
    PART_FIELD_NUMBER: _ClassVar[int]
    OWN_US_FIELD_NUMBER: _ClassVar[int]
    PEERS_US_FIELD_NUMBER: _ClassVar[int]
    part: Slowness.Part
    own_us: int
    peers_us: int
    def __init__(self, part: _Optional[_Union[Slowness.Part, str]] = ..., own_us: _Optional[int] = ..., peers_us: _Optional[int] = ...) -> None: ...

class Incident(_message.Message):
    __slots__ = ("kind", "node", "detail", "count", "first_ms_ago", "last_ms_ago", "ongoing")
    class Kind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = ()
        KIND_UNSPECIFIED: _ClassVar[Incident.Kind]
        KIND_CRASH: _ClassVar[Incident.Kind]
        KIND_PAUSE: _ClassVar[Incident.Kind]
        KIND_BROKEN_LINK: _ClassVar[Incident.Kind]
        KIND_CONNECTION_LIMIT: _ClassVar[Incident.Kind]
        KIND_NO_INODES: _ClassVar[Incident.Kind]
        KIND_DUPLICATE_NAME: _ClassVar[Incident.Kind]
        KIND_SNAPSHOT_LIMIT: _ClassVar[Incident.Kind]
    KIND_UNSPECIFIED: Incident.Kind
    KIND_CRASH: Incident.Kind
    KIND_PAUSE: Incident.Kind
    KIND_BROKEN_LINK: Incident.Kind
    KIND_CONNECTION_LIMIT: Incident.Kind
    KIND_NO_INODES: Incident.Kind
    KIND_DUPLICATE_NAME: Incident.Kind
    KIND_SNAPSHOT_LIMIT: Incident.Kind
    KIND_FIELD_NUMBER: _ClassVar[int]
    NODE_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    FIRST_MS_AGO_FIELD_NUMBER: _ClassVar[int]
    LAST_MS_AGO_FIELD_NUMBER: _ClassVar[int]
    ONGOING_FIELD_NUMBER: _ClassVar[int]
    kind: Incident.Kind
    node: str
    detail: str
    count: int
    first_ms_ago: int
    last_ms_ago: int
    ongoing: bool
    def __init__(self, kind: _Optional[_Union[Incident.Kind, str]] = ..., node: _Optional[str] = ..., detail: _Optional[str] = ..., count: _Optional[int] = ..., first_ms_ago: _Optional[int] = ..., last_ms_ago: _Optional[int] = ..., ongoing: _Optional[bool] = ...) -> None: ...

class Locks(_message.Message):
    __slots__ = ("intents", "waiters", "oldest_ms", "partition", "home", "has_transactions")
    INTENTS_FIELD_NUMBER: _ClassVar[int]
    WAITERS_FIELD_NUMBER: _ClassVar[int]
    OLDEST_MS_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    HOME_FIELD_NUMBER: _ClassVar[int]
    HAS_TRANSACTIONS_FIELD_NUMBER: _ClassVar[int]
    intents: int
    waiters: int
    oldest_ms: int
    partition: int
    home: int
    has_transactions: bool
    def __init__(self, intents: _Optional[int] = ..., waiters: _Optional[int] = ..., oldest_ms: _Optional[int] = ..., partition: _Optional[int] = ..., home: _Optional[int] = ..., has_transactions: _Optional[bool] = ...) -> None: ...

class GetRingRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class GetRingResponse(_message.Message):
    __slots__ = ("cluster", "cluster_id", "epoch", "replication", "nodes", "partitions", "key_tags", "base", "preferred_node", "preferred_zone")
    CLUSTER_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    EPOCH_FIELD_NUMBER: _ClassVar[int]
    REPLICATION_FIELD_NUMBER: _ClassVar[int]
    NODES_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    KEY_TAGS_FIELD_NUMBER: _ClassVar[int]
    BASE_FIELD_NUMBER: _ClassVar[int]
    PREFERRED_NODE_FIELD_NUMBER: _ClassVar[int]
    PREFERRED_ZONE_FIELD_NUMBER: _ClassVar[int]
    cluster: str
    cluster_id: bytes
    epoch: int
    replication: int
    nodes: _containers.RepeatedCompositeFieldContainer[RingNode]
    partitions: _containers.RepeatedCompositeFieldContainer[RingPartition]
    key_tags: bool
    base: int
    preferred_node: str
    preferred_zone: str
    def __init__(self, cluster: _Optional[str] = ..., cluster_id: _Optional[bytes] = ..., epoch: _Optional[int] = ..., replication: _Optional[int] = ..., nodes: _Optional[_Iterable[_Union[RingNode, _Mapping]]] = ..., partitions: _Optional[_Iterable[_Union[RingPartition, _Mapping]]] = ..., key_tags: _Optional[bool] = ..., base: _Optional[int] = ..., preferred_node: _Optional[str] = ..., preferred_zone: _Optional[str] = ...) -> None: ...

class RingNode(_message.Message):
    __slots__ = ("name", "uuid", "address", "zone", "state", "silent_ms")
    NAME_FIELD_NUMBER: _ClassVar[int]
    UUID_FIELD_NUMBER: _ClassVar[int]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    ZONE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    SILENT_MS_FIELD_NUMBER: _ClassVar[int]
    name: str
    uuid: bytes
    address: str
    zone: str
    state: NodeState
    silent_ms: int
    def __init__(self, name: _Optional[str] = ..., uuid: _Optional[bytes] = ..., address: _Optional[str] = ..., zone: _Optional[str] = ..., state: _Optional[_Union[NodeState, str]] = ..., silent_ms: _Optional[int] = ...) -> None: ...

class RingPartition(_message.Message):
    __slots__ = ("replicas", "owner", "term", "base", "leaderless")
    REPLICAS_FIELD_NUMBER: _ClassVar[int]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    TERM_FIELD_NUMBER: _ClassVar[int]
    BASE_FIELD_NUMBER: _ClassVar[int]
    LEADERLESS_FIELD_NUMBER: _ClassVar[int]
    replicas: _containers.RepeatedScalarFieldContainer[int]
    owner: int
    term: int
    base: int
    leaderless: bool
    def __init__(self, replicas: _Optional[_Iterable[int]] = ..., owner: _Optional[int] = ..., term: _Optional[int] = ..., base: _Optional[int] = ..., leaderless: _Optional[bool] = ...) -> None: ...
