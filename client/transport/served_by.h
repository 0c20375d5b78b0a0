// Reads from an answer what the engine learns from it.
//
// Pure. Threading: no shared state.
#pragma once

#include "client/codec/decode.h"
#include "client/engine/events.h"

namespace kvd::client {

// The result points into `answer`.
[[nodiscard]] inline ServedBy ServedByOf(const v1::PipelineResponse::Answer& answer) {
  const Summary summary = SummaryOf(answer);
  return {.partition = PartitionId{summary.served->partition()},
          .owner = summary.served->owner(),
          .was_forwarded = summary.served->hops() != 0,
          .version = summary.version};
}

}  // namespace kvd::client
