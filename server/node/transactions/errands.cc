#include "server/node/transactions/errands.h"

#include <utility>

#include "server/node/core/shard.h"

namespace kvd::node {

void Errands::Send(Errand errand, Instant deadline, Done done) {
  const Shard& here = shard_.context.shard;
  const uint32_t holder = ShardOf(errand.partition, here.count);
  auto& orders =
      holder == here.index ? unsent_ : shard_.effects.shard_messages[holder].errand_orders;
  ++last_number_;
  if (done) awaited_[last_number_] = {errand.step, std::move(done)};
  orders.push_back({{here.index, last_number_}, std::move(errand), deadline});
}

void Errands::Send(Errand errand, Done done) {
  const Duration patience = kPatience + 4 * shard_.replicas->Slack();
  Send(std::move(errand), shard_.context.now + patience, std::move(done));
}

void Errands::OnResult(ErrandResult result) {
  const auto awaited = awaited_.extract(result.number);
  if (!awaited) return;
  const auto& [step, done] = awaited.mapped();
  done(DecodeReply(step, std::move(result.result)));
}

void Errands::Settle() {
  for (ErrandResult& result : answers_.TakeErrandResults()) OnResult(std::move(result));
  for (ErrandOrder& order : std::exchange(unsent_, {}))
    shard_.router.AskForErrand(std::move(order));
}

}  // namespace kvd::node
