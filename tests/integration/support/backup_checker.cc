#include "tests/integration/support/backup_checker.h"

#include <fmt/format.h>

namespace kvd::testing {

BackupChecker::BackupChecker(KeyPlacement placement, const KeyValues& initial)
    : placement_(placement),
      initial_(ByPartition(initial)),
      writes_(placement.partitions),
      acknowledged_(placement.partitions) {}

void BackupChecker::Sending(const Write& write) {
  absl::MutexLock lock(&mu_);
  writes_[placement_.PartitionOf(write.front().key).value].push_back(write);
}

void BackupChecker::Acknowledged(const Write& write) {
  absl::MutexLock lock(&mu_);
  ++acknowledged_[placement_.PartitionOf(write.front().key).value];
}

BackupChecker::Moment BackupChecker::Now() const {
  absl::MutexLock lock(&mu_);
  Moment now{.sent = {}, .acknowledged = acknowledged_};
  for (const auto& writes : writes_) now.sent.push_back(writes.size());
  return now;
}

std::vector<std::string> BackupChecker::Check(const KeyValues& restored, const Moment& began,
                                              const Moment& ended) const {
  std::vector<std::string> faults;
  const std::vector<KeyValues> found = ByPartition(restored);
  for (size_t partition = 0; partition < found.size(); ++partition) {
    const size_t first = began.acknowledged[partition];
    const size_t last = ended.sent[partition];
    if (WasEver(partition, found[partition], first, last)) continue;
    const bool old = WasEver(partition, found[partition], 0, first);
    faults.push_back(fmt::format("partition {} {}: its {} keys are not those after {} to {} writes",
                                 partition, old ? "is too old" : "was never so",
                                 found[partition].size(), first, last));
  }
  return faults;
}

std::vector<KeyValues> BackupChecker::ByPartition(const KeyValues& contents) const {
  std::vector<KeyValues> partitions(placement_.partitions);
  for (const auto& [key, value] : contents)
    partitions[placement_.PartitionOf(key).value][key] = value;
  return partitions;
}

bool BackupChecker::WasEver(size_t partition, const KeyValues& contents, size_t first,
                            size_t last) const {
  absl::MutexLock lock(&mu_);
  KeyValues state = initial_[partition];
  for (size_t applied = 0; applied < last; ++applied) {
    if (applied >= first && state == contents) return true;
    for (const client::BatchItem& item : writes_[partition][applied]) {
      state.erase(item.key);
      if (item.value) state.emplace(item.key, *item.value);
    }
  }
  return state == contents;
}

}  // namespace kvd::testing
