// One consumer group of a stream, while a command works on it. common/collection_format.h has its
// records. Each pending entry has two, so that it is found by its id and by its consumer. Counts
// are differences of ranks, and take two seeks for any number of entries.
//
// The methods count their work, and find nothing once the command has failed.
//
// Pure. Threading: as for its workspace.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "server/resp/types/elements.h"
#include "server/resp/types/stream_ids.h"

namespace kvd::resp {

// How far a group has read. Its counts follow the rules of Valkey 9, also where those give up.
struct GroupPosition {
  // Passes the entry `id`, which is the next one.
  void Advance(StreamId id, const Collection& stream);

  // The number of entries that were added after `last_id`, if that is known.
  [[nodiscard]] std::optional<uint64_t> LagIn(const Collection& stream) const;

  StreamId last_id = {};
  std::optional<uint64_t> entries_read = {};
};

struct StreamConsumer {
  std::string_view name;
  UnixMillis seen_at = 0;
};

// An entry that was delivered and not acknowledged. The stream may no longer have it.
struct PendingEntry {
  StreamId id;
  std::string_view consumer = {};
  UnixMillis delivered_at = 0;
  uint64_t deliveries = 1;
};

// By default, all pending entries of a group. The bounds are those of ReadStreamBound().
struct PendingRange {
  std::optional<std::string_view> consumer = {};
  std::string lower = {};
  std::string upper = KeyBehind(kLastStreamId);
};

// How much one command delivers. Consumers that ask for a whole backlog would otherwise be refused
// for ever.
struct DeliveryLimit {
  static constexpr uint64_t kMostEntries = 10'000;

  [[nodiscard]] bool IsReached(size_t delivered, const Workspace& keys) const {
    return delivered >= entries || keys.work() - work_before >= bytes || keys.has_failed();
  }

  size_t entries = 0;
  uint64_t bytes = 0;
  uint64_t work_before = 0;
};

// Never negative, although nodes differ a little in the cluster's time.
[[nodiscard]] int64_t IdleSince(UnixMillis time, const Workspace& keys);

[[nodiscard]] size_t CountGroups(const Collection& stream);
[[nodiscard]] std::vector<std::string_view> GroupNames(const Collection& stream, Workspace& keys);

class ConsumerGroup {
 public:
  // Neither the stream nor the group need exist. The arguments must outlive the object, and the
  // object all names that it returns.
  ConsumerGroup(std::string_view key, std::string_view name, Workspace& keys);

  // Writes the stream to the workspace, if anything has changed.
  void Save();

  [[nodiscard]] const Collection& stream() const { return stream_; }
  [[nodiscard]] bool exists() const { return exists_; }
  [[nodiscard]] GroupPosition position() const { return position_; }

  // Creates the group if it is new.
  void SetPosition(const GroupPosition& to);
  void Destroy();

  [[nodiscard]] size_t CountConsumers() const { return RanksOfConsumers().size(); }
  [[nodiscard]] std::vector<StreamConsumer> Consumers() const;
  [[nodiscard]] bool HasConsumer(std::string_view consumer) const;

  // Notes that the consumer is seen now, and creates it if it is new.
  void Touch(std::string_view consumer);

  // Also removes its pending entries, and returns their number.
  size_t RemoveConsumer(std::string_view consumer);

  [[nodiscard]] size_t CountPending(const PendingRange& range = {}) const {
    return RanksOf(range).size();
  }

  // The lowest or highest pending id. REQUIRES: there is one.
  [[nodiscard]] StreamId PendingIdAt(Side end) const;
  [[nodiscard]] std::optional<PendingEntry> FindPending(StreamId id) const;

  // Gives each entry to `visit` until that returns false. `visit` may change the group.
  void VisitPending(const PendingRange& range,
                    absl::FunctionRef<bool(const PendingEntry&)> visit) const;

  // Takes the entry from any other consumer. The command must also Touch() the new one.
  void PutPending(const PendingEntry& entry);

  // Returns whether it was pending.
  bool RemovePending(StreamId id);

  // For a command that asks for `count` entries of each of so many `streams`.
  [[nodiscard]] DeliveryLimit LimitFor(std::string_view consumer, size_t count,
                                       size_t streams) const;

  // How many more pending entries fit, if the stream has to stay one value.
  [[nodiscard]] size_t RoomForPending(std::string_view consumer) const;

 private:
  [[nodiscard]] std::string KeyOf(char tag, std::string_view rest = {}) const;
  [[nodiscard]] std::string OwnerPrefix(std::string_view consumer) const;
  [[nodiscard]] std::optional<std::string_view> Find(const std::string& key) const;
  [[nodiscard]] Ranks Between(const std::string& lower, const std::string& upper) const;
  [[nodiscard]] Ranks RanksOf(const PendingRange& range) const;
  [[nodiscard]] Ranks RanksOfConsumers() const;
  void Put(const std::string& key, const std::string& value);

  Workspace& keys_;
  const std::string_view key_;
  const std::string_view name_;
  const std::string prefix_;  // Of the records within the group.
  Collection stream_;
  GroupPosition position_;
  bool exists_ = false;
  bool is_changed_ = false;
};

}  // namespace kvd::resp
