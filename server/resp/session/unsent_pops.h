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
#include "server/resp/notes/pop_notes.h"

namespace kvd::resp {

class UnsentPops {
 public:
  explicit UnsentPops(PopNotes& notes) : notes_(notes) {}

  // The reply follows `unsent_bytes` of output.
  void Add(Pop pop, size_t unsent_bytes) {
    const size_t bytes = pop.bytes();
    pops_.push_back({std::move(pop), bytes, sent_ + unsent_bytes});
    bytes_ += bytes;
  }

  // Marks the pops whose replies begin within the next `bytes` of output. Returns how many of these
  // bytes may be sent. A crash during the send loses the marked pops, so their number is limited.
  [[nodiscard]] size_t BeforeSend(size_t bytes) {
    constexpr size_t kMaxMarked = 128;
    size_t marked = 0;
    for (Unsent& unsent : pops_) {
      if (unsent.offset >= sent_ + bytes) break;
      if (marked++ == kMaxMarked) return unsent.offset - sent_;
      notes_.Mark(unsent.pop);
      unsent.is_marked = true;
    }
    return bytes;
  }

  void OnSent(size_t bytes) {
    for (sent_ += bytes; !empty() && pops_.front().offset < sent_; pops_.pop_front()) {
      bytes_ -= pops_.front().bytes;
      notes_.Erase(pops_.front().pop.note);
    }
    for (Unsent& unsent : pops_) {
      if (!std::exchange(unsent.is_marked, false)) break;
      notes_.Unmark(unsent.pop);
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
    bool is_marked = false;
  };

  PopNotes& notes_;
  std::list<Unsent> pops_;
  uint64_t sent_ = 0;
  size_t bytes_ = 0;
};

}  // namespace kvd::resp
