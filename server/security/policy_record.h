// The encoding of an access policy within the topology, which has the checksum.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "config/access.h"

namespace kvd::security {

inline constexpr size_t kMaxPolicyBytes = 128U << 10U;

// A format byte, the revocations and, if the policy is adopted, its rules and users. A policy with
// none of these has no bytes.
[[nodiscard]] std::string EncodePolicy(const config::AccessPolicy& policy);

// nullopt if the bytes are malformed.
[[nodiscard]] std::optional<config::AccessPolicy> DecodePolicy(std::string_view bytes);

}  // namespace kvd::security
