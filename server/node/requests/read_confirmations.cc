#include "server/node/requests/read_confirmations.h"

#include "server/node/requests/roll_calls.h"

namespace kvd::node {

std::vector<Ticket> ReadConfirmations::Begin(Instant now) {
  begin_at_ = now + RollCalls::kGatherFor;
  return std::exchange(next_, {});
}

raft::ReadId ReadConfirmations::Await(Ticket read) {
  const raft::ReadId id{++last_id_};
  in_flight_.emplace_hint(in_flight_.end(), id, read);
  return id;
}

std::optional<Ticket> ReadConfirmations::End(raft::ReadId id) {
  const auto ended = in_flight_.extract(id);
  return ended ? std::optional(ended.mapped()) : std::nullopt;
}

}  // namespace kvd::node
