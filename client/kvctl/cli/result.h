// What every command of kvctl, and every step of one, returns: a value or a Failure. The caller
// passes a failure on with KVD_RETURN_IF_ERROR or KVD_ASSIGN_OR_RETURN, and Session::Report()
// prints it.
//
// Threading: no shared state.
#pragma once

#include <concepts>
#include <expected>
#include <utility>
#include <variant>

#include "client/error.h"
#include "client/kvctl/cli/exit_code.h"
#include "client/kvctl/cli/failure.h"
#include "common/check.h"
#include "common/status.h"

namespace kvd::kvctl {

// Either a T or a Failure. Result<> is for functions that return nothing on success.
template <typename T = std::monostate>
class [[nodiscard]] Result {
 public:
  // The constructors are implicit, so that a function can return a value or an error directly.
  Result(T value) : held_(std::in_place, std::move(value)) {}
  Result(Failure failure) : held_(std::unexpect, std::move(failure)) {}
  Result(const client::Error& error) : Result(FromError(error)) {}
  template <std::same_as<std::monostate> NoValue>
  Result(const Result<NoValue>& failed) : Result(failed.status()) {}  // REQUIRES: !failed.ok().

  [[nodiscard]] bool ok() const { return held_.has_value(); }
  [[nodiscard]] ExitCode exit_code() const { return ok() ? ExitCode::kDone : status().exit_code; }

  // The failure. Named as in StatusOr, so that KVD_ASSIGN_OR_RETURN works. REQUIRES: !ok().
  [[nodiscard]] const Failure& status() const {
    KVD_CHECK(!ok(), "status() of a result that has a value");
    return held_.error();
  }

  // REQUIRES: ok().
  const T& operator*() const& { return held_.value(); }
  T& operator*() & { return held_.value(); }
  T&& operator*() && { return std::move(held_.value()); }
  const T* operator->() const { return &**this; }
  T* operator->() { return &**this; }

 private:
  std::expected<T, Failure> held_;
};

inline Result<> Ok() {
  return std::monostate();
}

// Ends a command with `code` and no message, because its output has said what is wrong.
inline Result<> ExitWith(ExitCode code) {
  return code == ExitCode::kDone ? Ok() : Failure{.exit_code = code};
}

inline Result<> FromLocal(const Status& status) {
  return status.ok() ? Ok() : LocalFailure(status);
}

template <typename T>
Result<T> FromLocal(StatusOr<T> local) {
  if (!local.ok()) return LocalFailure(local.status());
  return *std::move(local);
}

}  // namespace kvd::kvctl
