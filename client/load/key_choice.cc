#include "client/load/key_choice.h"

#include "common/check.h"

namespace kvd::load {
namespace {

constexpr uint64_t kScatteredItems = 10'000'000'000;

}  // namespace

KeyChoice::KeyChoice(KeyDistribution distribution, uint64_t records)
    : distribution_(distribution),
      records_(records),
      zipf_(distribution == KeyDistribution::kLatest ? records : kScatteredItems) {
  KVD_CHECK_OP(>, records, uint64_t{0});
}

uint64_t KeyChoice::Pick(uint64_t count, Random& random) {
  switch (distribution_) {
    case KeyDistribution::kUniform:
      return random.Below(count);
    case KeyDistribution::kZipf:
      return Scatter(zipf_.Draw(random)) % records_;
    case KeyDistribution::kLatest:
      // Rebuild the distribution only after 1% growth, not for every insert.
      if (count > zipf_.items() + zipf_.items() / 100) zipf_ = Zipf(count);
      return count - 1 - zipf_.Draw(random);
  }
  return 0;
}

uint64_t Scatter(uint64_t number) {
  uint64_t hash = 0xcbf29ce484222325U;
  for (int byte = 0; byte < 8; ++byte) {
    hash = (hash ^ (number & 0xffU)) * 0x100000001b3U;
    number >>= 8U;
  }
  return hash;
}

}  // namespace kvd::load
