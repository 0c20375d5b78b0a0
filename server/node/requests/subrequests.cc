#include "server/node/requests/subrequests.h"

#include <chrono>
#include <utility>

#include "server/node/core/shard.h"
#include "server/topology/reports.h"

namespace kvd::node {

void Subrequests::Send(Operation operation, Instant deadline, Done done) {
  const PartitionId partition = context_.PartitionFor(operation);
  SendTo(partition, std::move(operation), deadline, std::move(done));
}

void Subrequests::SendToSystemGroup(Operation operation, Done done) {
  constexpr Duration kTimeout = std::chrono::seconds(5);
  SendTo(topology::kSystemPartition, std::move(operation), context_.now + kTimeout,
         std::move(done));
}

void Subrequests::SendTo(PartitionId partition, Operation&& operation, Instant deadline,
                         Done&& done) {
  const Shard& here = context_.shard;
  ++last_number_;
  if (done) callbacks_.try_emplace(last_number_, std::move(done));
  Subrequest request{{here.index, last_number_}, partition, std::move(operation), deadline};
  if (here.Holds(partition)) return unrouted_.push_back(std::move(request));
  effects_.shard_mail.SendTo(ShardOf(partition, here.count), std::move(request));
}

void Subrequests::OnResult(SubrequestResult result) {
  if (const auto done = callbacks_.extract(result.number)) done.mapped()(std::move(result.result));
}

void Subrequests::Settle() {
  for (SubrequestResult& result : answers_.TakeLocalResults()) OnResult(std::move(result));
  for (Subrequest& request : std::exchange(unrouted_, {})) router_.OnSubrequest(std::move(request));
}

}  // namespace kvd::node
