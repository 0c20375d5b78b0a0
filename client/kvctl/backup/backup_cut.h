// The one state that a backup reads: a cut, or a snapshot of the backup's prefix in its place. It
// stays alive while this object does. The nodes drop a state that nobody has read for a minute, and
// a backup may wait longer than that for its disk or its pipe.
//
// Threading: immutable. A thread of its own renews a cut. A snapshot renews itself.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "client/client.h"
#include "client/partition_reader.h"
#include "client/snapshot.h"

namespace kvd::kvctl {

class BackupCut {
 public:
  static constexpr Duration kRenewEvery = std::chrono::seconds(10);

  // `cluster` must outlive this.
  BackupCut(const client::Client& cluster, client::StampedCut cut,
            Duration renew_every = kRenewEvery);
  BackupCut(const client::Client& cluster, client::Snapshot snapshot);

  [[nodiscard]] const std::string& token(uint32_t partition) const {
    return snapshot_ ? snapshot_->token() : cut_.tokens[partition];
  }
  [[nodiscard]] client::PartitionState state(uint32_t partition) const {
    return snapshot_ ? client::PartitionState() : cut_.states[partition];
  }

 private:
  [[nodiscard]] std::jthread StartRenewing(Duration every) const;
  void Renew(const std::stop_token& stop) const;

  const client::Client& cluster_;
  const client::StampedCut cut_;
  const std::optional<client::Snapshot> snapshot_;  // If it is set, `cut_` is empty.
  std::jthread renewer_;                            // Last, because it uses the other members.
};

}  // namespace kvd::kvctl
