#include "server/storage/size_estimate.h"

#include <algorithm>

#include "common/hash.h"

namespace kvd::storage {
namespace {

constexpr uint64_t kStandsFor = 16;
constexpr uint64_t kManyKeys = 10'000;

// Whether `key` is sampled. Uses the low bits of its hash: the high bits select the partition.
bool IsInSample(std::string_view key) {
  return Hash64(key) % kStandsFor == 0;
}

void Join(DataSize& data_size, uint64_t bytes) {
  data_size.keys += 1;
  data_size.bytes += bytes;
}

// Subtracts one key of size `bytes`, but never goes below 0. SizeEstimate::Of() only guesses the
// sample, so more sampled keys may be removed than were counted.
void Leave(DataSize& data_size, uint64_t bytes) {
  data_size.keys -= std::min<uint64_t>(data_size.keys, 1);
  data_size.bytes -= std::min(data_size.bytes, bytes);
}

}  // namespace

void KeyCount::Add(std::string_view key) {
  ++all;
  if (IsInSample(key)) ++sample;
}

SizeEstimate SizeEstimate::Of(const DataSize& all) {
  return {.all = all, .sample = {.keys = all.keys / kStandsFor, .bytes = all.bytes / kStandsFor}};
}

bool SizeEstimate::Counts(std::string_view key) const {
  return all.has_value() || IsInSample(key);
}

void SizeEstimate::Add(std::string_view key, uint64_t value_bytes) {
  const uint64_t bytes = key.size() + value_bytes;
  if (IsInSample(key)) Join(sample, bytes);
  if (all) Join(*all, bytes);
  if (all && all->keys > kManyKeys) all.reset();
}

void SizeEstimate::Remove(std::string_view key, uint64_t value_bytes) {
  const uint64_t bytes = key.size() + value_bytes;
  if (IsInSample(key)) Leave(sample, bytes);
  if (all) Leave(*all, bytes);
}

DataSize SizeEstimate::total() const {
  return all.value_or(
      DataSize{.keys = kStandsFor * sample.keys, .bytes = kStandsFor * sample.bytes});
}

}  // namespace kvd::storage
