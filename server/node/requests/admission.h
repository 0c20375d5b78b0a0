// Decides which operations a node accepts: those within the size limits, as long as the node is
// serving and has memory for them.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <optional>

#include "common/clock.h"
#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/core/settings.h"
#include "server/topology/founding.h"

namespace kvd::node {

class Admission {
 public:
  Admission(const RequestLimits& limits, const Context& context, const topology::Founding& founding)
      : limits_(limits), context_(context), founding_(founding) {}

  void SetLimits(const RequestLimits& limits) { limits_ = limits; }
  [[nodiscard]] const RequestLimits& limits() const { return limits_; }

  // Refuses all further operations, because the node is stopping or was removed.
  void Close() { is_open_ = false; }

  // Returns a refusal, or nullopt to accept the operation. `in_flight`: the bytes of all accepted
  // operations, in all shards.
  [[nodiscard]] std::optional<Refusal> Refuse(const Operation& operation, uint64_t in_flight,
                                              bool is_forward = false) const;

  // Returns a refusal if the node does not serve, or if the watched key is invalid.
  [[nodiscard]] std::optional<Refusal> Refuse(const WatchRequest& watch) const;

  [[nodiscard]] std::optional<Refusal> Refuse(NodeId peer, const Forward& forward,
                                              uint64_t in_flight) const;

 private:
  [[nodiscard]] std::optional<Refusal> RefuseAll() const;
  [[nodiscard]] std::optional<Refusal> RefuseSizes(const Operation& operation,
                                                   bool is_forward) const;
  [[nodiscard]] std::optional<Refusal> RefuseEdit(const KeyWrite& write, bool is_forward) const;

  RequestLimits limits_;
  const Context& context_;
  const topology::Founding& founding_;
  bool is_open_ = true;
};

}  // namespace kvd::node
