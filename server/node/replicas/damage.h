// Handles corruption in a node's data. The node informs its peers and becomes unfit to lead
// (leadership.h), so that healthy replicas serve its partitions. When the cluster can spare the
// node, the node asks to be renewed: it restarts with an empty data directory and copies all its
// replicas from other nodes.
//
// All replicas are copied, not only the damaged one, because partitions share the files of RocksDB,
// which can neither compact nor drop a part of a damaged file.
//
// Pure. Threading: confined to the node.

#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/clock.h"
#include "common/status.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/settings.h"
#include "server/node/core/view.h"
#include "server/node/peers/peer_outbox.h"

namespace kvd::node {

class Damage {
 public:
  Damage(const Context& context, Effects& effects, PeerOutbox& outbox)
      : context_(context), effects_(effects), outbox_(outbox) {}

  // Records damage if `status`, the result of reading the store, is DATA_LOSS.
  void Note(const Status& status);

  // Records damage that another shard has found.
  void OnTold();

  // Whether corrupt data was found on this node. Once true, stays true until the process ends.
  [[nodiscard]] bool is_found() const { return found_at_.has_value(); }

  // Requests a restart with empty data, or logs once why it must wait. It waits until all other
  // nodes are up and caught up, no job runs, and every partition has a healthy replica. Damaged
  // nodes go one at a time, in their order in `view`. REQUIRES: is_found(), the cluster is founded,
  // and this node leads no group.
  void Tend(const ClusterView& view);

 private:
  [[nodiscard]] std::string_view WhyNotYet(const ClusterView& view) const;

  const Context& context_;
  Effects& effects_;
  PeerOutbox& outbox_;
  std::optional<Instant> found_at_;
  bool has_told_why_ = false;
};

}  // namespace kvd::node
