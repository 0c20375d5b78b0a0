#include "client/load/records.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/check.h"

namespace kvd::load {
namespace {

// Values are windows of so many random bytes that those in one block or one piece of a backup
// rarely overlap, which would let them be compressed.
constexpr size_t kValues = size_t{32} << 20U;

std::string RandomBytes(size_t count) {
  Random random(/*seed=*/1);
  std::string bytes(count, '\0');
  for (size_t at = 0; at < count; at += sizeof(uint64_t)) {
    const uint64_t word = random.Next();
    std::memcpy(&bytes[at], &word, std::min(sizeof word, count - at));
  }
  return bytes;
}

}  // namespace

RecordFormat::RecordFormat(Options options)
    : options_(std::move(options)), noise_(RandomBytes(options_.value_bytes + kValues)) {
  KVD_CHECK_OP(>=, options_.key_bytes, options_.prefix.size() + kMinDigits);
}

std::string RecordFormat::Key(uint64_t record) const {
  return fmt::format("{}{:0{}}", options_.prefix, record,
                     options_.key_bytes - options_.prefix.size());
}

std::string_view RecordFormat::Value(Random& random) const {
  return std::string_view(noise_).substr(random.Below(kValues), options_.value_bytes);
}

uint64_t RecordCount::BeginInsert() {
  const absl::MutexLock lock(&mu_);
  if (again_.empty()) return next_++;
  const uint64_t record = again_.back();
  again_.pop_back();
  return record;
}

void RecordCount::EndInsert(uint64_t record, bool inserted) {
  const absl::MutexLock lock(&mu_);
  if (!inserted) return again_.push_back(record);
  inserted_.insert(record);
  uint64_t count = count_.load();
  while (!inserted_.empty() && *inserted_.begin() == count) {
    inserted_.erase(inserted_.begin());
    ++count;
  }
  count_.store(count);
}

}  // namespace kvd::load
