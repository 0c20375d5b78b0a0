#include "server/resp/types/hyperloglog.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numbers>

namespace kvd::resp {
namespace {

constexpr std::string_view kDenseMark("HYLL\0", 5);
constexpr std::string_view kSparseMark = "HYLL\1";
constexpr size_t kCachedCountAt = 8;
constexpr size_t kCounterHeadBytes = 16;

constexpr uint8_t kValueRun = 0x80;
constexpr uint8_t kLongZeroRun = 0x40;

uint64_t ReadLittleEndian(std::string_view bytes) {
  uint64_t number = 0;
  for (size_t i = bytes.size(); i-- > 0;) number = number << 8U | static_cast<uint8_t>(bytes[i]);
  return number;
}

void WriteLittleEndian(uint64_t number, char* to, size_t bytes) {
  for (size_t i = 0; i < bytes; ++i) to[i] = static_cast<char>(number >> (8 * i));
}

// Appleby's MurmurHash64A, with the seed that the format fixes.
uint64_t HashOfElement(std::string_view bytes) {
  constexpr uint64_t kSeed = 0xadc83b19;
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  const auto fold = [](uint64_t word) { return word ^ word >> 47U; };
  uint64_t hash = kSeed ^ (bytes.size() * kFactor);
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    hash = (hash ^ fold(ReadLittleEndian(bytes.substr(0, 8)) * kFactor) * kFactor) * kFactor;
  }
  if (!bytes.empty()) hash = (hash ^ ReadLittleEndian(bytes)) * kFactor;
  return fold(fold(hash) * kFactor);
}

// Ertl's estimator corrects for empty and for saturated registers by the series sigma and tau.
// Further terms are below the precision of a double.
constexpr int kSeriesTerms = 32;

double Sigma(double empty_share) {
  double sum = empty_share;
  for (int k = 0; k < kSeriesTerms; ++k) {
    empty_share *= empty_share;
    sum += std::ldexp(empty_share, k);
  }
  return sum;
}

double Tau(double unsaturated_share) {
  double sum = 1 - unsaturated_share;
  for (int k = 1; k <= kSeriesTerms; ++k) {
    unsaturated_share = std::sqrt(unsaturated_share);
    sum -= std::ldexp((1 - unsaturated_share) * (1 - unsaturated_share), -k);
  }
  return sum / 3;
}

}  // namespace

bool HyperLogLog::HasHeader(std::string_view value) {
  if (value.starts_with(kDenseMark)) return value.size() == kCounterHeadBytes + kDenseBytes;
  return value.starts_with(kSparseMark) && value.size() >= kCounterHeadBytes;
}

bool HyperLogLog::Merge(std::string_view encoded) {
  if (!HasHeader(encoded)) return false;
  const std::string_view body = encoded.substr(kCounterHeadBytes);
  return encoded.starts_with(kDenseMark) ? MergeDense(body) : MergeSparse(body);
}

// Three bytes hold four registers.
bool HyperLogLog::MergeDense(std::string_view body) {
  stays_dense_ = true;
  for (size_t group = 0; group < kRegisters / 4; ++group) {
    const uint64_t bits = ReadLittleEndian({&body[3 * group], 3});
    for (size_t i = 0; i < 4; ++i) {
      const auto rank = static_cast<uint8_t>(bits >> (6 * i) & 0x3fU);
      if (rank > kMaxRank) return false;
      registers_[4 * group + i] = std::max(registers_[4 * group + i], rank);
    }
  }
  return true;
}

bool HyperLogLog::MergeSparse(std::string_view body) {
  size_t next = 0;
  for (size_t at = 0; at < body.size(); ++at) {
    const auto code = static_cast<uint8_t>(body[at]);
    if (code >= kValueRun) {
      const size_t end = next + (code & 3U) + 1;
      if (end > kRegisters) return false;
      const auto rank = static_cast<uint8_t>((code - kValueRun) / 4 + 1);
      for (; next < end; ++next) registers_[next] = std::max(registers_[next], rank);
    } else if (code >= kLongZeroRun) {
      if (++at == body.size()) return false;
      next += (code & 0x3fU) * 256 + static_cast<uint8_t>(body[at]) + 1;
    } else {
      next += code + 1U;
    }
  }
  return next == kRegisters;
}

bool HyperLogLog::Add(std::string_view element) {
  const uint64_t hash = HashOfElement(element);
  const int rank = std::min<int>(std::countr_zero(hash >> kIndexBits) + 1, kMaxRank);
  uint8_t& highest = registers_[hash % kRegisters];
  if (rank <= highest) return false;
  highest = static_cast<uint8_t>(rank);
  return true;
}

uint64_t HyperLogLog::Count() const {
  constexpr double kAll = kRegisters;
  std::array<uint32_t, kMaxRank + 1> histogram{};
  for (const uint8_t rank : registers_) ++histogram[rank];
  double sum = kAll * Tau(1 - histogram.back() / kAll);
  for (size_t rank = kMaxRank - 1; rank > 0; --rank) sum = (sum + histogram[rank]) / 2;
  sum += kAll * Sigma(histogram.front() / kAll);
  const double estimate = std::round(kAll * kAll / (2 * std::numbers::ln2) / sum);
  return estimate < 0x1p63 ? static_cast<uint64_t>(estimate) : INT64_MAX;
}

std::string HyperLogLog::Encode(std::optional<uint64_t> cached_count) const {
  const auto sparse = stays_dense_ ? std::nullopt : SparseBody();
  std::string head(sparse ? kSparseMark : kDenseMark);
  head.resize(kCounterHeadBytes);
  WriteLittleEndian(cached_count.value_or(uint64_t{1} << 63U), &head[kCachedCountAt], 8);
  return head + (sparse ? *sparse : DenseBody());
}

std::string HyperLogLog::DenseBody() const {
  std::string body(kDenseBytes, '\0');
  for (size_t group = 0; group < kRegisters / 4; ++group) {
    uint64_t bits = 0;
    for (size_t i = 0; i < 4; ++i) bits |= uint64_t{registers_[4 * group + i]} << (6 * i);
    WriteLittleEndian(bits, &body[3 * group], 3);
  }
  return body;
}

std::optional<std::string> HyperLogLog::SparseBody() const {
  constexpr size_t kMaxSparseBytes = 3000;  // The default of Redis' hll-sparse-max-bytes.
  constexpr uint8_t kMaxSparseRank = 32;
  std::string body;
  for (size_t at = 0; at < kRegisters;) {
    const uint8_t rank = registers_[at];
    const size_t limit = rank == 0 ? kRegisters : std::min(at + 4, kRegisters);
    size_t repeats = 0;
    while (++at < limit && registers_[at] == rank) ++repeats;
    if (repeats >= kLongZeroRun) body += static_cast<char>(kLongZeroRun + repeats / 256);
    body += static_cast<char>(rank == 0 ? repeats : kValueRun + (rank - 1U) * 4 + repeats);
    if (rank > kMaxSparseRank || kCounterHeadBytes + body.size() > kMaxSparseBytes) return {};
  }
  return body;
}

}  // namespace kvd::resp
