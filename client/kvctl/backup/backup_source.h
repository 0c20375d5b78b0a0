// One stream of a backup. It reads partitions one page at a time, spaces the pages evenly, and
// waits for a partition that has no owner.
//
// Threading: confined to one thread at a time. Without a limit on the rate, another thread reads
// the next page while the caller stores the last one.
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "client/backup/copy.h"
#include "client/kvctl/backup/backup_run.h"
#include "client/kvctl/cli/retrier.h"
#include "client/partition_reader.h"

namespace kvd::kvctl {

class BackupSource final : public backup::Source {
 public:
  // `streams` is the number of sources that share `run`.
  BackupSource(BackupRun& run, uint32_t streams) : run_(run), streams_(streams) {}

  void StopOn(const std::stop_token& stop) override { stop_ = stop; }
  [[nodiscard]] StatusOr<client::PartitionState> StateOf(uint32_t partition) override;
  void OnSkipped(const backup::PartitionRecord& record) override;
  void Begin(uint32_t partition, Index known) override;
  void Expect(std::optional<Start> next) override { next_ = next; }
  [[nodiscard]] StatusOr<std::optional<client::PartitionPage>> NextPage() override;
  [[nodiscard]] Status ReadParts(const client::PartitionEntry& entry,
                                 const backup::PartSink& take) override;
  [[nodiscard]] bool is_one_moment() const override { return cut_ != nullptr; }
  [[nodiscard]] UnixMillis Now() const override { return WallClockNow(); }

 private:
  using Time = std::chrono::steady_clock::time_point;

  using Page = client::Result<std::optional<client::PartitionPage>>;

  // A page that is being read ahead, and the reader as it is afterwards.
  struct Ahead {
    std::future<std::pair<client::PartitionReader, Page>> read;
    std::optional<Start> begins;  // Of a first page, the arguments of Begin().
  };

  // Calls `read` when the rate allows it, and again during an outage.
  template <typename Answer, typename Read>
  [[nodiscard]] StatusOr<Answer> Fetch(const Read& read);

  [[nodiscard]] RetryPolicy Policy() const;
  [[nodiscard]] Retrier NewRetrier();

  // Returns the status of a read that is not repeated after `error`.
  [[nodiscard]] Status OnFailure(const client::Error& error);

  [[nodiscard]] client::Result<BackupRun::SharedCut> JoinCut();
  [[nodiscard]] Page ReadPage();
  [[nodiscard]] uint32_t PageBytes() const;
  [[nodiscard]] client::PartitionReader NewReader(Start start) const;
  void ReadAhead();
  [[nodiscard]] Status OnLost(const client::Error& error);
  [[nodiscard]] bool ShouldGiveUp(bool is_hopeless) const;
  [[nodiscard]] Status CheckNotStopped() const;
  void Count(const client::PartitionPage& page);
  void AwaitTurn(Time turn);
  void SleepUntil(Time end);

  BackupRun& run_;
  const Session& session_ = run_.session();
  const uint32_t streams_;
  std::stop_token stop_;
  BackupRun::SharedCut cut_;  // Of the current partition; nullptr without one.
  std::optional<client::PartitionReader> reader_;
  std::optional<Ahead> ahead_;
  Start current_;
  std::optional<Start> next_;
  uint32_t lost_snapshots_ = 0;  // How often the current partition's snapshot was lost.
  Index index_ = 0;              // Of the current snapshot.
  Time asked_at_{};              // When the latest page was first requested.
  Time next_page_at_{};
};

}  // namespace kvd::kvctl
