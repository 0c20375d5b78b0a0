// Generates the operations of one caller, according to the workload's mix and key distribution. The
// same seed gives the same sequence on every machine.
//
// Threading: confined to its owner. Several sources may share one RecordCount.
#pragma once

#include <cstdint>

#include "client/load/key_choice.h"
#include "client/load/operation.h"
#include "client/load/records.h"
#include "client/load/workload.h"
#include "common/random.h"

namespace kvd::load {

class Source {
 public:
  // All sources of a load get the same `seed`, and each gets its own `caller` number. The `records`
  // passed to the constructor must outlive the source.
  struct Options {
    const Workload& workload;
    uint64_t seed = 0;
    uint64_t caller = 0;
  };
  Source(const Options& options, RecordCount& records);

  // For an insert this calls RecordCount::BeginInsert(). The caller must then call EndInsert().
  [[nodiscard]] LoadOperation Next();

  [[nodiscard]] Random& random() { return random_; }

 private:
  const Mix mix_;
  RecordCount& records_;
  KeyChoice choice_;
  Random random_;
};

}  // namespace kvd::load
