// The standbys of a cluster (common/standby.h) as the topology holds them, and how they change.
//
// Pure. Threading: values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "common/refusal.h"
#include "common/standby.h"

namespace kvd::topology {

struct Standbys {
  static constexpr size_t kMaxEntries = 64;
  static constexpr size_t kMaxBarred = 1024;

  uint32_t revision = 0;  // Counts the changes.

  // Oldest first. No two overlap. A promoted one stays until its keys or its place are needed, so
  // that a repeated promotion can be told from a mistyped one.
  std::vector<Standby> entries = {};

  // The ids of the latest copies whose standby was promoted or taken over, oldest first.
  std::vector<uint64_t> barred = {};

  [[nodiscard]] const Standby* Find(uint64_t copy_id) const;
  [[nodiscard]] std::optional<Refusal> RefuseIfBarred(uint64_t copy_id) const;

  friend bool operator==(const Standbys&, const Standbys&) = default;
};

// Begins or promotes a standby, as kvd.v1.Admin.SetStandby says. Returns `held` if that is done.
[[nodiscard]] std::variant<Standbys, Refusal> WithStandby(Standbys held, const Standby& wanted);

}  // namespace kvd::topology
