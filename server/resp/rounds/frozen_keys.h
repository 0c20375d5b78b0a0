// Some keys as they were at one moment, for as long as a LongReply needs them. It keeps only their
// versions in memory, and has the owners of their partitions hold snapshots. Writers do not wait.
//
// A value or page is first read as a round reads it, which is quicker. Its version or stamp tells
// whether it has changed since, and only then is it read from the snapshot. So a lost snapshot
// matters only if the key has changed too, and never leads to a mix of two states.
//
// Pure. Threading: confined to the port's thread. It must live until each `done` is called.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/clock.h"
#include "common/refusal.h"
#include "server/node/core/operation.h"
#include "server/resp/commands/key_table.h"
#include "server/resp/rounds/page_reader.h"
#include "server/resp/rounds/reservation.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class FrozenKeys {
 public:
  using Done = absl::AnyInvocable<void(std::optional<Refusal>)>;

  // `keys` are stored names, and must live until End().
  FrozenKeys(Backend& backend, PageReader& pages, std::span<const std::string_view> keys)
      : backend_(backend), pages_(pages), keys_(keys) {}

  // Chooses the moment. If a key changes meanwhile, it fails with kOverloaded. The next call then
  // reserves the keys while it runs.
  void Freeze(Done done);

  // The rest REQUIRES that Freeze() has succeeded.
  [[nodiscard]] Version VersionOf(std::string_view key) const { return heads_.at(key).version; }

  // Loads at least one of the keys or pages that the last pass on `table` has lacked.
  void Load(KeyTable& table, Done done);

  // Loads a key whose value an earlier Load() has given.
  void Reload(KeyTable& table, std::string_view key, Value value) const;

  // Says that the state is still in use. Ten minutes after the last call, the snapshots lapse.
  void Touch() { used_at_ = backend_.Now(); }

  // Lets the snapshots lapse.
  void End();

 private:
  struct Snapshot {
    std::string_view key;        // Any of the partition.
    std::optional<Index> index;  // nullopt: the owner had no room for it.
  };

  void ReadHeads(absl::AnyInvocable<void(std::vector<node::Found>, Done)> then, Done done);
  void OpenSnapshots(Done done);
  void Confirm(Done done);
  void RenewLater();

  void LoadKeys(KeyTable& table, std::span<const std::string_view> keys, Done done);
  void LoadChangedKeys(KeyTable& table, std::vector<std::string_view> keys, Done done);
  void LoadChangedPages(KeyTable& table, std::string_view key, Done done);

  // Reads the key's value if `from` is 0, and its parts from that number on.
  void LookUp(std::string_view key, PartNumber from, uint64_t bytes,
              absl::AnyInvocable<void(node::ScanPage, Done)> then, Done done);
  [[nodiscard]] PartitionId PartitionOf(std::string_view key) const;

  Backend& backend_;
  PageReader& pages_;
  const std::span<const std::string_view> keys_;
  Reservation reservation_{backend_};
  bool has_met_change_ = false;
  std::map<std::string_view, node::Found> heads_;
  std::map<PartitionId, Snapshot> snapshots_;
  Instant used_at_;
  std::shared_ptr<void> lifetime_;  // The timer holds it weakly.
};

}  // namespace kvd::resp
