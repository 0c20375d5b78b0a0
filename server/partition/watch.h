// What a watch consists of within a partition: the keys that it follows, its place in the log, and
// its events. server/node/README.md explains how watches are served.
//
// Pure values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/bytes.h"
#include "common/clock.h"
#include "common/event_log.h"
#include "common/key_range.h"
#include "common/reserved_keys.h"
#include "common/shared_bytes.h"
#include "common/types.h"
#include "server/partition/history.h"
#include "server/storage/store.h"

namespace kvd::partition {

struct WatchQuery {
  std::string key;
  bool is_prefix = true;
  bool omit_values = false;
  bool with_events = false;  // As in kvd.v1.WatchRequest. Only reads from memory heed it.

  // Messages match only a query for nothing else.
  [[nodiscard]] bool Matches(std::string_view other) const {
    if (!is_prefix) return other == key;
    return other.starts_with(key) && (!IsMessageKey(other) || IsMessageKey(key));
  }
  [[nodiscard]] bool WantsPutOf(std::string_view other) const {
    return Matches(other) || (with_events && EventPositionOf(other, key).has_value());
  }
  [[nodiscard]] KeyRange range() const {
    return is_prefix ? KeyRange::OfPrefix(key) : KeyRange{key, key + '\0'};
  }

  friend bool operator==(const WatchQuery&, const WatchQuery&) = default;
};

// As kvd.v1.WatchResponse.Event.
struct WatchEvent {
  enum class Kind : uint8_t { kPut, kDeleted, kExpired, kRestart };

  // What a put has changed, for the keyspace events of the Redis port. Peers get these numbers.
  enum class Change : uint8_t {
    kValue = 0,   // Or it is not known, as for an event that is read from the disk.
    kExpiry = 1,  // Only the expiry time.
    kGroups = 2,  // Of a stream, but neither its entries nor its expiry time.
  };

  Kind kind = Kind::kPut;
  bool catching_up = false;
  PartitionId partition = {};
  Version version = 0;
  std::string key = {};
  SharedBytes value = {};  // For kRestart: the end of the range that begins at `key`.
  UnixMillis expires_at = 0;
  bool has_parts = false;
  Change change = Change::kValue;

  // Approximate size in memory, which is more than in a message.
  [[nodiscard]] uint64_t bytes() const { return sizeof(WatchEvent) + key.size() + value.size(); }

  friend bool operator==(const WatchEvent&, const WatchEvent&) = default;
};

// How far a watcher knows one partition. Log indexes are the same on all replicas, so any of them
// can go on from a cursor.
struct WatchCursor {
  // Tokens hold these numbers.
  enum class Phase : uint8_t {
    kFollow = 0,   // The watcher knows all keys.
    kNow = 1,      // The watcher wants no state, and has no index yet.
    kState = 2,    // The watcher knows the keys below `next`, and no others.
    kRestart = 3,  // Like kState, but the watcher has outdated keys from `next` on.
  };

  PartitionId partition;
  Phase phase = Phase::kFollow;
  Index index = 0;  // The entries up to this one are reported.

  // If above `index`: the watcher was told of the stored state at this index. Until `index` gets
  // there, it is served from states at least as new, since single changes would take it back.
  Index view = 0;
  std::string next = {};  // Empty: no key was read yet.
  Reign reign = {};       // The reign in which the watcher has seen entry newest().

  // So many writes of the entry behind `index` are reported too. Not 0 only with a `view`.
  uint32_t items = 0;

  [[nodiscard]] bool reads_keys() const {
    return phase == Phase::kState || phase == Phase::kRestart;
  }
  [[nodiscard]] Index newest() const { return std::max(index, view); }

  friend bool operator==(const WatchCursor&, const WatchCursor&) = default;
};

// Earlier states of partitions, from which a watcher is served instead of the newest ones.
using KeptStates = std::map<PartitionId, std::shared_ptr<const storage::PartitionSnapshot>>;

// The most bytes of one log entry's events in a page, which has to fit a frame between nodes. Only
// the Redis port makes entries with more. Their events are read from the disk, in several pages.
inline constexpr uint64_t kMaxEntryEventBytes = (uint64_t{8} << 20U) + (uint64_t{256} << 10U);

// Some events, and the cursors behind them. The events of one log entry are in one page, unless
// they exceed kMaxEntryEventBytes.
struct WatchPage {
  std::vector<WatchEvent> events = {};
  std::vector<WatchCursor> cursors = {};  // In order of partition.
  bool behind = false;                    // There are further events already.
  UnixMillis as_of = 0;                   // Unless `behind`, it has all changes before this time.
  NodeId node = {};                       // The node and the shard that made the page.
  uint32_t shard = 0;

  [[nodiscard]] uint64_t bytes() const;  // Of the events.

  friend bool operator==(const WatchPage&, const WatchPage&) = default;
};

// Encodes cursors as varints: their number, and for each (partition - previous partition) << 3 |
// has view << 2 | phase, the index, the view if it has one, and length and bytes of `next` if it
// reads keys. If it has `items`, a 0 and their number precede the view. Clients keep tokens in this
// format. REQUIRES: `cursors` is in order of partition.
[[nodiscard]] std::string EncodeCursors(std::span<const WatchCursor> cursors);

// Reads what one call of EncodeCursors() wrote. nullopt if that is malformed or empty.
[[nodiscard]] std::optional<std::vector<WatchCursor>> DecodeCursors(ByteReader& in);

// Encodes the reigns of cursors, which EncodeCursors() leaves out: the number of nonces, each nonce
// as u64, and for each cursor its term and, unless that is 0, the position of its nonce. All but
// the nonces are varints. If no cursor has a reign, that is kNoReigns.
inline constexpr std::string_view kNoReigns("\0", 1);
[[nodiscard]] std::string EncodeReigns(std::span<const WatchCursor> cursors);

// Gives `cursors` the reigns that EncodeReigns() wrote of them. False if these are malformed.
[[nodiscard]] bool DecodeReigns(ByteReader& in, std::span<WatchCursor> cursors);

}  // namespace kvd::partition
