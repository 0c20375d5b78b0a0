// Parses and validates a request, as the services and the gateway do.
#pragma once

#include <optional>
#include <variant>

#include "server/node/core/validation.h"
#include "server/rpc/codec/convert.h"

namespace kvd::rpc {

[[nodiscard]] inline std::optional<Refusal> WhyRefused(const Asked& asked) {
  const auto* operation = std::get_if<node::Operation>(&asked);
  return operation != nullptr ? node::Validate(*operation) : std::get<Refusal>(asked);
}

}  // namespace kvd::rpc
