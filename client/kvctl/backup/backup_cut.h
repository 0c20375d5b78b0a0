// A cut that stays alive while this object does. The nodes drop a cut that nobody has read for a
// minute, and a backup may wait longer than that for its disk or its pipe.
//
// Threading: immutable. A thread of its own renews the cut.
#pragma once

#include <chrono>
#include <cstdint>
#include <stop_token>
#include <string>
#include <thread>

#include "client/client.h"
#include "client/partition_reader.h"

namespace kvd::kvctl {

class BackupCut {
 public:
  // `cluster` must outlive this.
  BackupCut(const client::Client& cluster, client::StampedCut cut,
            Duration renew_every = std::chrono::seconds(10));

  [[nodiscard]] const std::string& token(uint32_t partition) const {
    return cut_.tokens[partition];
  }
  [[nodiscard]] client::PartitionState state(uint32_t partition) const {
    return cut_.states[partition];
  }

 private:
  void Renew(const std::stop_token& stop) const;

  const client::Client& cluster_;
  const client::StampedCut cut_;
  std::jthread renewer_;  // Last, because it uses the other members.
};

}  // namespace kvd::kvctl
