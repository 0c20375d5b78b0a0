// A log that is retained for an absent member: KVD_LOG_MIB (default 1024) of entries of 150 bytes,
// spread at random over as many groups as the argument says. Set TMPDIR to the disk to be measured.

#include <benchmark/benchmark.h>
#include <malloc.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <string>
#include <vector>

#include "common/check.h"
#include "common/random.h"
#include "server/storage/disk_check.h"
#include "server/storage/segments/changes.h"
#include "server/storage/segments/segment_log.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::storage {
namespace {

template <typename Work>
double SecondsOf(const Work& work) {
  const auto begun = std::chrono::steady_clock::now();
  work();
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - begun).count();
}

void FillLongLog(Log& log, uint32_t groups) {
  constexpr uint64_t kEntryBytes = 150;
  constexpr uint64_t kEntriesPerBatch = 2000;
  const char* mib = std::getenv("KVD_LOG_MIB");
  const uint64_t total = std::strtoull(mib != nullptr ? mib : "1024", nullptr, 10) << 20U;
  const SharedBytes payload = std::string(kEntryBytes - EntryOverheadBytes(), 'x');
  std::vector<Index> last(groups);
  std::vector<GroupWrite> writes(kEntriesPerBatch);
  Random random(1);
  for (uint64_t bytes = 0; bytes < total; bytes += kEntriesPerBatch * kEntryBytes) {
    for (GroupWrite& write : writes) {
      write.group = GroupId{static_cast<uint32_t>(random.Below(groups))};
      write.entries.assign(1, {.index = ++last[write.group.value], .term = 1, .payload = payload});
    }
    KVD_CHECK(log.Append(writes).ok(), "append");
  }
}

// Reads all entries as an owner does for a member that catches up.
void ReadInTurns(const Log& log) {
  auto groups = log.Groups().value();
  while (!groups.empty()) {
    for (GroupExtent& rest : groups) {
      rest.first += log.Read(rest.group, rest.first, rest.last, 256U << 10U).value().size();
    }
    std::erase_if(groups, [](const GroupExtent& rest) { return rest.first > rest.last; });
  }
}

void KeepEverySixteenthGroup(Log& log) {
  const auto groups = log.Groups().value();
  std::vector<Log::Prefix> prefixes;
  for (const GroupExtent& extent : groups) {
    if (extent.group.value % 16 != 0) prefixes.push_back({extent.group, extent.last});
  }
  KVD_CHECK(log.TruncatePrefixes(prefixes).ok(), "truncate");
}

void BM_LongLog(benchmark::State& state) {
  const TempDir dir;
  const std::string path = dir / "log";
  auto& figures = state.counters;
  for (auto _ : state) {
    FillLongLog(*OpenSegmentLog(path, {}).value().log, static_cast<uint32_t>(state.range(0)));
    sync();
    for (const auto& name : NamesIn(path)) ReadOnlyFile(path + "/" + name).Evict(0, UINT64_MAX);
    std::unique_ptr<Log> log;
    figures["cold_start_s"] = SecondsOf([&] { log = OpenSegmentLog(path, {}).value().log; });
    figures["heap_bytes"] = static_cast<double>(mallinfo2().uordblks);
    figures["open_files"] = static_cast<double>(NamesIn("/proc/self/fd").size());
    figures["disk_bytes"] = static_cast<double>(log->disk_bytes());
    figures["cold_read_s"] = SecondsOf([&] { ReadInTurns(*log); });
    figures["truncate_s"] = SecondsOf([&] { KeepEverySixteenthGroup(*log); });
    figures["compact_s"] = SecondsOf([&] {
      while (log->CanCompact()) KVD_CHECK(log->Compact().ok(), "compact");
    });
    figures["compacted_bytes"] = static_cast<double>(log->disk_bytes());
  }
}
BENCHMARK(BM_LongLog)->Arg(16)->Arg(256)->Arg(2048)->Iterations(1)->Unit(benchmark::kSecond);

}  // namespace
}  // namespace kvd::storage
