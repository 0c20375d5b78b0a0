#include "server/resp/session/wait.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "common/key_placement.h"
#include "server/resp/commands/errors.h"
#include "server/resp/session/server_state.h"

namespace kvd::resp {
namespace {

// A further replica adds nothing to the safety of a write, so it is not worth a long wait.
constexpr int64_t kLongestWaitMs = 800;

class ReplicaWait : public std::enable_shared_from_this<ReplicaWait> {
 public:
  ReplicaWait(const ServerContext& context, int64_t wanted, Respond respond)
      : backend_(context.backend),
        written_(context.client.written),
        assured_(backend_.cluster().replicas / 2),
        all_(backend_.cluster().replicas - 1),
        wanted_(std::min(wanted, all_)),
        respond_(std::move(respond)) {}

  void Start(Duration timeout) {
    for (uint32_t at = 0; at < written_.size(); ++at) {
      if (written_[at]) counts_[PartitionId{at}] = assured_;
    }
    lacking_ = counts_.size();
    for (const auto& [partition, count] : counts_) Ask({partition}, std::chrono::milliseconds(1));
    backend_.After(timeout, [self = shared_from_this()] { self->End(); });
  }

 private:
  void Ask(node::CountReplicas question, Duration pause) {
    if (respond_ == nullptr) return;
    backend_.Ask(std::nullopt, question,
                 [=, self = shared_from_this()](const node::Result& result) {
                   self->OnAnswer(question, pause, result);
                 });
  }

  // Later questions keep the index of the first answer, or other writers would be waited for too.
  void OnAnswer(node::CountReplicas question, Duration pause, const node::Result& result) {
    constexpr Duration kLongestPause = std::chrono::milliseconds(100);
    int64_t& count = counts_.at(question.partition);
    if (const auto* counted = std::get_if<node::Written>(&result)) {
      question.index = counted->version;
      count = std::clamp(*counted->number - 1, assured_, all_);
    }
    if (count < wanted_) {
      return backend_.After(pause, [=, self = shared_from_this()] {
        self->Ask(question, std::min(2 * pause, kLongestPause));
      });
    }
    if (--lacking_ == 0) End();
  }

  void End() {
    if (respond_ == nullptr) return;
    int64_t lowest = all_;
    for (const auto& [partition, count] : counts_) {
      lowest = std::min(lowest, count);
      if (count == all_) written_[partition.value] = false;
    }
    std::exchange(respond_, nullptr)(Reply::Integer(lowest));
  }

  Backend& backend_;
  std::vector<bool>& written_;  // `respond_` keeps it alive.
  const int64_t assured_;
  const int64_t all_;
  const int64_t wanted_;
  Respond respond_;  // nullptr after the end.
  std::map<PartitionId, int64_t> counts_;
  size_t lacking_ = 0;
};

}  // namespace

void WaitForReplicas(const Words& words, const ServerContext& context, Respond respond) {
  const auto wanted = ToInteger(words[1]);
  const auto timeout_ms = ToInteger(words[2]);
  if (!wanted || !timeout_ms) return respond(NotAnInteger());
  const ClusterFacts cluster = context.backend.cluster();
  const int64_t assured = cluster.replicas / 2;
  if (*wanted <= assured || assured + 1 >= cluster.replicas)
    return respond(Reply::Integer(assured));
  if (std::ranges::count(context.client.written, true) == 0) {
    return respond(Reply::Integer(ReachableReplicas(context)));
  }
  const int64_t ms = *timeout_ms > 0 ? std::min(*timeout_ms, kLongestWaitMs) : kLongestWaitMs;
  std::make_shared<ReplicaWait>(context, *wanted, std::move(respond))
      ->Start(std::chrono::milliseconds(ms));
}

void NoteWritten(const Task& task, const ClusterFacts& cluster, Client& client) {
  if (!cluster.is_known()) return;
  std::vector<bool>& written = client.written;
  written.resize(cluster.partitions);
  if (task.has(kFlushes)) written.assign(cluster.partitions, true);
  const KeyPlacement placement{cluster.partitions, cluster.has_key_tags};
  for (const std::string_view key : task.keys) written[placement.PartitionOf(key).value] = true;
  for (const PartitionId partition : task.committed_in) written[partition.value] = true;
}

uint32_t ReachableReplicas(const ServerContext& context) {
  const ClusterFacts cluster = context.backend.cluster();
  const MasterElection& election = context.server.election;
  const auto left = static_cast<int64_t>(cluster.replicas + election.heard()) -
                    static_cast<int64_t>(election.members());
  return static_cast<uint32_t>(std::max<int64_t>(cluster.replicas / 2, left - 1));
}

}  // namespace kvd::resp
