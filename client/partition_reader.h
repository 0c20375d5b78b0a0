// Reads a consistent snapshot of one partition, page by page in key order. The first request takes
// the snapshot on the partition's owner (Raft leader), with every write acknowledged before then.
//
// The snapshot is lost if the owner changes, or if no page is requested for a minute. The caller
// must then discard its pages and start over with a new reader. After any other error the next call
// requests the same page again. A node holds at most 64 snapshots, and refuses further ones with
// OVERLOADED.
//
// To read all partitions at one moment, take a cut and give each reader its token. A cut outlives
// the loss of an owner. If it is lost, all partitions must be read again from a new one. From
// feature level 11 on, Snapshot::token() can stand in for the tokens of a cut.
//
// A reader needs read permission for the entire prefix. It shares the connections of a Client, and
// may outlive that Client.
//
// Threading: confined to one thread at a time. A reader has no thread and does not prefetch.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/result.h"
#include "common/clock.h"
#include "common/types.h"

namespace kvd::client {

struct PartitionEntry {
  std::string key;
  Version version = 0;
  // The key's expiry time, which may have just passed. 0 means that the key never expires.
  UnixMillis expires_at = 0;
  std::optional<std::string> value{};  // nullopt if `version` <= PartitionReadOptions::known.
  uint64_t value_bytes = 0;
  uint64_t value_hash = 0;  // Hash64() of the value, even if `value` is omitted.
  bool has_parts = false;   // The value is only a root. Read the rest with a PartsReader.
};

struct PartitionPage {
  std::vector<PartitionEntry> entries{};  // May be empty.
  // The log index of the snapshot. It is the same in all pages, and no key has a higher version.
  Index index = 0;
  // The partition has taken part in a transaction, of which only a cut never has just a part.
  bool has_transactions = false;
};

struct PartitionReadOptions {
  std::string prefix{};

  // For an incremental read, the PartitionPage::index of an earlier read. Entries whose version is
  // at most `known` come without their value. Compare `value_hash` before reusing the earlier
  // value, because a recovered or restored cluster may repeat version numbers.
  Index known = 0;

  uint32_t max_bytes = 0;             // Page size limit; see ScanOptions::max_bytes.
  std::optional<Duration> timeout{};  // The timeout for fetching one page.
  std::stop_token stop{};             // Cancels the call in progress.
  std::string cut{};                  // The partition's token from PartitionReader::TakeCut().

  // The caller heeds PartitionEntry::has_parts. Otherwise such a key fails with BAD_REQUEST.
  bool accepts_parts = false;
};

// A partition at the moment of a cut.
struct PartitionState {
  Index index = 0;  // As in PartitionPage.
  // A partition with the same stamp in two cuts has the same entries in both. 0: none.
  uint64_t stamp = 0;
};

// Both lists are by partition. The states are all zero if the node is too old to tell them.
struct StampedCut {
  std::vector<std::string> tokens{};
  std::vector<PartitionState> states{};
};

// Whether an error of NextPage() means that the partition must be read again from the start.
[[nodiscard]] bool IsSnapshotLost(const Error& error);

class PartitionReader {
 public:
  // Creates a reader of `partition`. No request is sent before the first NextPage().
  PartitionReader(const Client& client, PartitionId partition, PartitionReadOptions options = {});

  // Has all partitions keep their state at one moment, and returns a token for each, by partition.
  // Pauses all writes briefly, and needs read permission for all keys. A cut is lost when no page
  // of it is requested for a minute, or when two newer ones are taken.
  static Result<std::vector<std::string>> TakeCut(const Client& client, CallOptions options = {});

  // Like TakeCut(), for a caller that skips the partitions which have not changed since an earlier
  // cut.
  static Result<StampedCut> TakeStampedCut(const Client& client, CallOptions options = {});

  // Returns the next page, or nullopt after the last one. Even an empty partition has one page.
  Result<std::optional<PartitionPage>> NextPage();

  // Whether NextPage() has returned the last page.
  [[nodiscard]] bool is_finished() const { return index_ && after_.empty(); }

 private:
  [[nodiscard]] bool Continues(const PartitionPage& page) const;

  std::shared_ptr<Core> core_;
  PartitionId partition_;
  PartitionReadOptions options_;
  std::optional<Index> index_;  // The snapshot's index; nullopt before the first page.
  std::string after_;
  std::string last_key_;
};

}  // namespace kvd::client
