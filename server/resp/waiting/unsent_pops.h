// The pops of a connection whose replies are in its output, and of which no byte was sent.
//
// Pure. Threading: confined to its connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <utility>

#include "common/check.h"
#include "server/resp/commands/pop.h"

namespace kvd::resp {

class UnsentPops {
 public:
  // The reply follows `unsent_bytes` of output.
  void Add(Pop pop, size_t unsent_bytes) {
    const size_t bytes = pop.bytes();
    pops_.push_back({std::move(pop), bytes, sent_ + unsent_bytes});
    bytes_ += bytes;
  }

  void OnSent(size_t bytes) {
    for (sent_ += bytes; !empty() && pops_.front().offset < sent_; pops_.pop_front()) {
      bytes_ -= pops_.front().bytes;
    }
  }

  // Undoing the newest first restores the order of a list. REQUIRES: !empty().
  [[nodiscard]] Pop TakeNewest() {
    KVD_CHECK(!empty() && pops_.back().offset >= sent_, "only a pop that was not sent goes back");
    Unsent newest = std::move(pops_.back());
    pops_.pop_back();
    bytes_ -= newest.bytes;
    return std::move(newest.pop);
  }

  [[nodiscard]] bool empty() const { return pops_.empty(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  struct Unsent {
    Pop pop;
    size_t bytes;
    uint64_t offset;  // Of its reply, in all output so far.
  };

  std::list<Unsent> pops_;
  uint64_t sent_ = 0;
  size_t bytes_ = 0;
};

}  // namespace kvd::resp
