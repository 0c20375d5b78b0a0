// A value or an Error. Every network operation of the client library returns a Result.
//
// Threading: no shared state.
#pragma once

#include <utility>
#include <variant>

#include "client/error.h"
#include "common/check.h"

namespace kvd::client {

template <typename T>
class [[nodiscard]] Result {
 public:
  // Implicit, so that a function can return a T or an Error.
  Result(T value) : held_(std::in_place_index<0>, std::move(value)) {}
  Result(Error error) : held_(std::in_place_index<1>, std::move(error)) {}

  [[nodiscard]] bool ok() const { return held_.index() == 0; }

  // REQUIRES: ok().
  [[nodiscard]] const T& value() const& { return Checked(), std::get<0>(held_); }
  [[nodiscard]] T& value() & { return Checked(), std::get<0>(held_); }
  [[nodiscard]] T&& value() && { return Checked(), std::move(std::get<0>(held_)); }
  const T& operator*() const& { return value(); }
  T& operator*() & { return value(); }
  T&& operator*() && { return std::move(*this).value(); }
  const T* operator->() const { return &value(); }
  T* operator->() { return &value(); }

  // REQUIRES: !ok().
  [[nodiscard]] const Error& error() const {
    KVD_CHECK(!ok(), "error() of a result that has a value");
    return std::get<1>(held_);
  }

 private:
  void Checked() const {
    if (ok()) return;
    KVD_CHECK(ok(), "value() of a failed result: " + std::get<1>(held_).message);
  }

  std::variant<T, Error> held_;
};

}  // namespace kvd::client
