// The messages by which the shards of a node serve an atomic read without locks.
// optimistic/README.md explains the protocol.
//
// Pure values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/found.h"
#include "server/node/core/request_table.h"

namespace kvd::node {

// Asks a shard for those keys of an atomic read that belong to its partitions.
struct KeyLookup {
  struct Item {
    uint32_t position = 0;  // The place of the key in the read.
    PartitionId partition;
    Index bound = 0;
    std::string key;
    Version cached = 0;  // As in Get.

    // The shard fills these in.
    NodeId owner = {};
    bool is_locked = false;  // An intent checks the key, so it does not expire.
    Found found = {};
  };

  Ticket read;
  bool omit_values = false;
  Instant give_up_at;  // This is early enough that the read can still be served with locks.
  std::vector<Item> items = {};
};

struct KeyLookupResult {
  // If the shards of one try report different outcomes, the last in this list counts.
  enum class Outcome : uint8_t {
    kUnchanged,    // The items have the values that their keys have had ever since the bounds.
    kChanged,      // A key may have changed. Another try may succeed.
    kNeedsOwners,  // This node's replicas cannot serve the read.
  };

  Outcome outcome = Outcome::kNeedsOwners;
  KeyLookup lookup;
};

}  // namespace kvd::node
