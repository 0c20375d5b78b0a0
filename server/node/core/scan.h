// The operations of a scan: the client's request, and the parts that nodes request from each other.
// server/node/README.md explains how they are served.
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
#include "server/partition/reads/scan_page.h"
#include "server/topology/topology.h"

namespace kvd::node {

using partition::BackupCut;
using partition::BackupQuery;
using partition::HeldSnapshot;
using partition::PartsQuery;
using partition::RangeSnapshot;
using partition::ScanEntry;
using partition::ScanPage;
using partition::ScanQuery;
using partition::ScanWant;

inline constexpr uint32_t kMaxScanLimit = 10'000;
inline constexpr uint32_t kMaxScanBytes = 3U << 20U;

// The longest range bound: the longest key of any cluster, plus one byte to point just after it.
inline constexpr size_t kMaxBoundBytes = 4096 + 1;

// Metadata key that marks a refusal for too many open scan snapshots. Its value is their number.
inline constexpr const char* kHeldSnapshots = "snapshots";

// The fields of kvd.v1.ScanRequest or ReadPartitionRequest, not validated yet.
struct ScanRequest {
  std::string prefix = {};
  std::string start = {};
  std::string end = {};
  std::string after = {};
  uint32_t limit = 0;
  uint32_t max_bytes = 0;
  ScanWant want = ScanWant::kValues;
  Direction direction = Direction::kForward;  // Forward with `backup`.
  bool stale = false;
  std::optional<PartitionId> partition = {};
  // Requires `partition`. When the scan is resumed, the token `after` holds the snapshot's index.
  std::optional<BackupQuery> backup = {};
  std::string cut = {};  // Requires `backup`: a CutToken() of `partition`.
  bool accepts_parts = false;
  std::string snapshot_token = {};  // Of a snapshot of ranges.
  bool wants_stamp = false;
  bool atomic = false;
  bool keeps_listed_keys = false;  // As in Scan. Only the Redis port sets it.
};

// The fields of kvd.v1.ReadPartsRequest, not validated yet.
struct ReadPartsRequest {
  std::string key;
  Version since = 0;
  std::string after = {};
  uint32_t max_bytes = 0;
  Index index = 0;
  std::string cut = {};
};

// A client's request for one page. In the response, `next` is a token, see ScanToken().
struct Scan {
  ScanQuery query;  // What to read. The key range excludes the pages already returned.
  bool stale = false;
  std::optional<PartitionId> partition = {};
  uint64_t fingerprint = 0;    // A hash of the original range and `partition`.
  bool accepts_parts = false;  // As in Get.
  uint64_t cluster = 0;        // As in the SnapshotToken, if the query names one.
  bool wants_stamp = false;
  bool wants_only_keys = false;  // The query asks for more only to make the stamp.

  // The page must show one state. That is ignored in a stale scan and below Feature::kAtomicPages,
  // so only ScanPage::is_atomic says that it does.
  bool atomic = false;

  // Set in the tries of an atomic page. The page is read once, and says whether it is atomic.
  bool wants_proof = false;
  bool wants_bounds = false;  // Such a try also returns ScanPage::bounds.

  std::vector<Index> marks = {};  // As in the SnapshotToken, if the query names one.

  // The readers of a count may list keys instead of counting them (partition/reads/count_read.h).
  // If this is set, those keys stay in the page's entries, and are not added to its count.
  bool keeps_listed_keys = false;

  friend bool operator==(const Scan&, const Scan&) = default;
};

// The limit on the entries of the scans that a node gathers at a time, and what one counts as.
inline constexpr uint64_t kMaxGatheredEntries = 4000;
inline constexpr uint64_t kLeastGatheredEntries = 64;
[[nodiscard]] uint64_t EntriesOf(const Scan& scan);

// A node's request for one page from `partitions`. It goes to a node that can serve the first
// partition. That node also reads any of the others that it can serve, and lists those it read.
struct ScanPart {
  ScanQuery query;
  bool stale = false;
  std::vector<PartitionId> partitions = {};  // The partitions to read; ascending, not empty.
  std::vector<Index> bounds = {};  // None, or one for each partition. See scan/read_bounds.h.

  // If the part reads a replicated snapshot, the index of each partition's SnapshotMark.
  std::vector<Index> marks = {};

  // The index of the entry at which all replicas have kept the state that is read of `partition`.
  // Returns nullopt unless the view is a cut or a replicated snapshot.
  // REQUIRES: the part has the partition, and has passed RefuseScan().
  [[nodiscard]] std::optional<Index> MarkOf(PartitionId partition) const;

  friend bool operator==(const ScanPart&, const ScanPart&) = default;
};

// Returns BAD_REQUEST if the range is upside down, or a bound is longer than any key.
[[nodiscard]] std::variant<KeyRange, Refusal> MakeRange(const std::string& prefix,
                                                        const std::string& start,
                                                        const std::string& end);

// Builds a Scan from `request`. Returns BAD_REQUEST if no cluster could accept the request.
[[nodiscard]] std::variant<Scan, Refusal> MakeScan(const ScanRequest& request);
[[nodiscard]] std::variant<Scan, Refusal> MakePartsScan(const ReadPartsRequest& request);

// Returns the `after` token that resumes the scan at `bound`. A checksum distinguishes it from the
// tokens of other scans. The token is not secret: permissions are checked for every page. REQUIRES:
// the scan lists keys, or its view names an index.
[[nodiscard]] std::string ScanToken(const Scan& scan, std::string_view bound);

// The `after` token that resumes a scan of parts behind `page`; empty if that is the last one.
[[nodiscard]] std::string PartsToken(const Scan& scan, const ScanPage& page);

// The key at which the token of a forward scan without a snapshot resumes; empty if the token is.
[[nodiscard]] std::string KeyOfScanToken(std::string_view token);

// Returns the token by which a client reads the partition's part of a cut.
[[nodiscard]] std::string CutToken(PartitionId partition, const BackupCut& cut);

// Returns why `cluster` cannot serve the scan, or nullopt if it can.
[[nodiscard]] std::optional<Refusal> RefuseScan(const Scan& scan,
                                                const topology::Topology& cluster);
[[nodiscard]] std::optional<Refusal> RefuseScan(const ScanPart& part,
                                                const topology::Topology& cluster);

[[nodiscard]] bool IsPageOf(const ScanPart& part, const ScanPage& page);

}  // namespace kvd::node
