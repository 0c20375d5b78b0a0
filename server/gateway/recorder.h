// Tells the ActivitySampler and the AuditLog about operations. The node consumes an operation, so
// what is needed of it is kept in Notes until its answer. Most operations need none.
//
// Threading: thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/log.h"
#include "server/gateway/activity.h"
#include "server/gateway/audit.h"
#include "server/gateway/origin.h"
#include "server/node/core/operation.h"

namespace kvd::gateway {

class Recorder {
 public:
  // Only the answer to a trim says how many keys it has deleted.
  struct Trim {
    std::string identity;
    std::string host;
    std::string prefix;
  };
  struct Notes {
    std::vector<SampledAccess> sampled;
    size_t keys = 1;  // Of the operation. They share the bytes of its answer.
    std::optional<LogLine> audit;
    std::optional<Trim> trim;
  };

  Recorder(ActivitySampler& activity, AuditLog& audit) : activity_(activity), audit_(audit) {}

  // For an admitted operation. nullptr: it needs no End().
  [[nodiscard]] std::unique_ptr<Notes> Begin(const Origin& origin, const node::Operation& operation,
                                             Instant now);
  void OnResult(const Notes& notes, const node::Result& result, Instant now);  // Before End().
  void End(Notes notes, std::optional<Reason> refused, uint64_t answer_bytes);

  // For an operation that was not admitted.
  void OnRefused(const Origin& origin, const node::Operation& operation, Reason reason);

 private:
  [[nodiscard]] std::unique_ptr<Notes> TakeNotes(const Origin& origin,
                                                 const node::Operation& operation);

  ActivitySampler& activity_;
  AuditLog& audit_;
};

}  // namespace kvd::gateway
