// Caches the refusals that the system group's leader has returned for join requests, so that this
// node can answer repeated requests.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <deque>
#include <optional>

#include "common/clock.h"
#include "common/refusal.h"
#include "common/uuid.h"

namespace kvd::topology {

class JoinRefusals {
 public:
  // Replaces the refusal of `node`; nullopt clears it. A full cache evicts its oldest entry.
  void Set(const Uuid& node, std::optional<Refusal> refusal, Instant now);

  // The cached refusal of the join request of `node`; nullopt if there is none or it has expired.
  [[nodiscard]] std::optional<Refusal> Find(const Uuid& node, Instant now) const;

 private:
  struct Entry {
    Uuid node;
    Refusal refusal;
    Instant since;
  };

  std::deque<Entry> entries_;  // The cached refusals, oldest first.
};

}  // namespace kvd::topology
