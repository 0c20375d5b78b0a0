// The same keys in three nodes of kvd, one member of etcd and one Redis without an append-only
// file.
//
// Threading: confined to the program's main thread; `etcd_stub` is thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "client/client.h"
#include "etcd.grpc.pb.h"
#include "tests/bench/versus/stores/etcd.h"
#include "tests/bench/versus/stores/kvd_nodes.h"
#include "tests/bench/versus/stores/redis_server.h"
#include "tests/support/files.h"

namespace kvd::bench {

struct FilledStores {
  // Called by several threads. A key and its value have 1400 bytes at most.
  using PutOf = std::function<client::BatchItem(uint64_t)>;

  // Writes the puts 0 to `keys` - 1, and waits until kvd is at rest. Aborts if one fails.
  FilledStores(uint64_t keys, const PutOf& put_of);

  const EtcdCluster etcd;
  const std::unique_ptr<etcdserverpb::KV::Stub> etcd_stub;
  const testing::TempFolder redis_folder;
  const RedisServer redis;
  const KvdNodes kvd;
};

}  // namespace kvd::bench
