// The load as a program makes it with the C++ library and its default options.
#pragma once

#include <functional>
#include <string>

#include "tests/bench/versus/load/load.h"

namespace kvd::bench {

// One client::Pipeline. The callback of each operation starts the next.
[[nodiscard]] LoadResult RunCallbackLoad(const LoadOptions& options);

// One client::Client, and a thread for each caller.
[[nodiscard]] LoadResult RunThreadLoad(const LoadOptions& options);

// Returns the reason if the call has failed, and otherwise an empty string.
using BlockingCall = std::function<std::string(Random&)>;

// Each caller is a thread that repeats `call`. The time runs until the last call has returned.
[[nodiscard]] LoadResult RunCallers(int callers, double seconds, const BlockingCall& call);

}  // namespace kvd::bench
