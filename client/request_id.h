// Identifies one write, so that it is applied at most once however often it is sent. The text form,
// such as 8c1e4f02:1@4407, can be passed to kvctl --request-id.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/types.h"

namespace kvd::client {

struct RequestId {
  uint64_t client = 0;    // The client's id, chosen once at random.
  uint64_t sequence = 0;  // The number of this write among the client's writes, from 1.

  // A point before the write was first sent, given as a log index or as a time issued by a node.
  // The cluster uses it to decide whether it would still remember an earlier attempt. 0: unknown.
  Index base = 0;

  // The client has finished all its writes with a lower sequence. Not part of the text form.
  uint64_t done_below = 0;

  // Returns CLIENT:SEQUENCE@BASE, with the client in hex.
  [[nodiscard]] std::string ToString() const;

  // Returns nullopt unless `text` has the form that ToString() produces.
  [[nodiscard]] static std::optional<RequestId> Parse(std::string_view text);

  friend bool operator==(const RequestId&, const RequestId&) = default;
};

}  // namespace kvd::client
