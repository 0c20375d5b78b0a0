#include "server/rpc/transport/relay_queue.h"

#include <utility>

#include "server/runtime/effect_lock.h"
#include "server/runtime/thread_name.h"

namespace kvd::rpc {

RelayQueue::RelayQueue(std::function<void()> on_batch)
    : grpc::CompletionQueue(grpc_completion_queue_attributes{GRPC_CQ_CURRENT_VERSION, GRPC_CQ_NEXT,
                                                             GRPC_CQ_NON_POLLING, nullptr}),
      on_batch_(std::move(on_batch)),
      thread_([this] { Run(); }) {}

RelayQueue::~RelayQueue() {
  Shutdown();
  thread_.join();
}

void RelayQueue::Run() {
  runtime::NameThread("kvd-relay");
  for (Completed completed; Next(&completed.tag, &completed.ok);) {
    if (Add(completed)) on_batch_();
  }
}

bool RelayQueue::Add(Completed completed) {
  const runtime::EffectLock lock(&mu_);
  batch_.push_back(completed);
  return batch_.size() == 1;
}

std::vector<RelayQueue::Completed> RelayQueue::TakeBatch() {
  const runtime::EffectLock lock(&mu_);
  return std::exchange(batch_, {});
}

}  // namespace kvd::rpc
