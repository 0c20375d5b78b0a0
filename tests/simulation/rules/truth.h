// What the logs of all partitions say, once: the entries that were ever applied, what they did, and
// what every key was behind each of them. Applies commands by rules of its own, so that the
// product's are checked, and compares every replica and every answer with it.
//
// A key is absent from the first entry whose time has reached its end, whenever it is cleared up,
// unless an intent locks it. The time of the entries is compared with the true time.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/core/messages.h"
#include "server/partition/command.h"
#include "server/partition/state_machines.h"
#include "tests/simulation/rules/intents.h"
#include "tests/simulation/rules/key_rules.h"
#include "tests/simulation/world/wall_clocks.h"
#include "tests/simulation/world/world.h"
#include "tests/support/watch_history.h"

namespace kvd::simulation {

class Truth {
 public:
  // How far the time of a partition may be behind the true time, beside the drift.
  static constexpr uint64_t kMaxLagMs = 1000;

  // Counts the entries of all partitions, in the order in which anybody first applies them.
  using Step = uint64_t;

  struct Entry {
    storage::LogEntry entry;
    partition::Outcome outcome;
    std::optional<partition::Command> command;
    Step step = 0;
    UnixMillis time = 0;  // Of the partition behind it.
  };

  // When an operation first reached a node: what was committed, and the true time.
  struct Arrival {
    Index index = 0;
    UnixMillis time = 0;
  };

  Truth(World& world, const WallClocks& clocks, uint64_t draft_ms)
      : world_(world), clocks_(clocks), draft_ms_(draft_ms) {}

  // `who` applied these entries, with these outcomes: they are what others applied there.
  void Applied(const std::string& who, const partition::ApplyJob& job,
               const partition::Applied& applied);

  // What `who` has applied up to `index` has this digest.
  void Digest(const std::string& who, PartitionId partition, Index index, uint64_t digest);

  // A replica committed this much.
  void Committed(PartitionId partition, Index index);
  [[nodiscard]] Index committed(PartitionId partition) const;

  // `operation` was answered just now: the answer is the state at some index since its arrival, or
  // what an entry did.
  void Answered(const node::Operation& operation, Arrival arrival, const node::Answer& answer);

  // The last entry that anybody applied; the time and the keys that exist behind it.
  [[nodiscard]] Index applied(PartitionId partition) const { return At(partition).entries.size(); }
  [[nodiscard]] UnixMillis time(PartitionId partition) const { return At(partition).time; }
  [[nodiscard]] const KeyStates& present(PartitionId partition) const {
    return At(partition).present;
  }
  [[nodiscard]] const DraftStates& drafts(PartitionId partition) const {
    return At(partition).drafts;
  }

  [[nodiscard]] const std::vector<Entry>& entries(PartitionId partition) const {
    return At(partition).entries;
  }

  // The last step so far, and that of an entry: the greatest of all if nobody has applied it.
  [[nodiscard]] Step step() const { return step_; }
  [[nodiscard]] Step StepOf(PartitionId partition, Index index) const {
    return index <= applied(partition) ? entries(partition)[index - 1].step : ~Step{0};
  }

  // All keys that were ever written, in order.
  [[nodiscard]] std::vector<std::string> Keys(PartitionId partition) const;

  // All that happened to the keys of `partitions` partitions that `query` matches.
  [[nodiscard]] testing::TrueKeys History(const node::WatchQuery& query, uint32_t partitions) const;

  // Whether `fits` holds for the state of `key` at some index in [from, to].
  [[nodiscard]] bool Was(PartitionId partition, const std::string& key, Index from, Index to,
                         const std::function<bool(const KeyState&)>& fits) const;

  [[nodiscard]] const Intents& intents() const { return intents_; }

  // The decimal number, or 0, that `key` is behind everything applied.
  [[nodiscard]] int64_t NumberAt(PartitionId partition, const std::string& key) const;

 private:
  using What = decltype(partition::Outcome::what);
  struct Partition {
    Index committed = 0;
    std::vector<Entry> entries;  // From index 1.
    std::map<std::string, std::vector<std::pair<Index, KeyState>>> keys;
    KeyStates present;
    DraftStates drafts;
    std::map<std::string, std::vector<testing::TrueChange>> changes;
    std::map<std::string, Index> last_doubtful;
    bool has_reigns = false;
    UnixMillis time = 0;
    // The index of the entry that has decided a request, by its client and sequence.
    std::map<std::pair<uint64_t, uint64_t>, Index> decided;
    std::map<Index, uint64_t> digests;
  };

  void Append(PartitionId partition, const storage::LogEntry& entry,
              const partition::Outcome& outcome);
  void Execute(PartitionId id, Partition& partition, const Entry& entry);
  void Judge(PartitionId id, Partition& partition, const Entry& entry);
  void JudgeWrite(PartitionId id, Partition& partition, const Entry& entry,
                  const partition::Mutation& items);
  void JudgePrepare(PartitionId id, Partition& partition, const Entry& entry);
  void JudgeDecide(PartitionId id, Partition& partition, const Entry& entry);
  void Finish(PartitionId id, Partition& partition, const Entry& entry,
              const partition::Finish& finish);
  void PassTime(PartitionId id, Partition& partition, UnixMillis time, Index index);
  void EndDrafts(PartitionId id, Partition& partition) const;
  static void Take(Partition& partition, const Expected& expected, Index index, UnixMillis made_at);
  static void Set(Partition& partition, const std::string& key, Index index, const KeyState& state,
                  UnixMillis made_at);
  static void NoteDoubts(Partition& partition, const Entry& entry);
  [[nodiscard]] const Partition& At(PartitionId partition) const;
  void JudgeLag(const node::Operation& operation, UnixMillis arrived, const node::Answer& answer);
  [[nodiscard]] bool FitsWrite(const Partition& partition, const node::Operation& operation,
                               Version version, std::optional<int64_t> number) const;
  [[nodiscard]] bool Fits(PartitionId partition, const node::Operation& operation, Index arrival,
                          const node::Result& result) const;
  void Fail(PartitionId partition, const std::string& what);

  World& world_;
  const WallClocks& clocks_;
  const uint64_t draft_ms_;
  std::map<PartitionId, Partition> partitions_;
  Intents intents_;
  Step step_ = 0;
};

}  // namespace kvd::simulation
