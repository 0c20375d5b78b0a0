// Reads the partitions of a cluster for a backup, one page at a time. It spaces the pages evenly,
// waits for a partition that has no owner, and shows the progress. It takes a cut if the backup is
// to be of one moment, and a new one if that is lost.
//
// Threading: confined to the main thread. Without a limit on the rate, another thread reads the
// next page while the caller stores the last one.
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/backup/copy.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/keys/bulk.h"
#include "client/partition_reader.h"

namespace kvd::kvctl {

class BackupSource final : public backup::Source {
 public:
  // When to take a cut. kIfNeeded: once a partition reports transactions. kIfAllowed: at once, but
  // the backup goes on without one if the client lacks the right.
  enum class Cut : uint8_t { kNever, kIfNeeded, kIfAllowed, kAlways };

  // `rate` is in bytes per second; 0: no limit. REQUIRES: the session is connected.
  BackupSource(Session& session, const backup::Manifest& head, uint64_t rate, Cut cut);

  void Begin(uint32_t partition, Index known) override;
  void Expect(Index known) override { next_known_ = known; }
  [[nodiscard]] StatusOr<std::optional<client::PartitionPage>> NextPage() override;
  [[nodiscard]] Status ReadParts(const client::PartitionEntry& entry,
                                 const backup::PartSink& take) override;
  [[nodiscard]] bool is_one_moment() const override { return !tokens_.empty(); }
  [[nodiscard]] UnixMillis Now() const override { return WallClockNow(); }

  // Set if a read gave up because of an error from the cluster.
  [[nodiscard]] const std::optional<Failure>& failure() const { return failure_; }

 private:
  using Time = std::chrono::steady_clock::time_point;

  using Page = client::Result<std::optional<client::PartitionPage>>;

  // A page that is being read ahead, and the reader as it is afterwards.
  struct Ahead {
    std::future<std::pair<client::PartitionReader, Page>> read;
    std::optional<std::pair<uint32_t, Index>> begins;  // Of a first page, the arguments of Begin().
  };

  // Calls `read` when the rate allows it, and again during an outage.
  template <typename Answer, typename Read>
  [[nodiscard]] StatusOr<Answer> Fetch(const Read& read);

  // Returns OK if the page is to be requested again.
  [[nodiscard]] Status OnError(const client::Error& error, bool is_first);

  [[nodiscard]] Page ReadPage();
  [[nodiscard]] uint32_t PageBytes() const;
  [[nodiscard]] client::PartitionReader NewReader(uint32_t partition, Index known) const;
  void ReadAhead();
  [[nodiscard]] std::optional<client::Error> TakeCut();
  [[nodiscard]] Status OnLost(const client::Error& error);
  [[nodiscard]] Duration CallTimeout() const;
  void Count(const client::PartitionPage& page);
  void Charge(uint64_t cost);
  void AwaitTurn(Time turn);
  void SleepUntil(Time end);
  [[nodiscard]] Status GiveUp(const client::Error& error);

  Session& session_;
  const std::string prefix_;
  const uint32_t partition_count_;
  const uint64_t rate_;
  BulkProgress progress_;
  Cut cut_;
  std::vector<std::string> tokens_;  // Of the cut; empty without one.
  std::optional<client::PartitionReader> reader_;
  std::optional<Ahead> ahead_;
  uint32_t partition_ = 0;
  Index known_ = 0;
  Index next_known_ = 0;
  uint32_t lost_snapshots_ = 0;  // How often the current partition's snapshot was lost.
  uint32_t lost_cuts_ = 0;
  Index index_ = 0;  // Of the current snapshot.
  Time asked_at_{};  // When the latest page was first requested.
  Time next_page_at_{};
  Duration held_back_{};  // The total delay that the rate limit has caused.
  uint64_t keys_ = 0;
  uint64_t bytes_ = 0;
  std::optional<Failure> failure_;
};

}  // namespace kvd::kvctl
