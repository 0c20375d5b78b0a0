// Chooses the record for each operation.
//
// kZipf is YCSB's "scrambled Zipfian": ranks are drawn from 10^10 items and scattered over the
// records by FNV-1a. Popular records are thus anywhere, and their shares (3.8% for the first) do
// not depend on the number of records. kLatest is YCSB's "skewed latest": a Zipf rank counted back
// from the newest record.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>

#include "client/load/workload.h"
#include "client/load/zipf.h"
#include "common/random.h"

namespace kvd::load {

class KeyChoice {
 public:
  // `records` is the initial number of records. REQUIRES: records >= 1.
  KeyChoice(KeyDistribution distribution, uint64_t records);

  // Picks one of the current `count` records. kZipf picks only initial records, so that the popular
  // ones stay popular. REQUIRES: `count` never decreases, and is at least `records`.
  [[nodiscard]] uint64_t Pick(uint64_t count, Random& random);

 private:
  const KeyDistribution distribution_;
  const uint64_t records_;
  Zipf zipf_;
};

// FNV-1a of the eight bytes of `number`, lowest first (fnvhash64 of YCSB).
[[nodiscard]] uint64_t Scatter(uint64_t number);

}  // namespace kvd::load
