// Runs code of the program that may throw.
//
// Threading: no shared state.
#pragma once

#include <exception>

namespace kvd::client {

// Returns the exception of `function`, or null. The cancellation of a thread passes through.
template <typename Function>
[[nodiscard]] std::exception_ptr Catch(const Function& function) {
  try {
    function();
    return nullptr;
  } catch (...) {
    if (!std::current_exception()) throw;
    return std::current_exception();
  }
}

}  // namespace kvd::client
