// Keeps the snapshot of a moment for as long as a watcher is on its way there.
//
// Pure. Threading: confined to the node's first shard.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/node/core/ranges.h"

namespace kvd::node {

class SnapshotLease {
 public:
  using UnusedIds = std::shared_ptr<std::vector<uint64_t>>;

  // The destructor adds the id to `unused`, whose owner releases the snapshot.
  SnapshotLease(SnapshotToken token, UnusedIds unused)
      : token_(std::move(token)), unused_(std::move(unused)) {}
  SnapshotLease(const SnapshotLease&) = delete;
  SnapshotLease& operator=(const SnapshotLease&) = delete;

  ~SnapshotLease() {
    if (!is_handed_out_) unused_->push_back(id());
  }

  [[nodiscard]] uint64_t id() const { return token_.id; }

  // Returns the token for a client. The node cannot know how long clients read, so it then leaves
  // the snapshot to end when it is idle.
  [[nodiscard]] std::string HandOut() {
    is_handed_out_ = true;
    return EncodeSnapshotToken(token_);
  }

 private:
  const SnapshotToken token_;
  const UnusedIds unused_;
  bool is_handed_out_ = false;
};

}  // namespace kvd::node
