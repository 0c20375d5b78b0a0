// Callers that move money between two accounts, on asynchronous gRPC from one thread. A transfer
// reads both at one moment, and writes both on the condition that neither has changed. After a
// conflict it begins again at once. kvd and etcd get the same code.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/client.h"
#include "tests/bench/versus/load/load.h"

namespace kvd::bench {

struct TransferOptions {
  Api api = Api::kKvd;
  std::vector<std::string> endpoints{};
  uint64_t accounts = 0;
  int callers = 1;
  double seconds = 3;
  bool only_writes = false;  // Nothing is read, and the two writes have no conditions.
};

// What a store is loaded with. Thread-safe.
[[nodiscard]] client::BatchItem EmptyAccount(uint64_t number);

[[nodiscard]] LoadResult RunTransfers(const TransferOptions& options);

}  // namespace kvd::bench
