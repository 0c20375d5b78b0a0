// Converts a Standby from and to kvd.v1.Standby or kvd.v1.SetStandbyRequest, for nodes and clients.
//
// Pure. Threading: no shared state.
#pragma once

#include "common/standby.h"
#include "common/uuid.h"

namespace kvd {

// A malformed source becomes the nil id.
template <typename Proto>
[[nodiscard]] Standby StandbyFromMessage(const Proto& in) {
  return {.prefix = in.prefix(),
          .copy_id = in.copy_id(),
          .source = Uuid::FromBytes(in.source()).value_or(Uuid{}),
          .source_name = in.source_name(),
          .is_promoted = in.promoted()};
}

template <typename Proto>
void StandbyToMessage(const Standby& in, Proto& out) {
  out.set_prefix(in.prefix);
  out.set_copy_id(in.copy_id);
  out.set_source(in.source.ToBytes());
  out.set_source_name(in.source_name);
  out.set_promoted(in.is_promoted);
}

}  // namespace kvd
