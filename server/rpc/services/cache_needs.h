// How much cache a node has and needs, as kvd.v1.GetActivityResponse.Cache explains.
//
// Threading: values.
#pragma once

#include <cstdint>

namespace kvd::rpc {

struct CacheNeeds {
  uint64_t size_bytes = 0;
  uint64_t for_filters_bytes = 0;
  uint64_t for_reads_bytes = 0;
};

}  // namespace kvd::rpc
