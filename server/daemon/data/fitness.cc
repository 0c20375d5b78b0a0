#include "server/daemon/data/fitness.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <filesystem>
#include <numeric>
#include <system_error>

#include "server/daemon/process/log_lines.h"

namespace kvd::daemon {

using namespace std::chrono_literals;

std::optional<LogLine> ExamineClock(const Clock& clock) {
  constexpr int kLooks = 200;
  const Instant begun = clock.Now();
  Instant now = begun;
  for (int i = 0; i < kLooks; ++i) now = clock.Now();
  return CheckClock((now - begun) / kLooks, std::chrono::system_clock::now());
}

std::optional<LogLine> CheckClock(Duration look, std::chrono::system_clock::time_point today) {
  constexpr std::chrono::system_clock::time_point kFirstRelease =
      std::chrono::sys_days(2026y / 1 / 1);
  constexpr Duration kDear = 500ns;
  if (today < kFirstRelease) {
    return WarningLine(
        "the machine's clock is in the past: data is safe, but the log's times are wrong "
        "and certificates may be refused; set it (timedatectl)");
  }
  if (look < kDear) return std::nullopt;
  return WarningLine(
      "the machine's clock is slow to read, which costs CPU with every request; see "
      "/sys/devices/system/clocksource/clocksource0/current_clocksource: tsc or that of "
      "the hypervisor is fast",
      {{"read_ns", look / 1ns}});
}

std::optional<LogLine> ExamineFolder(const std::string& folder) {
  struct statfs disk {};
  if (statfs(folder.c_str(), &disk) != 0) return std::nullopt;  // A later write reports the error.
  if (disk.f_type != TMPFS_MAGIC && disk.f_type != RAMFS_MAGIC) return std::nullopt;
  // Data in the temporary directory, as with --dev, is not expected to last.
  std::error_code error;
  const auto temporary = std::filesystem::temp_directory_path(error).string();
  if (!error && folder.starts_with(temporary)) return std::nullopt;
  return WarningLine(
      "the data directory is in memory: what is acknowledged is gone when the machine "
      "stops; choose one on a disk (data_dir)",
      {{"data_dir", folder}});
}

std::optional<LogLine> CheckDiskSpeed(const Durations& syncs) {
  constexpr Duration kSlow = 25ms;  // Must be a bucket bound of Durations. Hard disks take ~10 ms.
  const uint64_t all = syncs.count();
  const auto first_slow = syncs.counts.begin() + Durations::BucketOf(kSlow) + 1;
  const uint64_t slow = std::accumulate(first_slow, syncs.counts.end(), uint64_t{0});
  if (slow * 2 <= all) return std::nullopt;
  return WarningLine(
      "the disk is slow to make writes durable, and every put waits for a majority of such "
      "disks; is it a network's, or do others write to it? (iostat -x 1)",
      {{"average_ms", static_cast<int64_t>(syncs.sum / 1ms / static_cast<double>(all))},
       {"writes", all}});
}

}  // namespace kvd::daemon
