// Serves a client's atomic read from this node's own replicas, if none of its keys changes
// meanwhile. That takes one round trip and no lock. Every other read is passed to the executor that
// locks its keys.
//
// This class notes the bounds of all keys, and only then asks the shards that hold them
// (shard_lookups.h). If no key has changed since its bound, the values are those of the instant at
// which the last bound was noted.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/lookup_map.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/core/key_lookup.h"
#include "server/node/optimistic/shard_lookups.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/request_router.h"
#include "server/node/scan/read_bounds.h"

namespace kvd::node {

class OptimisticReader final : public Executor {
 public:
  // A read goes to `locking` after `max_tries` tries have met a change.
  OptimisticReader(uint32_t max_tries, const Context& context, Effects& effects,
                   const ReadBounds& bounds, RequestRouter& router, ShardLookups& own,
                   Executor& locking)
      : max_tries_(max_tries),
        context_(context),
        effects_(effects),
        bounds_(bounds),
        router_(router),
        own_(own),
        locking_(locking) {}

  void Execute(Ticket ticket, Request& request) override;
  void OnReplicaRemoved(PartitionId partition) override;
  void OnResult(KeyLookupResult result);

  // These include the work of `own`, and have its requirements.
  void Settle();
  [[nodiscard]] bool HasWork() const { return own_.HasWork(); }

  void AddTo(Counts& counts) const;

 private:
  // The latest try of a read.
  struct Try {
    uint32_t number = 0;  // Counts from 1.
    size_t awaited = 0;   // How many shards have yet to answer.
    KeyLookupResult::Outcome outcome = KeyLookupResult::Outcome::kUnchanged;
    std::vector<KeyLookup> answered = {};
  };

  void BeginTry(Ticket ticket, Request& request, uint32_t number);
  [[nodiscard]] std::optional<std::vector<KeyLookup>> PlanLookups(Ticket ticket,
                                                                  const Request& request) const;
  void EndTry(Ticket ticket, Try ended);
  [[nodiscard]] Values ValuesOf(std::vector<KeyLookup> lookups, size_t keys) const;
  void FallBack(Ticket ticket, Request& request);

  const uint32_t max_tries_;
  const Context& context_;
  Effects& effects_;
  const ReadBounds& bounds_;
  RequestRouter& router_;
  ShardLookups& own_;
  Executor& locking_;

  LookupMap<Ticket, Try> tries_;
  uint64_t accepted_ = 0;
  uint64_t fallbacks_ = 0;
};

}  // namespace kvd::node
