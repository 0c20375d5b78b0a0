// Serves the atomic reads and the cuts of clients. It has all partitions hold still, and then
// releases them. If none was disturbed, there was a moment at which all stood as they answered.
// Otherwise it begins again.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/node/requests/executor.h"
#include "server/node/transactions/shard_parts.h"

namespace kvd::node {

class MomentReader final : public Executor {
 public:
  explicit MomentReader(const ShardParts& shard) : shard_(shard) {}

  void Execute(Ticket ticket, Request& request) override;

 private:
  struct Part {
    std::vector<size_t> keys = {};  // Their positions in the read.
    uint32_t max_bytes = 0;
    std::optional<Held> held = {};
  };
  struct Gathering {
    Age age;
    uint64_t cut = 0;  // 0: it is a read.
    bool reserves = false;
    bool is_contended = false;
    std::map<PartitionId, Part> parts = {};
    uint32_t rounds = 0;
    uint64_t bytes = 0;  // Of the values in this round.
    size_t in_flight = 0;
    bool is_releasing = false;
    bool is_broken = false;
  };

  [[nodiscard]] Gathering Plan(const Request& request);
  void HoldAll(Ticket ticket, Gathering& gathering);
  void ReleaseAll(Ticket ticket, Gathering& gathering);
  void Send(Ticket ticket, Gathering& gathering, Errand errand);
  void OnReply(Ticket ticket, PartitionId partition, ErrandReply&& reply);
  static void Take(Gathering& gathering, Part& part, Held held);
  void EndRound(Ticket ticket, Gathering& gathering);
  void Fail(Ticket ticket, Refusal refusal);
  [[nodiscard]] static Errand ReleaseOf(const Gathering& gathering, PartitionId partition,
                                        Grant grant);
  [[nodiscard]] Values ValuesOf(Gathering& gathering, size_t keys) const;
  [[nodiscard]] static CutTokens TokensOf(const Gathering& gathering);

  const ShardParts& shard_;
  std::map<Ticket, Gathering> gatherings_;
};

}  // namespace kvd::node
