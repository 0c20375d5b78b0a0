#include "server/partition/reads/difference.h"

#include <algorithm>
#include <set>

#include "server/partition/command.h"
#include "server/partition/edit.h"

namespace kvd::partition {
namespace {

// A log that is retained for an absent member is too long to be searched whole for one key.
constexpr uint64_t kMaxSearchedEntries = uint64_t{1} << 20U;
constexpr uint64_t kSearchedBytesAtATime = uint64_t{256} << 10U;

// The Prepare entry that has the items which `command` writes; 0 if it has them itself.
Index PreparedAt(const Command& command, PartitionId partition) {
  if (const auto* finish = command.phase_as<Finish>()) return finish->vote;
  const auto* decide = command.phase_as<Decide>();
  if (decide == nullptr) return 0;
  const auto vote = std::ranges::find(decide->votes, partition, &Vote::partition);
  return vote == decide->votes.end() ? 0 : vote->index;
}

// Its methods fail with OUT_OF_RANGE if there is no difference to be had.
class ChangeSearch {
 public:
  ChangeSearch(const storage::Log& log, Index snapshot_index, const VersionSpan& span,
               const std::function<void()>& between_steps)
      : log_(log), snapshot_index_(snapshot_index), span_(span), between_steps_(between_steps) {}

  Status FollowVersions() {
    Version version = span_.until;
    while (version > span_.since) {
      KVD_ASSIGN_OR_RETURN(Command command, CommandAt(version));
      if (const Index vote = PreparedAt(command, span_.partition); vote != 0) {
        KVD_ASSIGN_OR_RETURN(command, CommandAt(vote));
      }
      const KeyWrite* write = WriteIn(command);
      if (write == nullptr || write->if_version >= version) return GiveUp();
      KVD_RETURN_IF_ERROR(Add(*write));
      if (!write->if_version) return AddAllBefore(version);
      version = *write->if_version;
    }
    return version == span_.since ? OkStatus() : GiveUp();
  }

  [[nodiscard]] const std::set<PartNumber>& numbers() const { return numbers_; }

 private:
  static Status GiveUp() { return MakeStatus(StatusCode::kOutOfRange, "no difference"); }

  // A touch without a condition breaks the chain. Any edit before it may have taken effect.
  Status AddAllBefore(Index end) {
    if (end - span_.since > kMaxSearchedEntries) return GiveUp();
    for (Index next = span_.since + 1; next < end;) {
      KVD_ASSIGN_OR_RETURN(const auto entries, ReadSome(next, end - 1));
      for (const storage::LogEntry& entry : entries) {
        KVD_ASSIGN_OR_RETURN(const Command command, CommandIn(entry));
        if (const KeyWrite* write = WriteIn(command)) KVD_RETURN_IF_ERROR(Add(*write));
      }
      next += entries.size();
    }
    return OkStatus();
  }

  // A key that has lost its parts gets new ones only by an edit with another base. So puts and
  // deletions need no attention.
  Status Add(const KeyWrite& write) {
    if (write.action != KeyWrite::Action::kEdit) return OkStatus();
    const auto edit = DecodeEdit(write.value);
    if (!edit || edit->base != Edit::Base::kKey) return GiveUp();
    for (const PartChange& change : edit->parts) numbers_.insert(change.number);
    return numbers_.size() <= kMaxChangedParts ? OkStatus() : GiveUp();
  }

  [[nodiscard]] StatusOr<std::vector<storage::LogEntry>> ReadSome(Index from, Index to) const {
    if (from <= snapshot_index_) return GiveUp();
    auto entries = log_.Read(GroupOf(span_.partition), from, to, kSearchedBytesAtATime);
    if (storage::AreEntriesLost(entries.status())) return GiveUp();
    return entries;
  }

  [[nodiscard]] StatusOr<Command> CommandAt(Index index) const {
    KVD_ASSIGN_OR_RETURN(const auto entries, ReadSome(index, index));
    return CommandIn(entries.front());
  }

  [[nodiscard]] StatusOr<Command> CommandIn(const storage::LogEntry& entry) const {
    between_steps_();
    if (entry.kind != storage::EntryKind::kCommand || entry.payload.empty()) return Command();
    return DecodeCommand(entry.payload);
  }

  [[nodiscard]] const KeyWrite* WriteIn(const Command& command) const {
    const auto found = std::ranges::find(command.mutation.writes, span_.key, &KeyWrite::key);
    return found == command.mutation.writes.end() ? nullptr : &*found;
  }

  const storage::Log& log_;
  const Index snapshot_index_;
  const VersionSpan& span_;
  const std::function<void()>& between_steps_;
  std::set<PartNumber> numbers_;
};

}  // namespace

StatusOr<std::optional<std::vector<PartNumber>>> FindChangedParts(
    const storage::Log& log, Index snapshot_index, const VersionSpan& span,
    const std::function<void()>& between_steps) {
  ChangeSearch search(log, snapshot_index, span, between_steps);
  const Status searched = search.FollowVersions();
  if (searched.code() == StatusCode::kOutOfRange) return std::nullopt;
  KVD_RETURN_IF_ERROR(searched);
  return std::vector(search.numbers().begin(), search.numbers().end());
}

}  // namespace kvd::partition
