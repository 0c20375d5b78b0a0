// The operations of a load: five kinds, on numbered records.
//
// Pure. Threading: no shared state.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace kvd::load {

enum class Kind : uint8_t {
  kRead,
  kUpdate,           // Overwrites a record unconditionally.
  kInsert,           // Creates a new record.
  kReadModifyWrite,  // Reads a record, then writes it if its version is unchanged.
  kScan,             // Reads several records in key order.
};

inline constexpr std::array kKinds = {Kind::kRead, Kind::kUpdate, Kind::kInsert,
                                      Kind::kReadModifyWrite, Kind::kScan};

[[nodiscard]] constexpr std::string_view KindName(Kind kind) {
  constexpr std::array<std::string_view, kKinds.size()> kNames = {"read", "update", "insert", "rmw",
                                                                  "scan"};
  return kNames[static_cast<size_t>(kind)];
}

// Scan lengths are uniformly distributed from 1 to this number, as in YCSB.
inline constexpr uint32_t kMaxScanLength = 100;

struct LoadOperation {
  Kind kind = Kind::kRead;
  uint64_t record = 0;
  uint32_t length = 0;  // For a scan: the number of records, starting at `record`.

  friend bool operator==(const LoadOperation&, const LoadOperation&) = default;
};

}  // namespace kvd::load
