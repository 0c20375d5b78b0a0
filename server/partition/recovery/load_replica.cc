#include "server/partition/recovery/load_replica.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace kvd::partition {
namespace {

using TermStart = raft::Restored::TermStart;

constexpr uint64_t kReadBytes = 4U << 20U;

Status Contradiction(const storage::GroupExtent& extent, const storage::AppliedRecord& applied) {
  return MakeStatus(
      StatusCode::kDataLoss,
      fmt::format("the data is applied up to {} of term {}, the log holds {} to {}, "
                  "the last of term {}: one of them is not this node's own",
                  applied.index, applied.term, extent.first, extent.last, extent.last_term));
}

bool CameBySnapshot(const storage::AppliedRecord& applied) {
  return applied.index > 0 && applied.index == applied.snapshot_index;
}

// Begins with the term of the entry before the log.
StatusOr<std::vector<TermStart>> LoadTerms(const storage::Log& log,
                                           const storage::GroupExtent& extent) {
  std::vector<TermStart> terms = {{.from = extent.first - 1, .term = extent.previous_term}};
  for (const auto& [from, term] : log.TermsOf(extent.group)) {
    if (term < terms.back().term) {
      return MakeStatus(StatusCode::kDataLoss,
                        fmt::format("log entry {} is of term {}, the one before it of {}", from,
                                    term, terms.back().term));
    }
    if (term > terms.back().term) terms.push_back({.from = from, .term = term});
  }
  return terms;
}

// REQUIRES: the applied entry is not before the first of `restored.terms`.
bool LogMatches(const raft::Restored& restored, const storage::AppliedRecord& applied) {
  const auto above = std::ranges::upper_bound(restored.terms, applied.index, {}, &TermStart::from);
  return applied.index <= restored.last && std::prev(above)->term == applied.term;
}

// Reads the entries that are not applied. The applied ones may be many GiB.
Status LoadTail(const storage::Log& log, GroupId group, LoadedReplica& loaded) {
  raft::Restored& restored = loaded.restored;
  while (restored.applied + loaded.entries < restored.last) {
    const Index next = restored.applied + loaded.entries + 1;
    KVD_ASSIGN_OR_RETURN(auto entries, log.Read(group, next, restored.last, kReadBytes));
    loaded.entries += entries.size();
    for (storage::LogEntry& entry : entries) {
      loaded.bytes += entry.payload.size();
      restored.tail.push_back(std::move(entry));
    }
  }
  return OkStatus();
}

// Handles data from a snapshot that the log does not reflect yet. Sets `loaded.reset` to the write
// that restarts the log after the snapshot, and `loaded.restored` to the state after that write.
void ResetTo(const storage::AppliedRecord& applied, const storage::GroupExtent& extent,
             LoadedReplica& loaded) {
  storage::GroupWrite reset{.group = extent.group};
  reset.reset = {.index = applied.index, .term = applied.term};
  if (extent.hard_state.term < applied.term) {
    // The crash came before the snapshot's term was saved. A vote is sent only after its term is
    // saved, so this replica has not voted in that term.
    reset.hard_state = {.term = applied.term, .voted_for = {}};
    loaded.restored.hard_state = *reset.hard_state;
  }
  loaded.reset = std::move(reset);
  loaded.restored.first = applied.index + 1;
  loaded.restored.last = applied.index;
  loaded.restored.terms = {{.from = applied.index, .term = applied.term}};
  loaded.restored.tail.clear();
}

}  // namespace

StatusOr<LoadedReplica> LoadReplica(const storage::Log& log, const storage::GroupExtent& extent,
                                    const storage::AppliedRecord& applied,
                                    const raft::Configuration& initial) {
  if (applied.index + 1 < extent.first) return Contradiction(extent, applied);

  LoadedReplica loaded;
  KVD_ASSIGN_OR_RETURN(loaded.restored.terms, LoadTerms(log, extent));
  loaded.restored.hard_state = extent.hard_state;
  loaded.restored.applied = applied.index;
  loaded.restored.first = extent.first;
  loaded.restored.last = extent.last;
  loaded.restored.configuration = initial;
  if (!applied.configuration.empty()) {
    KVD_ASSIGN_OR_RETURN(loaded.restored.configuration,
                         raft::DecodeConfiguration(applied.configuration));
  }
  KVD_RETURN_IF_ERROR(LoadTail(log, extent.group, loaded));
  if (LogMatches(loaded.restored, applied)) return loaded;
  if (!CameBySnapshot(applied)) return Contradiction(extent, applied);
  ResetTo(applied, extent, loaded);
  return loaded;
}

}  // namespace kvd::partition
