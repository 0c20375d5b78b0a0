// Sends errands to the owners of their partitions, through the shard that holds the partition, and
// calls back with each reply. Both happen in Settle(), so no caller is ever re-entered.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <vector>

#include "common/lookup_map.h"
#include "server/node/core/errand_work.h"
#include "server/node/requests/request_answers.h"
#include "server/node/transactions/shard_parts.h"

namespace kvd::node {

class Errands {
 public:
  using Done = std::function<void(ErrandReply&&)>;

  // The time for an errand that no client waits for.
  static constexpr Duration kPatience = std::chrono::seconds(1);

  Errands(const ShardParts& shard, RequestAnswers& answers) : shard_(shard), answers_(answers) {}

  // `done`, if set, is called exactly once, with a refusal if the deadline passes.
  void Send(Errand errand, Instant deadline, Done done);
  void Send(Errand errand, Done done = nullptr);

  void OnResult(ErrandResult result);

  [[nodiscard]] bool HasWork() const { return !unsent_.empty() || answers_.has_errand_results(); }
  void Settle();

 private:
  struct Awaited {
    Errand::Step step;
    Done done;
  };

  const ShardParts& shard_;
  RequestAnswers& answers_;
  std::vector<ErrandOrder> unsent_;
  LookupMap<uint64_t, Awaited> awaited_;
  uint64_t last_number_ = 0;
};

}  // namespace kvd::node
