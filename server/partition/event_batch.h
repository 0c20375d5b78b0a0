// The events of log entries that were applied together, in order, packed into one buffer. A watched
// node keeps one for every write, and mostly drops it unread, so keeping it must be cheap.
//
// Pure. Threading: values; copies may be used by different threads.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/bytes.h"
#include "common/clock.h"
#include "common/shared_bytes.h"
#include "common/types.h"
#include "server/partition/watch.h"

namespace kvd::partition {

// A WatchEvent that does not own its key and value.
struct EventView {
  WatchEvent::Kind kind = WatchEvent::Kind::kPut;
  Version version = 0;
  std::string_view key = {};
  std::string_view value = {};
  UnixMillis expires_at = 0;
  bool has_parts = false;
  WatchEvent::Change change = WatchEvent::Change::kValue;
};

class EventBatch {
 public:
  class Builder {
   public:
    void Add(const EventView& event);
    [[nodiscard]] EventBatch Build() const;
    [[nodiscard]] uint64_t bytes() const { return packed_.bytes().size(); }

   private:
    ByteWriter packed_;
  };

  // REQUIRES: the batch outlives the reader and the events that it returns.
  class Reader {
   public:
    explicit Reader(const EventBatch& batch) : rest_(batch.packed_) {}

    // nullopt at the end.
    [[nodiscard]] std::optional<EventView> Next();

   private:
    ByteReader rest_;
  };

  // The value of one of this batch's events. It keeps at most twice its size in memory.
  [[nodiscard]] SharedBytes ValueOf(const EventView& event) const;

  [[nodiscard]] bool empty() const { return packed_.empty(); }
  [[nodiscard]] uint64_t bytes() const { return packed_.size(); }

 private:
  SharedBytes packed_;
};

}  // namespace kvd::partition
