// Counts the keys of each database for INFO. That takes a scan, and libraries send INFO whenever
// they connect. So the census scans for only a small share of the time, and answers with its last
// counts otherwise. It does not finish counting the first large database, which has all of the
// cluster's keys that the others do not have.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/reserved_keys.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class Census {
 public:
  static constexpr uint64_t kLargeDatabase = 100'000;
  static constexpr Duration kLongestWait = std::chrono::milliseconds(250);

  struct Count {
    uint64_t keys = 0;
    uint64_t expiring = 0;
    double mean_ttl_ms = 0;
  };
  using Counts = std::array<Count, kMaxDatabases>;

  explicit Census(Backend& backend) : backend_(backend) {}

  // Counts again if that is due. Calls `then` within kLongestWait, possibly at once.
  void Refresh(absl::AnyInvocable<void()> then);

  // The keys of all databases, as the nodes report them in their heartbeats.
  void SetTotal(uint64_t keys) { total_ = keys; }

  // Until a scan has ended, the database with the most keys so far counts as large.
  [[nodiscard]] Counts counts() const;

 private:
  struct Tally {
    Counts counts = {};
    std::optional<uint32_t> large = {};
  };

  void Fetch(std::string start);
  void OnPage(const node::ScanPage& page);
  void Release();

  Backend& backend_;
  std::optional<Tally> last_;
  std::optional<Tally> running_;
  uint64_t scans_ = 0;
  Instant due_at_ = Instant::min();
  uint64_t total_ = 0;
  std::vector<absl::AnyInvocable<void()>> waiting_;
};

}  // namespace kvd::resp
