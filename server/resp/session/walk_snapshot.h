// The snapshot from which KEYS or DBSIZE reads a range that is too long for one page.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "common/key_range.h"
#include "common/refusal.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class WalkSnapshot {
 public:
  using Taken = absl::AnyInvocable<void(std::optional<Refusal>)>;

  explicit WalkSnapshot(Backend& backend) : backend_(backend) {}

  // Takes a snapshot in place of the present one. It does not check the rights of any caller.
  // REQUIRES: this object lives until `taken` is called.
  void Take(KeyRange range, Taken taken);

  // Whether `refusal` of a page says that the snapshot is lost, and the walk should begin again
  // with another one. That happens only a few times between two calls of Release().
  [[nodiscard]] bool ShouldRetake(const Refusal& refusal) const;

  // Does nothing if there is no snapshot.
  void Release();

  // For node::ScanRequest::snapshot_token. It is empty if there is no snapshot.
  [[nodiscard]] const std::string& token() const { return token_; }

 private:
  void Drop();

  Backend& backend_;
  std::string token_;
  int taken_ = 0;
};

}  // namespace kvd::resp
