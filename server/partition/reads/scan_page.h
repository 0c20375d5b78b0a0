// One page of a scan: the first keys of a range among several partitions, in either direction.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/clock.h"
#include "common/key_range.h"
#include "common/parts.h"
#include "common/types.h"
#include "server/partition/range_check.h"

namespace kvd::partition {

enum class ScanWant : uint8_t { kKeys, kHeads, kValues, kCount };

// A scan says which state it reads (ReadView), and what it wants to know of it (ScanSubject).

// The present state of each partition.
struct Latest {
  friend bool operator==(const Latest&, const Latest&) = default;
};

// A snapshot of one partition, which its owner holds between the pages. See scan_snapshots.h.
struct HeldSnapshot {
  std::optional<Index> index = {};  // The snapshot's applied index; nullopt opens a new snapshot.

  friend bool operator==(const HeldSnapshot&, const HeldSnapshot&) = default;
};

// One partition's part of a cut.
struct BackupCut {
  uint64_t id = 0;
  Index index = 0;                    // The log index of the partition's Mark.
  std::vector<Index> committed = {};  // The intents with these votes count as written.

  friend bool operator==(const BackupCut&, const BackupCut&) = default;
};

// A snapshot of ranges, which has a state of each partition.
struct RangeSnapshot {
  uint64_t id = 0;
  std::optional<Index> index =
      {};  // The applied index, if an earlier page of one partition told it.

  friend bool operator==(const RangeSnapshot&, const RangeSnapshot&) = default;
};

using ReadView = std::variant<Latest, HeldSnapshot, BackupCut, RangeSnapshot>;

// The applied index that the state must have, if the view names one.
[[nodiscard]] std::optional<Index> IndexOf(const ReadView& view);

// Makes the view name `index`, unless it names one already or is Latest.
void PinIndex(ReadView& view, Index index);

// The votes of the intents that count as written. Only a cut has any.
[[nodiscard]] std::span<const Index> CommittedVotesOf(const ReadView& view);

// Asks for the keys of any partitions, from Latest or a RangeSnapshot.
struct KeysQuery {
  friend bool operator==(const KeysQuery&, const KeysQuery&) = default;
};

// Asks for the keys and values of one partition in forward order, from any view but Latest.
struct BackupQuery {
  // The client already has the values with versions up to this one, so it gets only their hashes.
  Index known = 0;

  friend bool operator==(const BackupQuery&, const BackupQuery&) = default;
};

// Asks for the parts of the one key in the range, from any view but Latest.
struct PartsQuery {
  // Not 0: the reader has this version, and wants only what has changed since. Further pages repeat
  // it only if the first was a difference.
  Version since = 0;
  PartNumber from = 0;  // Not 0: a further page, which lacks the key's entry.

  friend bool operator==(const PartsQuery&, const PartsQuery&) = default;
};

using ScanSubject = std::variant<KeysQuery, BackupQuery, PartsQuery>;

struct PartsPage {
  std::vector<Part> parts = {};  // Ascending. Only a difference has parts without a value.
  bool is_difference = false;
  uint64_t total_parts = 0;  // Of the key.
  uint64_t total_bytes = 0;
  std::optional<PartNumber> next = {};  // Where the next page begins; nullopt on the last page.

  friend bool operator==(const PartsPage&, const PartsPage&) = default;
};

struct ScanQuery {
  KeyRange range = {};
  uint32_t limit = 0;      // The most entries in a page; at least 1.
  uint32_t max_bytes = 0;  // Limit on keys plus values. The first entry may exceed it.
  ScanWant want = ScanWant::kValues;
  Direction direction = Direction::kForward;
  ReadView view = Latest();
  ScanSubject subject = KeysQuery();
  bool only_if_quick = false;  // A page that needs a long merge covers no partition. Local only.

  [[nodiscard]] bool is_of_latest() const { return std::holds_alternative<Latest>(view); }

  // Queries that do not list keys read one partition, and their pages name its applied index.
  [[nodiscard]] bool lists_keys() const { return std::holds_alternative<KeysQuery>(subject); }
  [[nodiscard]] const PartsQuery* parts() const { return std::get_if<PartsQuery>(&subject); }

  friend bool operator==(const ScanQuery&, const ScanQuery&) = default;
};

// Fields that ScanQuery::want does not ask for are empty or 0.
struct ScanEntry {
  std::string key;
  std::string value = {};
  Version version = 0;
  uint64_t value_bytes = 0;
  UnixMillis expires_at = 0;   // When the key expires; 0: never.
  uint64_t expires_in_ms = 0;  // Time left; at least 1 if the key expires. 0 in a snapshot scan.

  // Set for a value that a backup knows already, and with kHeads if IsComparedByValue().
  std::optional<uint64_t> value_hash = {};
  bool has_parts = false;

  friend bool operator==(const ScanEntry&, const ScanEntry&) = default;
};

// Adds a key that was read with kHeads or kValues to the digest of its partition.
void AddToDigest(const ScanEntry& entry, bool compares_values, RangeDigest& digest);

// One page of results. It holds every key of `partitions` in the range before the bound `next`.
struct ScanPage {
  std::vector<ScanEntry> entries = {};        // The keys found, in the order of the scan.
  uint64_t count = 0;                         // The number of keys, for ScanWant::kCount.
  std::string next = {};                      // Where the next page begins; empty on the last page.
  std::vector<PartitionId> partitions = {};   // The partitions covered, in ascending order.
  Index index = 0;                            // The applied index of the snapshot, if one was read.
  bool has_transactions = false;              // That snapshot's partition has taken part in one.
  Direction direction = Direction::kForward;  // Set only in the answer to the client.
  std::optional<PartsPage> parts = {};        // Set if the query asks for parts.
  bool is_of_snapshot = false;                // This and `stamp` are set only for the client too.
  std::string stamp = {};

  // From a reader: all partitions had bounds, and the page's range has not changed since them.
  // To a client: the page shows one state.
  bool is_atomic = false;

  // From an owner that was given bounds: how far it has applied each of `partitions`.
  std::vector<Index> applied = {};

  // Only for this node's own scans that ask for them: the bounds of all partitions, by their
  // number.
  std::vector<Index> bounds = {};

  // Approximate size in memory or in a message.
  [[nodiscard]] uint64_t bytes() const;

  friend bool operator==(const ScanPage&, const ScanPage&) = default;
};

// Accepts entries in any order, and keeps the first keys that fit the limits of a query.
class PageBuilder {
 public:
  explicit PageBuilder(const ScanQuery& query)
      : limit_(query.limit), max_bytes_(query.max_bytes), order_{query.direction} {}

  // The bound at which the page ends so far (see ScanPage::next). The page only shrinks.
  [[nodiscard]] const std::string& next() const { return next_; }
  [[nodiscard]] bool Reaches(std::string_view key) const {
    return next_.empty() || (order_.direction == Direction::kForward ? key < next_ : key >= next_);
  }

  void Add(ScanEntry entry);

  // Counts a key without storing it. Use this only if the page covers a single partition: another
  // partition could end the page earlier, and counted keys cannot be taken back.
  void Count() { ++count_; }

  // Ends the page before `key`, where the read of a partition stopped.
  void CutBefore(std::string_view key) { CutAt(BoundBefore(std::string(key), order_.direction)); }

  // Merges in a page that was read from other partitions.
  void Merge(ScanPage page);

  // The caller must fill in the result's `partitions`.
  [[nodiscard]] ScanPage Build() &&;

 private:
  [[nodiscard]] const ScanEntry& last() const {
    return is_sorted_ ? entries_.back() : entries_.front();
  }
  void CutAt(std::string_view bound);
  void MergeSorted(std::vector<ScanEntry> more);
  void Trim();
  std::string DropLast();

  uint32_t limit_;
  uint32_t max_bytes_;
  KeyOrder order_;
  // Sorted for as long as they arrive so. From then on a heap, with the last key on top.
  std::vector<ScanEntry> entries_;
  bool is_sorted_ = true;
  uint64_t bytes_ = 0;
  uint64_t count_ = 0;
  Index index_ = 0;
  bool has_transactions_ = false;
  std::string next_;
  std::optional<PartsPage> parts_;
};

}  // namespace kvd::partition
