// Generates the request ids of one client: a random client number and a sequence number. It tracks
// which writes are finished, so that nodes may forget them.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>

#include "client/request_id.h"

namespace kvd::client {

class WriteIds {
 public:
  // `draw` generates client numbers, and must never return the same one twice.
  explicit WriteIds(std::function<uint64_t()> draw);

  // Returns a new id with RequestId::base unset. It is unfinished until Finish() or Abandon().
  [[nodiscard]] RequestId Begin();

  // Marks a write whose outcome is known, and that will not be sent again.
  void Finish(const RequestId& id);

  // Marks a write whose outcome is unknown, and that the user may still retry. Each request id
  // tells the nodes which earlier writes of its client number they may forget. So later writes get
  // a new client number, and the nodes keep remembering this one.
  void Abandon(const RequestId& id);

 private:
  const std::function<uint64_t()> draw_;
  // Drawn by the first write, so that the children of an earlier fork() get different numbers.
  std::optional<uint64_t> client_;

  // The lowest sequence number whose write is unfinished or not yet begun. is_finished_[i] tells
  // whether the write with the sequence number first_ + i is finished.
  uint64_t first_ = 1;
  std::deque<bool> is_finished_;
};

}  // namespace kvd::client
