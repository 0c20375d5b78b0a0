// Judges what a watcher was sent by what really happened to its keys. Within each partition:
//
//   real      every put was written, and a key is absent when its deletion says so
//   ordered   changes come in the order of the log, and the versions of a key only grow
//   unique    no change comes twice, also across resumed calls
//   complete  nothing is left out between two changes, and a change finds the key as it was
//   atomic    what one entry wrote comes in one update
//   current   a watcher that has caught up knows all that was committed when its call began,
//             and every watcher all that was made before its `as_of`
//   removal   it then knows a removed key by a version above that of the last put. That is the
//             version and kind of the removal
//
// Events that catch up may leave out changes, and a restart forgets the keys of its range.
//
// Pure. Threading: values.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/types.h"

namespace kvd::testing {

struct TrueChange {
  Index index = 0;
  std::optional<std::string> value = {};  // nullopt: the key is absent from here on.
  bool by_time = false;                   // It has expired, and no entry has said so.
  UnixMillis made_at = 0;                 // When it was committed; 0: not known.
};

struct TrueKey {
  PartitionId partition;
  std::vector<TrueChange> changes = {};  // In order.

  // The last entry that may be reported as a removal, although it removed nothing.
  Index last_doubtful = 0;
};

// All keys that the watch follows.
using TrueKeys = std::map<std::string, TrueKey>;

struct SeenEvent {
  enum class Kind : uint8_t { kPut, kDeleted, kExpired, kRestart };

  Kind kind = Kind::kPut;
  PartitionId partition;
  std::string key;
  Version version = 0;
  std::string value = {};  // Of a restart: the end of its range.
  bool catching_up = false;
};

struct SeenUpdate {
  std::vector<SeenEvent> events;
  std::map<PartitionId, Index> must_know = {};  // With `caught_up`: committed when the call began.
  UnixMillis as_of = 0;
};

// Returns the first rule that `updates` break; empty if they break none. `from_now`: the watcher
// was not sent the state.
[[nodiscard]] std::string JudgeWatch(const TrueKeys& truth, const std::vector<SeenUpdate>& updates,
                                     bool from_now = false);

}  // namespace kvd::testing
