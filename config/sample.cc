#include "config/print.h"

namespace kvd::config {
namespace {

constexpr std::string_view kSample =
    R"yaml(# A kvd cluster file: one file, copied unchanged to every node. As it stands it runs three nodes on
# this machine:
#   kvd --config cluster.yaml --check-config
#   kvd --config cluster.yaml --node n1          and n2, n3, each in a terminal of its own
# Only version, cluster.name and nodes are required. The values shown are the defaults, unless they
# are called examples. Sizes are written as 512, 4KiB, 1MiB or 2GiB, and KB and MB are powers of
# ten. Durations are written as 250ms, 5s, 10m, 2h or 7d.
version: 1                       # The version of this file's format.

cluster:                         # These keys are the same on all nodes, and take effect when the
                                 # cluster is founded.
  name: demo                     # An example. A name has 1 to 32 of a-z, 0-9 and -.
  # id: "6f1c2a9e-0b1d-4c3e-8f5a-112233445566"
                                 # With the id of a founded cluster, a node joins that cluster and
                                 # never founds one. kvd --join has the same effect. The list of
                                 # nodes may then have only the new one.
  partitions: 256                # The keys are divided into this many partitions: a power of two
                                 # from 16 to 16384. Choose about 100 for each node that the cluster
                                 # will ever have. Many more slow down writes.
  replication: 3                 # Each key has this many replicas: 1 to 7, and at most the number
                                 # of listed nodes. Without this key there are 3 as soon as the
                                 # cluster has 3 nodes. After the founding, only kvctl replicas
                                 # changes the number.
  # first_index: 1099511627776   # Versions begin above this number, up to 2^52. Without it, or
                                 # with 0, the founder derives it from its clock, so that versions
                                 # lie above those of older clusters. Set it if kvctl restore asks
                                 # for it. It is not needed after the founding.

topology:                        # Each node reads these keys from its own file, so write the same
                                 # in all files.
  heartbeat_interval: 100ms      # Nodes that work together send heartbeats at this interval, from
                                 # 20ms to 200ms.
  remove_after: 5m               # A node that is silent for this long is removed if that is safe,
                                 # and its replicas are rebuilt on other nodes. 0 means never.
  handback_after: 10s            # A node that has returned must stay healthy for this long before
                                 # it owns partitions again. The maximum is 10m.

nodes:                           # These nodes are examples.
  - name: n1                     # Each node has a unique name of a-z, 0-9 and -.
    address: 127.0.0.1:7400      # Clients connect to this address: host:port or [v6]:port. The host
                                 # may be a DNS name.
    peer_address: 127.0.0.1:7401 # Other nodes connect to this address. The default is the host of
                                 # address with the next port.
    listen: 127.0.0.1:7400       # The node listens here for clients. "0.0.0.0:7400" means all
                                 # interfaces. The default is address.
    peer_listen: 127.0.0.1:7401  # The node listens here for other nodes. The default is
                                 # peer_address.
    # resp_advertise: n1.example.net:6379
                                 # Sentinels name the node by this address. The default is
                                 # resp_listen, unless that means all interfaces.
    zone: rack-a                 # Nodes that can fail together, such as those of a rack, share a
                                 # zone. Replicas are spread over zones. By default each node is a
                                 # zone of its own.
  - { name: n2, address: "127.0.0.1:7410", zone: rack-b }
  - { name: n3, address: "127.0.0.1:7420", zone: rack-c }

defaults:                        # These keys apply to all nodes. Any key of a node may stand here,
                                 # except name and address.
  data_dir: /var/lib/kvd/${node} # The node keeps its data here. ${node} stands for its name. A new
                                 # directory must be empty, except for what new volumes have, such
                                 # as lost+found or .snapshot.
  # http_listen: 127.0.0.1:7480  # The node serves /metrics, /livez and /readyz here. "" turns this
                                 # off. The default is loopback, at the port of address plus 80.
  # resp_listen: 127.0.0.1:6379  # The node listens here for Redis clients. By default, or with "",
                                 # it does not.
  # sentinel_listen: 127.0.0.1:26379
                                 # The node is only a Sentinel here, as some Redis libraries demand.
                                 # It needs resp_listen and resp.sentinel_name.
  shards: 0                      # The node divides its partitions among this many threads. 0 means
                                 # 1 up to 4 usable CPUs, and then 3 for every 8 CPUs, at most 8.

# Without this section kvd speaks plaintext, and on loopback only. For addresses that other machines
# can reach, make the certificates, remove the # in front of each line, and check the file again.
# To use plaintext there, write tls: { allow_insecure: true }.
#
# tls:
#   mode: mutual                   # The mode is disabled, server or mutual. With mutual, clients
#                                  # need certificates too.
#   allow_insecure: false          # true allows plaintext on addresses that other machines can
#                                  # reach, and with mode server a gRPC port there that bypasses
#                                  # Redis passwords or access rules.
#   ca_file: /etc/kvd/tls/ca.pem   # This file has the authorities that sign the certificates of
#                                  # nodes and clients.
#   cert_file: /etc/kvd/tls/${node}.pem
#                                  # This file has the node's certificate. A new file is validated,
#                                  # and used within 5 s.
#   key_file: /etc/kvd/tls/${node}.key
#                                  # This file has the node's private key. Others must not be able
#                                  # to read it.
#   uri_prefix: "kvd://demo/"      # The URI of a certificate is this prefix, then node/, admin/ or
#                                  # client/ as its role, then a name. The default is
#                                  # kvd://CLUSTER/.

# Rules need tls.mode: mutual. Without rules, clients may do nothing, and admins may do
# everything. With rules, the first match decides, and a request that matches none is denied.
# allow: [] grants nothing. After kvctl access adopt, auth.rules and resp.users are ignored.
#
# auth:
#   revoked: ["kvd://demo/client/old"]
#                                  # This node refuses these identities and keys (sha256:HEX, see
#                                  # kvctl cert show), besides those of kvctl access revoke.
#   emergency_admin: "kvd://demo/admin/rescue"
#                                  # This identity has the right admin at this node, whatever the
#                                  # rules say. Set it only while all admins are locked out.
#   rules:
#     - { identity: "kvd://demo/client/app-*", allow: [read, write], prefix: "app/" }
#     - { identity: "kvd://demo/admin/*", allow: [read, write, admin] }

# These keys are for Redis clients, which connect to resp_listen. If there are users, a client must
# give a password or a certificate. A name may be listed twice while its password is changed.
#
# resp:
#   order: strict                  # With strict, the commands of a connection take effect in their
#                                  # order. With per_key, only those that share a key do.
#   databases: 16                  # SELECT knows this many databases, from 1 to 16. The default is
#                                  # 16, but 1 in a cluster that was founded below feature level 7.
#   sentinel_name: mymaster        # Every node also answers as a Sentinel, for a master of this
#                                  # name. By default none does.
#   shared_master: true            # With true, all Sentinels name the same node as the master. With
#                                  # false, each names itself.
#   keyspace_events: AKE           # Subscribers get these events, in the letters of Redis'
#                                  # notify-keyspace-events. "" turns them off.
#   scripts: true                  # false refuses all Lua scripts.
#   allow_unfixed_lua: false       # true runs scripts even if the Lua library lacks the fix for
#                                  # CVE-2014-5461.
#   script_errors: keep            # With keep, a script that ends in an error keeps its earlier
#                                  # writes, as in Redis. With undo, it writes nothing.
#   script_time: 1s                # A script may run for this long, from 20ms to 5s.
#   max_command_bytes: 64MiB       # A command, script or transaction may read and handle this much,
#                                  # from 64MiB to 256MiB.
#   max_value_bytes: 32MiB         # Redis clients may write strings and elements of up to this size.
#                                  # Those above limits.max_value_bytes are stored in parts. If that
#                                  # key is set, it is the default.
#   page_bytes: 2KiB               # Large collections get pages of this size, from 64 to 64KiB. A
#                                  # list, set, sorted set or stream is large above four times this.
#   hash_pages_above: 1MiB         # A hash above this size is stored in pages. The default is
#                                  # limits.max_value_bytes.
#   users:
#     - name: billing              # A client gives this name in AUTH. For auth.rules, billing has
#                                  # the identity kvd://CLUSTER/client/billing.
#       role: client               # The role is client or admin.
#       password_sha256: 64e782be6ba01105316f4ec36eff8c1399faa032621150ae7d607ee4860d2f00
#                                  # Compute it with: printf %s PASSWORD | sha256sum

limits:
  max_key_bytes: 4KiB            # Longer keys are refused. The maximum is 4KiB.
  # max_value_bytes: 1MiB        # Larger values are refused. The maximum is 4MiB.
  max_inflight_bytes: 256MiB     # Requests in flight may take this much memory. Further ones are
                                 # refused as OVERLOADED, with a time to wait. Snapshots of ranges
                                 # may take half as much again.
  max_connections: 4096          # A node accepts this many connections of clients, and closes
                                 # further ones. One address may have 7/8 of them.
  max_watches: 20000             # A node serves this many watches, and refuses further ones as
                                 # OVERLOADED.
  # large_collections: true      # Collections of the Redis port may exceed one value. The default
                                 # is true. A cluster that was founded before 0.10.0 gets that
                                 # default at feature level 11.

timeouts:
  request: 2s                    # A request without a deadline gets this much time, and a write
                                 # gets it again for each 128 KiB.
  request_max: 30s               # Longer deadlines are shortened to this.
  peer_connect: 5s               # A node has this long to connect to another, TLS included. The time
                                 # doubles after each timeout, up to 30s.
  drain_delay: 5s                # After SIGTERM a node reports that it is not ready, and goes on
                                 # serving for this long.
  drain_grace: 20s               # After drain_delay, calls in flight have this long to end.

rebalance:                       # These limits apply to each node that receives replicas.
  max_bytes_per_second: 16MiB    # Replicas are copied to a node at this rate at most.
  max_concurrent: 2              # A node receives this many replicas at a time, on average. Small
                                 # ones count as one, up to 1MiB together.

storage:
  block_cache: 256MiB            # Reads are cached in this much memory: 3/4 for values, and 1/4 for
                                 # blocks and indexes. The defaults of this, of write_buffer and of
                                 # max_inflight_bytes shrink to fit a cgroup's memory limit.
  write_buffer: 32MiB            # The data is flushed after this many bytes of writes, or after a
                                 # minute. This bounds the replay after a crash.
  compression: lz4               # The data on disk is compressed with none, lz4, zstd or snappy.
  min_free: 5%                   # With less free disk space than this share or size, puts are
                                 # refused. Deletes go on.
  log_retention: 5%              # The log that is kept for absent nodes takes this share of the
                                 # disk, up to 16GiB, or this size.
  scrub_every: 7d                # Every data file is read and its checksums are verified once in
                                 # this time. 0 turns this off.

log:
  level: info                    # The lowest level that is logged is trace, debug, info, warn or
                                 # error.
  format: auto                   # The format is text, json, journal or auto. auto means journal
                                 # under systemd, text on a terminal, and otherwise json.
  file: ""                       # The log is written to this file. "" means stderr.
  keys: hashed                   # Log lines show stored keys hashed or plain.
  slow: 500ms                    # An operation that takes this long or longer is logged, with where
                                 # its time went. 0 turns this off.

debug:
  reflection: auto               # true or false turns gRPC reflection on or off. auto turns it on
                                 # with a loopback address or mutual TLS.
)yaml";

}  // namespace

std::string_view Sample() {
  return kSample;
}

}  // namespace kvd::config
