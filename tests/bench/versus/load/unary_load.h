// Callers that wait for each answer, on asynchronous gRPC from one thread. kvd and etcd get the
// same code. A read-modify-write is a get and then a put without a condition, as in YCSB.
#pragma once

#include "tests/bench/versus/load/load.h"

namespace kvd::bench {

[[nodiscard]] LoadResult RunUnaryLoad(const LoadOptions& options);

}  // namespace kvd::bench
