// The bulk data that one direction of a link holds back while other messages pass it. The product's
// own code (server/rpc/peer/bulk_sorter.h) decides which messages those are.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "server/node/core/messages.h"
#include "server/rpc/peer/bulk_sorter.h"

namespace kvd::simulation {

class BulkLane {
 public:
  explicit BulkLane(uint64_t large_bytes) : sorter_(large_bytes) {}

  // Call with every frame that is sent. Takes its bulk data, and returns whether it had any.
  bool HoldBack(node::Frame& frame);

  // Adds the oldest bulk data to `frame`, as if its last fragment travelled there.
  // REQUIRES: !empty().
  void AddOldestTo(node::Frame& frame);

  // Returns a frame without messages, which may follow the latest one.
  [[nodiscard]] node::Frame EmptyFrame() const;

  [[nodiscard]] bool empty() const { return held_.empty(); }

 private:
  rpc::BulkSorter sorter_;
  std::deque<node::Frame> held_;
  topology::Envelope envelope_;
  std::optional<storage::LogReach> log_;
};

}  // namespace kvd::simulation
