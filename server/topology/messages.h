// Messages between nodes that share no topology yet, and the envelope of all messages between
// nodes. The rpc module converts them to Protocol Buffers and back.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/incarnation.h"
#include "common/refusal.h"
#include "common/types.h"
#include "common/uuid.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// The sender, the recipient, and the sender's view of the cluster. A nil UUID means unknown.
struct Envelope {
  Uuid cluster_id;
  Uuid from;
  Incarnation from_incarnation;
  Uuid to;
  Epoch epoch;
  uint32_t feature_level = kFeatureLevel;  // The sender's highest supported feature level.

  friend bool operator==(const Envelope&, const Envelope&) = default;
};

// Returns WRONG_CLUSTER or WRONG_NODE, naming both values, unless the envelope is addressed to
// `self` in `cluster_id`. A nil UUID matches everything.
[[nodiscard]] std::optional<Refusal> CheckEnvelope(const Envelope& envelope, const Uuid& cluster_id,
                                                   const NodeCard& self);

struct HelloRequest {
  Envelope envelope;
  NodeCard from;
  std::string to_name;  // The recipient's expected name; empty accepts any node at the address.
  ClusterTerms terms;
  bool found = false;     // Asks the recipient to help found the sender's cluster; see Binding.
  std::string topology;   // The sender's encoded topology; empty if it has none.
  bool join = false;      // Asks to join the recipient's cluster. Never set with `found`.
  bool is_large = false;  // The message is padded, and so is its response.

  friend bool operator==(const HelloRequest&, const HelloRequest&) = default;
};

// A node's durable promise to belong to one cluster, and the node that founds that cluster. Both
// are nil until the node has made a promise.
struct Binding {
  Uuid cluster_id;
  Uuid founder;

  friend bool operator==(const Binding&, const Binding&) = default;
};

struct HelloResponse {
  Envelope envelope;
  NodeCard from;
  Binding bound;
  std::string topology;
  std::optional<Refusal> refused = {};
  bool is_large = false;
};

}  // namespace kvd::topology
