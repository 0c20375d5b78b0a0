// The blocking pops of a connection whose replies are in its output, and of which no byte was sent.
//
// Pure. Threading: confined to its connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <utility>

#include "server/resp/commands/command.h"

namespace kvd::resp {

class UnsentPops {
 public:
  // The reply follows `unsent_bytes` of output. `put_back` takes `bytes` of memory.
  void Add(Call put_back, size_t bytes, size_t unsent_bytes) {
    pops_.push_back({std::move(put_back), bytes, sent_ + unsent_bytes});
    bytes_ += bytes;
  }

  void OnSent(size_t bytes) {
    for (sent_ += bytes; !empty() && pops_.front().offset < sent_; pops_.pop_front()) {
      bytes_ -= pops_.front().bytes;
    }
  }

  // Undoing the newest first restores the order of a list. REQUIRES: !empty().
  [[nodiscard]] Call TakeNewest() {
    Pop pop = std::move(pops_.back());
    pops_.pop_back();
    bytes_ -= pop.bytes;
    return std::move(pop.put_back);
  }

  [[nodiscard]] bool empty() const { return pops_.empty(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  struct Pop {
    Call put_back;
    size_t bytes;
    uint64_t offset;  // Of its reply, in all output so far.
  };

  std::list<Pop> pops_;
  uint64_t sent_ = 0;
  size_t bytes_ = 0;
};

}  // namespace kvd::resp
