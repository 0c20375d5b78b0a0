#include "server/node/transactions/errands.h"

#include <utility>

#include "server/node/core/shard.h"

namespace kvd::node {

void Errands::Send(Errand errand, Instant deadline, Done done) {
  const Shard& here = shard_.context.shard;
  const uint32_t holder = ShardOf(errand.partition, here.count);
  ++last_number_;
  if (done) awaited_[last_number_] = {errand.step, std::move(done)};
  ErrandOrder order{{here.index, last_number_}, std::move(errand), deadline};
  if (holder == here.index) return unsent_.push_back(std::move(order));
  shard_.effects.shard_mail.SendTo(holder, std::move(order));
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
