// What a load consists of: operations of five kinds on numbered records.
//
// Pure. Threading: values.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace kvd::load {

enum class Kind : uint8_t {
  kRead,             // The value of a record.
  kUpdate,           // A new value for a record, whatever it was.
  kInsert,           // A record that was not there.
  kReadModifyWrite,  // A new value, written only over the version that was read.
  kScan,             // Some records in key order.
};

inline constexpr std::array kKinds = {Kind::kRead, Kind::kUpdate, Kind::kInsert,
                                      Kind::kReadModifyWrite, Kind::kScan};

// "read", "update", "insert", "rmw", "scan".
[[nodiscard]] constexpr std::string_view KindName(Kind kind) {
  constexpr std::array<std::string_view, kKinds.size()> kNames = {"read", "update", "insert", "rmw",
                                                                  "scan"};
  return kNames[static_cast<size_t>(kind)];
}

// A scan reads 1 record to so many, each number as often as any other, as in YCSB.
inline constexpr uint32_t kMaxScanLength = 100;

struct LoadOperation {
  Kind kind = Kind::kRead;
  uint64_t record = 0;
  uint32_t length = 0;  // Of a scan, which begins at `record`.

  friend bool operator==(const LoadOperation&, const LoadOperation&) = default;
};

}  // namespace kvd::load
