#include "server/raft/local_log.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/sabotage.h"

namespace kvd::raft {
namespace {

// Followers normally apply entries in batches. An entry with at least this many payload bytes, such
// as one that deletes many keys, is applied without delay, because batching would gain little.
constexpr size_t kLargePayload = 512;

Configuration DecodeOwn(const storage::LogEntry& entry) {
  StatusOr<Configuration> configuration = DecodeConfiguration(entry.payload);
  KVD_CHECK(configuration.ok(), kvd::Message(configuration.status()));
  return *std::move(configuration);
}

}  // namespace

LocalLog::LocalLog(const Replica::Options& options, const Restored& restored)
    : options_(options),
      entries_(restored, options.cache_bytes),
      configurations_(restored.applied, restored.configuration),
      known_from_(restored.is_configuration_lost ? restored.applied + 1 : 0),
      durability_(restored.last),
      commit_(restored.applied),
      handed_out_(restored.applied),
      needed_after_(restored.first - 1) {
  for (const storage::LogEntry& entry : restored.tail) {
    if (entry.kind == storage::EntryKind::kConfiguration) {
      configurations_.Append(entry.index, DecodeOwn(entry));
    }
  }
}

std::optional<Index> LocalLog::NeededAfter() const {
  return needed_after_ >= entries_.first() - 1 ? needed_after_ : std::nullopt;
}

// A leader that has restarted asks for its whole log, which may begin before this one. If nobody
// needed those entries so far, this log is still of use.
void LocalLog::SetNeededAfter(std::optional<Index> index) {
  if (index && NeededAfter()) index = std::max(*index, entries_.first() - 1);
  needed_after_ = index;
}

void LocalLog::RestoreConfiguration(Configuration configuration) {
  KVD_CHECK_OP(<, configuration_index(), known_from_);
  configurations_ = ConfigurationHistory(configuration_index(), std::move(configuration));
  known_from_ = 0;
}

void LocalLog::Append(storage::LogEntry entry) {
  if (entry.kind == storage::EntryKind::kConfiguration) {
    configurations_.Append(entry.index, DecodeOwn(entry));
  }
  if (entry.payload.size() >= kLargePayload) apply_now_ = entry.index;
  entries_.Append(std::move(entry));
  durability_.Appended(entries_.last());
}

void LocalLog::Take(const std::vector<storage::LogEntry>& entries) {
  const auto differs = [this](const storage::LogEntry& entry) {
    return entries_.TermAt(entry.index) != entry.term;
  };
  const auto first = std::ranges::find_if(entries, differs);
  if (first == entries.end()) return;
  if (first->index <= last()) TruncateFrom(first->index);
  std::for_each(first, entries.end(), [this](const storage::LogEntry& entry) { Append(entry); });
}

void LocalLog::TruncateFrom(Index from) {
  KVD_CHECK_OP(>, from, commit_);
  entries_.TruncateFrom(from);
  durability_.TruncateFrom(from);
  if (configurations_.index() >= from) configurations_.TruncateFrom(from);
  handed_out_ = std::min(handed_out_, from - 1);  // Matters only if a test breaks a rule.
}

void LocalLog::CommitTo(Index index) {
  if (index <= commit_) return;
  KVD_CHECK_OP(<=, index, last());
  commit_ = index;
  configurations_.ForgetBelow(commit_);
}

void LocalLog::ApplySoon() {
  apply_now_ = std::max(apply_now_, commit_);
}

// The last index that may be applied now. No further entries are released while a snapshot is being
// installed, because entries that the snapshot replaces must not be applied after it.
Index LocalLog::HandOutLimit(bool is_follower) const {
  if (IsInstalling()) return handed_out_;
  const Index decided = IsBroken(Rule::kRaftApplyBeforeCommit) ? last() : commit_;
  const Index limit = std::min(decided, durability_.durable());
  const bool waits = is_follower && handed_out_ >= std::min(limit, apply_now_) &&
                     limit < handed_out_ + options_.applied_together;
  return waits ? handed_out_ : limit;
}

bool LocalLog::HasCommitted(bool is_follower) const {
  return handed_out_ < HandOutLimit(is_follower);
}

std::vector<storage::LogEntry> LocalLog::TakeCommitted(bool is_follower) {
  const Index limit = HandOutLimit(is_follower);
  return entries_.Range(std::exchange(handed_out_, limit) + 1, limit);
}

Write LocalLog::TakeWrite(const storage::HardState& hard_state) {
  const Durability::Plan plan = durability_.Begin();
  Write write{.number = plan.number, .write = {.group = options_.group}};
  if (plan.hard_state) write.write.hard_state = hard_state;
  write.write.entries = entries_.Range(plan.from, plan.to);
  write.write.reset = plan.reset;
  return write;
}

void LocalLog::OnApplied(Index index) {
  KVD_CHECK(index <= handed_out_ || IsBroken(Rule::kRaftApplyBeforeCommit),
            "only what was handed out can be applied");
  entries_.Applied(std::min(index, last()));
}

void LocalLog::BeginInstall(const SnapshotPoint& snapshot) {
  installing_ = snapshot;
  install_reported_ = false;
}

const SnapshotPoint& LocalLog::TakeInstall() {
  install_reported_ = true;
  return *installing_;
}

void LocalLog::OnInstalled(const SnapshotPoint& snapshot) {
  KVD_CHECK(installing_ == snapshot, "what was asked for is what was installed");
  installing_.reset();
  entries_.Reset({snapshot.index, snapshot.term});
  configurations_ = ConfigurationHistory(snapshot.index, snapshot.configuration);
  durability_.Reset(snapshot.index, snapshot.term);
  commit_ = snapshot.index;
  handed_out_ = snapshot.index;
}

SnapshotPoint LocalLog::OnInstallFailed() {
  KVD_CHECK(installing_.has_value(), "an installation was asked for");
  return *std::exchange(installing_, std::nullopt);
}

}  // namespace kvd::raft
