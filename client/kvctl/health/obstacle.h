// The answer of a check that did not pass: why a node may not stop, or a cluster is not ready.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>

namespace kvd::kvctl {

struct Obstacle {
  enum class Kind : uint8_t {
    kTemporary,         // It may go away while the caller waits.
    kUnknownPlacement,  // Likewise. The survey does not show that no replica is being moved.
    kUnknownNode,       // The cluster has no member of that name.
    kNoSpare,           // Even with all replicas complete, some key cannot do without the node.
    kUntestable,        // With these settings, kvctl cannot ask the members.
  };

  Kind kind = Kind::kTemporary;
  std::string what{};  // "n3 has yet to get 2 snapshots"
  std::string next{};  // What the operator can do. May be empty.

  [[nodiscard]] bool is_permanent() const {
    return kind == Kind::kUnknownNode || kind == Kind::kNoSpare || kind == Kind::kUntestable;
  }
  [[nodiscard]] std::string text() const { return next.empty() ? what : what + "; " + next; }
};

}  // namespace kvd::kvctl
