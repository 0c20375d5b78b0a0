#include "config/print.h"

namespace kvd::config {
namespace {

constexpr std::string_view kSample =
    R"yaml(# This is a kvd cluster file. Copy the same file to every node. As written, it runs three nodes on
# this machine:
#   kvd --config cluster.yaml --check-config
#   kvd --config cluster.yaml --node n1          (then n2 and n3, each in its own terminal)
# Only version, cluster.name and nodes are required. The values shown are the defaults, unless they
# are marked as examples. Write sizes as 512, 4KiB, 1MiB or 2GiB. The units KB and MB are powers of
# ten. Write durations as 250ms, 5s, 10m, 2h or 7d.
version: 1                       # This is the version of the file format.

cluster:                         # These settings must be the same on all nodes. They take effect
                                 # when the cluster is founded, that is, on its first start.
  name: demo                     # This name is an example. A name has 1 to 32 characters from a-z,
                                 # 0-9 and -.
  # id: "6f1c2a9e-0b1d-4c3e-8f5a-112233445566"
                                 # If you set the id of an existing cluster, a node joins that
                                 # cluster and never founds a new one. kvd --join has the same
                                 # effect. The list of nodes then needs to contain only the new
                                 # node.
  partitions: 256                # The keys are divided into this many partitions. It must be a
                                 # power of two from 16 to 16384. Choose about 100 for each node
                                 # that the cluster will ever have, because many more would slow
                                 # down writes.
  replication: 3                 # Each key has this many replicas, from 1 to 7 and at most the
                                 # number of listed nodes. If you omit this setting, there are 3 as
                                 # soon as the cluster has 3 nodes. To change the number in an
                                 # existing cluster, use kvctl replicas.
  # first_index: 1099511627776   # The versions of keys start above this number, which can be up to
                                 # 2^52. If it is omitted or 0, the founding node derives it from
                                 # its clock, so that versions are higher than those of older
                                 # clusters. Set it if kvctl restore asks for it. It is not needed
                                 # once the cluster is founded.

topology:                        # The cluster does not store these settings, so each node uses the
                                 # values in its own copy of the file. Keep them the same in all
                                 # copies, so that all nodes behave alike.
  heartbeat_interval: 100ms      # Nodes send heartbeats to the peers they work with at this
                                 # interval, from 20ms to 200ms.
  remove_after: 5m               # A node that does not respond for this long is removed if that is
                                 # safe, and its replicas are rebuilt on other nodes. With 0, nodes
                                 # are never removed automatically.
  handback_after: 10s            # A node that comes back must stay healthy for this long before it
                                 # owns partitions again. The maximum is 10m.

nodes:                           # These nodes are examples.
  - name: n1                     # Each node has a unique name, made of a-z, 0-9 and -.
    address: 127.0.0.1:7400      # Clients connect to this address, written as host:port or
                                 # [IPv6]:port. The host may be a DNS name.
    peer_address: 127.0.0.1:7401 # Other nodes connect to this address. By default it is the same as
                                 # address, with the port plus 1.
    listen: 127.0.0.1:7400       # The node listens here for clients. "0.0.0.0:7400" means all
                                 # interfaces. By default it is the same as address.
    peer_listen: 127.0.0.1:7401  # The node listens here for other nodes. By default it is the same
                                 # as peer_address.
    # resp_advertise: n1.example.net:6379
                                 # Sentinel replies give Redis clients this address for the node. By
                                 # default it is the same as resp_listen, unless that listens on all
                                 # interfaces.
    zone: rack-a                 # Give the same zone to nodes that can fail together, such as those
                                 # in one rack. Replicas are spread across zones. By default each
                                 # node is its own zone.
  - { name: n2, address: "127.0.0.1:7410", zone: rack-b }
  - { name: n3, address: "127.0.0.1:7420", zone: rack-c }

defaults:                        # These settings apply to all nodes. You can put any setting of a
                                 # node here, except name and address.
  data_dir: /var/lib/kvd/${node} # The node stores its data here. ${node} is replaced with the
                                 # node's name. A new directory must be empty, apart from entries
                                 # that new volumes come with, such as lost+found or .snapshot.
  # http_listen: 127.0.0.1:7480  # The node serves /metrics, /livez and /readyz here. "" turns this
                                 # off. By default the node uses the loopback interface, and its
                                 # client port plus 80.
  # resp_listen: 127.0.0.1:6379  # The node listens here for Redis clients. By default, or with "",
                                 # the Redis port is off.
  # sentinel_listen: 127.0.0.1:26379
                                 # On this address the node acts only as a Redis Sentinel, which
                                 # some Redis libraries require. You must also set resp_listen and
                                 # resp.sentinel_name.
  shards: 0                      # The node divides its partitions among this many threads. With 0,
                                 # it uses one thread if it has up to 4 usable CPUs, and otherwise 3
                                 # threads for every 8 CPUs, up to 8 threads.

# Without this section, kvd uses plaintext, and only on loopback addresses. To use addresses that
# other machines can reach, create the certificates, uncomment the settings of this section, and
# validate the file with kvd --check-config. To use plaintext on such addresses instead, you can
# write tls: { allow_insecure: true }.
#
# tls:
#   mode: mutual                   # The mode is disabled, server or mutual. With mutual, clients
#                                  # must present certificates too.
#   allow_insecure: false          # If true, plaintext is allowed on addresses that other machines
#                                  # can reach. Mode server needs it on such addresses too, because
#                                  # it gives every gRPC client full access.
#   ca_file: /etc/kvd/tls/ca.pem   # This file contains the certificate authorities that sign the
#                                  # certificates of nodes and clients.
#   cert_file: /etc/kvd/tls/${node}.pem
#                                  # This file contains the node's certificate. If you replace it,
#                                  # the node validates the new file and uses it within 5 seconds.
#   key_file: /etc/kvd/tls/${node}.key
#                                  # This file contains the node's private key. Other users must not
#                                  # be able to read it.
#   uri_prefix: "kvd://demo/"      # The URI in a certificate consists of this prefix, a role
#                                  # (node/, admin/ or client/), and a name. The default is
#                                  # kvd://CLUSTER/.

# Access rules require tls.mode: mutual. Without rules, a certificate with the client role has no
# access, and one with the admin role has full access. With rules, the first matching rule decides,
# and a request that matches no rule is denied. A rule with an empty allow list grants nothing.
# After you run "kvctl access adopt", the cluster stores the rules and users itself, and ignores
# auth.rules and resp.users in this file.
#
# auth:
#   revoked: ["kvd://demo/client/old"]
#                                  # The node refuses these identities and keys, in addition to
#                                  # those revoked with kvctl access revoke. Write a key as
#                                  # sha256:HEX, as kvctl cert show prints it.
#   emergency_admin: "kvd://demo/admin/rescue"
#                                  # This identity has the admin right on this node, regardless of
#                                  # the rules. Set it only while all admins are locked out.
#   rules:
#     - { identity: "kvd://demo/client/app-*", allow: [read, write], prefix: "app/" }
#     - { identity: "kvd://demo/admin/*", allow: [read, write, admin] }

# These settings are for Redis clients, which connect to resp_listen. If you define users, a client
# must authenticate with a password or a certificate. To rotate a password, you can list the same
# user twice.
#
# resp:
#   order: strict                  # With strict, the commands of a connection take effect in the
#                                  # order they were sent. With per_key, only commands on the same
#                                  # key keep their order.
#   databases: 16                  # SELECT accepts this many databases, from 1 to 16. The default
#                                  # is 16, or 1 in a cluster that was founded below feature level
#                                  # 7.
#   sentinel_name: mymaster        # Every node also acts as a Redis Sentinel for a master with this
#                                  # name. By default, Sentinel is off.
#   shared_master: true            # If true, all Sentinels report the same node as the master. If
#                                  # false, each reports its own node.
#   keyspace_events: AKE           # Subscribers receive these keyspace events. The letters are
#                                  # those of notify-keyspace-events in Redis. "" turns the events
#                                  # off.
#   scripts: true                  # If false, all Lua scripts are refused.
#   allow_unfixed_lua: false       # If true, scripts run even if the Lua library lacks the fix for
#                                  # CVE-2014-5461.
#   script_errors: keep            # With keep, a script that fails keeps the writes that it made
#                                  # before the error, as in Redis. With undo, it writes nothing.
#   script_time: 1s                # A script may run for this long, from 20ms to 5s.
#   max_command_bytes: 64MiB       # One command, script or transaction may read and process this
#                                  # much data, from 64MiB to 256MiB.
#   max_value_bytes: 32MiB         # Redis clients may write strings and elements up to this size.
#                                  # Those larger than limits.max_value_bytes are stored in parts.
#                                  # If the file sets limits.max_value_bytes, that value is the
#                                  # default here.
#   page_bytes: 2KiB               # Large collections are stored in pages of this size, from 64
#                                  # bytes to 64KiB. A list, set, sorted set or stream counts as
#                                  # large above four times this size.
#   hash_pages_above: 1MiB         # A hash above this size is stored in pages. The default is
#                                  # limits.max_value_bytes.
#   users:
#     - name: billing              # A client sends this name in AUTH. In auth.rules, the user
#                                  # billing has the identity kvd://CLUSTER/client/billing.
#       role: client               # The role is client or admin.
#       password_sha256: 64e782be6ba01105316f4ec36eff8c1399faa032621150ae7d607ee4860d2f00
#                                  # Compute this hash with: printf %s PASSWORD | sha256sum

limits:
  max_key_bytes: 4KiB            # Longer keys are refused. The maximum is 4KiB.
  # max_value_bytes: 1MiB        # Larger values are refused. The maximum is 4MiB.
  max_inflight_bytes: 256MiB     # Requests in flight may use this much memory. Further requests are
                                 # refused with OVERLOADED and a retry delay. Snapshots of ranges
                                 # may use an additional 50% of this size.
  max_connections: 4096          # A node accepts this many client connections, and closes any
                                 # further ones. A single client address may use up to 7/8 of them.
  max_watches: 20000             # A node serves this many watches, and refuses further ones with
                                 # OVERLOADED.
  # large_collections: true      # If true, a Redis collection may be larger than the limit for one
                                 # value. The default is true, but for a cluster founded before
                                 # 0.10.0 only once it reaches feature level 11.

timeouts:
  request: 2s                    # This is the timeout of a request that has no deadline of its own.
                                 # A write gets the same time again for each 128 KiB of data.
  request_max: 30s               # If a client sets a longer deadline, it is shortened to this time.
  peer_connect: 5s               # This is the timeout for connecting to another node, including the
                                 # TLS handshake. It doubles after each timeout, up to 30s.
  drain_delay: 5s                # After SIGTERM, a node reports that it is not ready, but keeps
                                 # serving requests for this long.
  drain_grace: 20s               # After drain_delay, requests in flight have this long to finish.

rebalance:                       # These limits apply to each node that receives replicas.
  max_bytes_per_second: 16MiB    # This is the maximum rate at which replicas are copied to a node.
  max_concurrent: 2              # A node receives this many replicas at a time, on average. Small
                                 # replicas that total up to 1MiB count as one.

storage:
  block_cache: 256MiB            # The read cache uses this much memory, 3/4 for values and 1/4 for
                                 # blocks and indexes. The defaults of block_cache, write_buffer and
                                 # max_inflight_bytes shrink to fit a cgroup's memory limit.
  write_buffer: 32MiB            # Buffered writes are flushed to the data files after this many
                                 # bytes, or after a minute. This limits how much of the log is
                                 # replayed after a crash.
  compression: lz4               # The data on disk is compressed with none, lz4, zstd or snappy.
  min_free: 5%                   # If less disk space than this percentage or size is free, puts are
                                 # refused. Deletes still work.
  log_retention: 5%              # A node keeps log entries so that absent nodes can catch up. They
                                 # may use this much of the disk, given as a size or as a
                                 # percentage. A percentage is capped at 16GiB.
  scrub_every: 7d                # The node reads every data file and verifies its checksums once in
                                 # this period. 0 turns this off.

log:
  level: info                    # Messages below this level are not logged. The levels are trace,
                                 # debug, info, warn and error.
  format: auto                   # The format is text, json, journal or auto. With auto, the node
                                 # uses journal under systemd, text on a terminal, and json
                                 # otherwise.
  file: ""                       # The log is written to this file. "" means stderr.
  keys: hashed                   # With hashed, log lines show only a hash of each stored key. With
                                 # plain, they show the key itself.
  slow: 500ms                    # An operation that takes at least this long is logged, with a
                                 # breakdown of its time. 0 turns this off.

debug:
  reflection: auto               # Set this to true or false to turn gRPC reflection on or off. With
                                 # auto, it is on if the node uses a loopback address or mutual TLS.
)yaml";

}  // namespace

std::string_view Sample() {
  return kSample;
}

}  // namespace kvd::config
