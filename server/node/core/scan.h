// The operations of a scan: what a client asks for, and the parts that nodes ask each other for.
// README.md says how they are served.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/refusal.h"
#include "common/types.h"
#include "server/partition/scan_page.h"
#include "server/topology/topology.h"

namespace kvd::node {

using partition::ScanEntry;
using partition::ScanPage;
using partition::ScanQuery;
using partition::ScanSnapshot;
using partition::ScanWant;

inline constexpr uint32_t kMaxScanLimit = 10'000;
inline constexpr uint32_t kMaxScanBytes = 3U << 20U;

// In the metadata of OVERLOADED: how many snapshots the owner holds, which is all that it may.
inline constexpr const char* kHeldSnapshots = "snapshots";

// As kvd.v1.ScanRequest or ReadPartitionRequest, not checked yet.
struct ScanRequest {
  std::string prefix = {};
  std::string start = {};
  std::string end = {};
  std::string after = {};
  uint32_t limit = 0;
  uint32_t max_bytes = 0;
  ScanWant want = ScanWant::kValues;
  bool stale = false;
  std::optional<PartitionId> partition = {};
  std::optional<ScanSnapshot> snapshot = {};  // Only with `partition`. Its index is in `after`.
};

// One page for a client. In the answer `next` is a token, see ScanToken().
struct Scan {
  ScanQuery query;  // Its range is what earlier pages have left.
  bool stale = false;
  std::optional<PartitionId> partition = {};
  uint64_t fingerprint = 0;  // Of the whole range and `partition`.

  friend bool operator==(const Scan&, const Scan&) = default;
};

// A page of some partitions. It is routed like a get of the first one. The node that serves it also
// reads those of the others that it can, and the answer names what was read.
struct ScanPart {
  ScanQuery query;
  bool stale = false;
  std::vector<PartitionId> partitions = {};  // Ascending, one at least.

  friend bool operator==(const ScanPart&, const ScanPart&) = default;
};

// BAD_REQUEST if no cluster could serve the request.
[[nodiscard]] std::variant<Scan, Refusal> MakeScan(const ScanRequest& request);

// The `after` with which the scan goes on at `key`. Its checksum tells it from the tokens of other
// scans. It is no secret and grants nothing: rights are checked for every page.
// REQUIRES: a scan of a snapshot has its index.
[[nodiscard]] std::string ScanToken(const Scan& scan, std::string_view key);

// Why this cluster does not serve it; nullopt: it does.
[[nodiscard]] std::optional<Refusal> RefuseScan(const Scan& scan,
                                                const topology::Topology& cluster);
[[nodiscard]] std::optional<Refusal> RefuseScan(const ScanPart& part,
                                                const topology::Topology& cluster);

// Whether `page` can be the answer to `part`.
[[nodiscard]] bool IsPageOf(const ScanPart& part, const ScanPage& page);

}  // namespace kvd::node
