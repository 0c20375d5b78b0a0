// The load as a program makes it with the C++ library and its default options.
#pragma once

#include "tests/bench/versus/load/load.h"

namespace kvd::bench {

// One client::Pipeline. The callback of each operation starts the next.
[[nodiscard]] LoadResult RunCallbackLoad(const LoadOptions& options);

// One client::Client, and a thread for each caller.
[[nodiscard]] LoadResult RunThreadLoad(const LoadOptions& options);

}  // namespace kvd::bench
