// A HyperLogLog in the format of Redis, so that counters move between the two as strings:
//
//   "HYLL" | encoding u8 | 3 unused bytes | cached count u64 | 16,384 registers
//
// The count is little-endian, and void if its highest bit is set. The dense encoding, 0, has six
// bits for each register, lowest first. The sparse one, 1, has runs of equal registers:
//
//   00nnnnnn            n + 1 zeros
//   01nnnnnn nnnnnnnn   n + 1 zeros
//   1vvvvvnn            n + 1 registers of the value v + 1
//
// For example, `01 88 7f fc` has a 3 in the third register, and zeros in all others.
//
// Pure. Threading: a value.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvd::resp {

class HyperLogLog {
 public:
  // Whether `value` has the header of one, and the size that the header asks for.
  [[nodiscard]] static bool HasHeader(std::string_view value);

  // Adds the elements of an encoded counter. Returns false if that is malformed, and has then added
  // only some. The cached count is never trusted.
  [[nodiscard]] bool Merge(std::string_view encoded);

  // Returns whether a register has changed.
  bool Add(std::string_view element);

  [[nodiscard]] uint64_t Count() const;

  // Sparse while that is short, and no dense counter was merged.
  [[nodiscard]] std::string Encode(std::optional<uint64_t> cached_count = {}) const;

 private:
  static constexpr unsigned kIndexBits = 14;
  static constexpr size_t kRegisters = size_t{1} << kIndexBits;
  static constexpr uint8_t kMaxRank = 64 - kIndexBits + 1;
  static constexpr size_t kDenseBytes = kRegisters * 6 / 8;

  [[nodiscard]] bool MergeDense(std::string_view body);
  [[nodiscard]] bool MergeSparse(std::string_view body);
  [[nodiscard]] std::string DenseBody() const;
  [[nodiscard]] std::optional<std::string> SparseBody() const;

  std::array<uint8_t, kRegisters> registers_{};  // None exceeds kMaxRank.
  bool stays_dense_ = false;
};

}  // namespace kvd::resp
