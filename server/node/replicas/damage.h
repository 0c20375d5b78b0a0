// What a node does when it finds damage in its data. It tells its peers, and is not fit to lead any
// more (leadership.h), so that good replicas serve its partitions. When the cluster can do without
// it, it asks to be renewed: to begin again with an empty data directory, and get all its replicas
// from the others.
//
// All of them are copied, not only the damaged one, because partitions share the files of RocksDB,
// which can neither merge nor drop a part of a damaged file.
//
// Pure. Threading: confined to the node.

#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/clock.h"
#include "common/status.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/core/view.h"
#include "server/node/peers/peer_outbox.h"

namespace kvd::node {

// With fewer replicas of each key, the others are no majority without this node.
inline constexpr uint32_t kReplicasToRenew = 3;

class Damage {
 public:
  // For peers to hear of it, so that two damaged nodes do not go at once.
  static constexpr Duration kAnnouncedFor = std::chrono::seconds(3);

  Damage(const Context& context, Effects& effects, PeerOutbox& outbox)
      : context_(context), effects_(effects), outbox_(outbox) {}

  // What came of a read of the store. Anything but DATA_LOSS changes nothing.
  void Note(const Status& status);

  // Another shard has found it.
  void OnTold();

  // It stays so until the process ends.
  [[nodiscard]] bool is_found() const { return found_at_.has_value(); }

  // Asks for the renewal if the node may go now: all others are up and caught up, no job runs,
  // every partition keeps a good replica, and no damaged node comes before this one. Logs once
  // that it has to wait. REQUIRES: is_found(), founded, and nothing is led here.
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
