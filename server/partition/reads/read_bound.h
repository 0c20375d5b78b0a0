// Proves that keys of one partition are as they were at a *bound*: a log index that was committed
// before the reader asked for its read index. server/node/README.md explains how reads of several
// partitions use that to show one state without taking a lock.
//
// The keys have not changed between the bound and the state that was read if four tests pass:
//
//  1. No stored key has a version above the bound, not even an expired one.
//  2. No key was removed after the bound.
//  3. Every key that has expired had expired at the bound already.
//  4. No intent writes one of the keys, or locks one that has expired.
//
// This class makes the first three. The reader makes the fourth, because it knows the intents.
//
// Pure. Threading: a value that any thread may use, but only after it has read the store.
#pragma once

#include <string_view>

#include "common/clock.h"
#include "common/key_range.h"
#include "common/types.h"

namespace kvd::storage {
class RecentChanges;
}

namespace kvd::partition {

class ReadBound {
 public:
  // `changes` are those of the replica that is read, and must outlive this object. If the pointer
  // is null, nothing can be proved.
  ReadBound(Index index, const storage::RecentChanges* changes)
      : index_(index), changes_(changes) {}

  [[nodiscard]] Index index() const { return index_; }

  // Makes tests 1 and 3 for a stored key. `time` is the time by which the reader decides whether
  // the key has expired.
  [[nodiscard]] bool IsUnchanged(Version version, UnixMillis expires_at, UnixMillis time) const;

  // Both make test 2. A key that is absent or has expired needs it.
  [[nodiscard]] bool MayHaveRemoved(std::string_view key) const;
  [[nodiscard]] bool MayHaveRemoved(const KeyRange& range) const;

 private:
  Index index_;
  const storage::RecentChanges* changes_;
};

}  // namespace kvd::partition
