#include "server/node/watch/applied_through.h"

#include <algorithm>
#include <string_view>

#include "common/sabotage.h"

namespace kvd::node {

std::optional<Instant> AppliedThrough(const LocalReplica& replica, const LockTable& locks,
                                      const WatchQuery& query, Instant now) {
  if (IsBroken(Rule::kAsOfIsNow)) return now;
  const raft::Replica& raft = replica.raft();
  std::optional<Instant> through = replica.Reigns() ? raft.ConfirmedAt(now) : std::nullopt;
  if (!through) return std::nullopt;
  if (replica.applied() < raft.last()) {
    const auto next = replica.Trace(replica.applied() + 1);
    if (!next) return std::nullopt;
    through = std::min(*through, next->proposed);
  }
  const partition::Transactions& open = locks.Of(replica.partition());
  if (!open.has_locks()) return through;
  // An intent of an earlier owner may have been committed before this replica learned of it.
  open.ForEachWriterIn(query.range(), [&](std::string_view, const partition::Intent& intent) {
    if (raft.TermAt(intent.vote) != raft.term()) through.reset();
    if (through) through = std::min(*through, locks.Since(replica.partition(), intent.vote));
  });
  return through;
}

}  // namespace kvd::node
