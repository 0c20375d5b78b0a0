// Reads the keys and values of a backup, one piece of values at a time. Data is passed to the
// caller's Visitor only after it has been checked for damage.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/backup/folder.h"
#include "client/backup/format.h"
#include "common/status.h"

namespace kvd::backup {

// A key, or a part of one. A key and its parts are visited in any order, and between other keys.
struct Record {
  std::string_view key{};
  std::string_view value{};
  UnixMillis expires_at = 0;  // The key's expiry time; 0: the key never expires.
  std::optional<PartNumber> part{};
  uint64_t parts = 0;  // How many parts the key has.
};

struct Position {
  uint32_t partition = 0;
  uint32_t partition_count = 0;
  Index index = 0;  // The log index of the partition's snapshot.
};

// Receives records of a backup, valid only during the call. Returning an error stops the reading.
using Visitor = std::function<Status(const Position&, const std::vector<Record>&)>;

// Receives the progress of a long task. Returning an error ends the task.
using Progress = std::function<Status(uint64_t keys, uint64_t done, uint64_t total)>;

// Checks that a partition's key lists are in order, have all parts of their keys, and match the
// totals in its PartitionRecord.
class PartitionCheck {
 public:
  PartitionCheck(const Series& series, const PartitionRecord& record)
      : series_(series), record_(record) {}

  [[nodiscard]] Status Add(const KeyList& list);
  [[nodiscard]] Status Finish() const;

 private:
  [[nodiscard]] Status CheckPlace(const ListedKey& key) const;

  const Series& series_;
  const PartitionRecord& record_;
  std::string last_key_;
  std::optional<PartNumber> last_part_;  // Set if the last entry was a part.
  uint64_t open_parts_ = 0;              // Those whose key has not come yet.
  PartitionRecord counted_;
};

// Returns the records of `list` whose values are in `piece`, which is list.pieces[number]. The
// records point into `list` and `values`.
[[nodiscard]] StatusOr<std::vector<Record>> RecordsOf(const KeyList& list, uint32_t number,
                                                      const Piece& piece,
                                                      std::vector<std::string>& values);

[[nodiscard]] StatusOr<std::vector<Record>> ReadRecords(const Folder& folder, const KeyList& list,
                                                        uint32_t number,
                                                        std::vector<std::string>& values);

// What cannot be read of a backup.
struct Losses {
  std::set<Digest> key_lists{};
  std::set<std::pair<Digest, uint32_t>> pieces{};  // By key list, and number in it.
  std::set<std::string, std::less<>> torn_keys{};  // Lost keys with parts, of which some are sound.
  uint64_t keys = 0;                               // Without those that only `key_lists` name.
  std::vector<std::string> examples{};             // A few of these keys.
  std::set<std::string> errors{};                  // Each names its file.
};

struct RestoreScope;

// Reads all pieces that `scope` needs. `progress` gets no records, and may end the search.
[[nodiscard]] StatusOr<Losses> FindLosses(const Folder& folder, const Manifest& manifest,
                                          const RestoreScope& scope, const Visitor& progress);

// Visits every key that begins with `prefix` once, except those of `left_out`, and perhaps others.
[[nodiscard]] Status ReadBackup(const Folder& folder, const Backup& backup, std::string_view prefix,
                                const Visitor& visit, const Losses& left_out = {});

// Looks for a key in the backups of a folder. Reads only key lists, and passes over those that are
// damaged. The search ends without a result when `goes_on` returns false.
class KeySearch {
 public:
  KeySearch(const Folder& folder, std::function<bool(const ListedKey&)> is_wanted,
            std::function<bool()> goes_on)
      : folder_(folder), is_wanted_(std::move(is_wanted)), goes_on_(std::move(goes_on)) {}

  [[nodiscard]] std::optional<std::string> FindKey(const Manifest& manifest);

  // Counts the wanted keys. Returns nullopt if a key list is damaged, or the search has ended.
  [[nodiscard]] std::optional<uint64_t> CountKeys(const Manifest& manifest) const;

  // Returns the name of the latest backup of the same cluster before `backup` that has such a key.
  [[nodiscard]] std::optional<std::string> FindOlderBackup(const Backup& backup);

 private:
  const Folder& folder_;
  const std::function<bool(const ListedKey&)> is_wanted_;
  const std::function<bool()> goes_on_;
  std::set<Digest> searched_;  // Key lists without such a key. Backups share them.
};

}  // namespace kvd::backup
