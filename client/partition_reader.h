// Reads one partition as it stood at one moment, page by page and in key order. The first page
// opens a snapshot on the owner, which has every write that was answered before.
//
// The snapshot is lost if the owner changes, or if no page is asked for within a minute. The caller
// then discards the pages that it has, and begins again with a new reader. After any other error
// the next call asks for the same page again. A node holds 64 snapshots at most, and refuses
// further ones with OVERLOADED.
//
// It needs the right to read the whole prefix. It shares the connections of a Client, which may be
// destroyed before it.
//
// Threading: confined to one thread at a time. It has no thread, and fetches nothing ahead.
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
  UnixMillis expires_at = 0;           // 0: never. It may have just passed.
  std::optional<std::string> value{};  // nullopt: the version is not above `known`.
  uint64_t value_bytes = 0;
  uint64_t value_hash = 0;  // Hash64() of the value, also if that is left out.
};

struct PartitionPage {
  std::vector<PartitionEntry> entries{};  // May be empty.
  Index index = 0;  // Of the snapshot, the same in all its pages. No version is higher.
};

struct PartitionReadOptions {
  std::string prefix{};

  // The index of an earlier read, whose values the caller has. Compare their hashes before you use
  // them: a cluster that was recovered, or restored from its directories, may give a version again.
  Index known = 0;

  uint32_t max_bytes = 0;             // As in ScanOptions.
  std::optional<Duration> timeout{};  // Of one page.
  std::stop_token stop{};             // Makes the call in progress fail.
};

// Whether an error of NextPage() says that the partition has to be read again from its start.
[[nodiscard]] bool IsSnapshotLost(const Error& error);

class PartitionReader {
 public:
  // Sends nothing yet.
  PartitionReader(const Client& client, PartitionId partition, PartitionReadOptions options = {});

  // The next page; nullopt: that was all. Even an empty partition has one page.
  Result<std::optional<PartitionPage>> NextPage();

 private:
  [[nodiscard]] bool Continues(const PartitionPage& page) const;

  std::shared_ptr<Core> core_;
  PartitionId partition_;
  PartitionReadOptions options_;
  std::optional<Index> index_;  // nullopt: before the first page.
  std::string after_;
  std::string last_key_;
};

}  // namespace kvd::client
