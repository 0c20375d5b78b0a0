#include "server/node/core/scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "common/bytes.h"
#include "common/features.h"
#include "common/hash.h"
#include "server/node/core/operation.h"
#include "server/node/core/validation.h"

namespace kvd::node {
namespace {

constexpr uint32_t kDefaultScanLimit = 1000;
constexpr uint32_t kDefaultScanBytes = 1U << 20U;

// Resume token layout: format u8 | checksum u64 | log index u64 (snapshot scans only) | bound.
constexpr uint8_t kTokenFormat = 1;
constexpr uint8_t kSnapshotTokenFormat = 2;
constexpr uint8_t kReverseTokenFormat = 4;
constexpr size_t kTokenHeaderBytes = 9;

// Cut token layout: format u8 | partition u32 | cut u64 | log index u64 | votes u64 | checksum u32.
constexpr uint8_t kCutTokenFormat = 3;
constexpr size_t kMaxCutTokenBytes = size_t{1} << 20U;

// Parts token layout: format u8 | log index u64 | since u64 | next number u64 | checksum u64.
constexpr uint8_t kPartsTokenFormat = 5;

std::optional<Refusal> RefuseBound(std::string_view field, std::string_view bound) {
  if (bound.size() <= kMaxBoundBytes) return std::nullopt;
  return BadRequest(field, fmt::format("{} is {} bytes, longer than any key; give at most {}",
                                       field, bound.size(), kMaxBoundBytes));
}

std::optional<Refusal> RefuseScanRequest(const ScanRequest& request) {
  if (request.wants_stamp && (request.partition || request.want == ScanWant::kCount)) {
    return BadRequest("want_stamp",
                      "a stamp is of keys in all partitions; scan these, not a count "
                      "or one partition");
  }
  if (request.limit > kMaxScanLimit) {
    return BadRequest("limit", fmt::format("limit is {}, a page has at most {} entries; ask for "
                                           "several pages",
                                           request.limit, kMaxScanLimit));
  }
  if (request.max_bytes <= kMaxScanBytes) return std::nullopt;
  return BadRequest(
      "max_bytes",
      fmt::format("max_bytes is {}, a page has at most {}; ask for several pages",
                  FormatBytesBeside(request.max_bytes, kMaxScanBytes), FormatBytes(kMaxScanBytes)));
}

std::optional<Refusal> UseSnapshot(Scan& scan, std::string_view bytes) {
  if (bytes.empty()) return std::nullopt;
  const auto token = DecodeSnapshotToken(bytes);
  if (!token) return WrongSnapshotToken("snapshot");
  if (scan.stale) return BadRequest("snapshot", "a scan of a snapshot cannot be stale; drop one");
  if (!token->Covers(scan.query.range)) {
    return BadRequest("snapshot", fmt::format("the scan from {} leaves the ranges of its snapshot; "
                                              "scan less, or take a snapshot of more",
                                              Quoted(scan.query.range.start)));
  }
  scan.query.view = RangeSnapshot{token->id};
  scan.cluster = token->cluster;
  scan.marks = token->marks;
  return std::nullopt;
}

uint64_t FingerprintOf(const Scan& scan) {
  ByteWriter fields;
  fields.String(scan.query.range.start).String(scan.query.range.end);
  if (scan.partition) fields.U32(scan.partition->value);
  return Hash64(fields.bytes());
}

uint8_t TokenFormatOf(const ScanQuery& query) {
  if (!query.lists_keys()) return kSnapshotTokenFormat;
  return query.direction == Direction::kForward ? kTokenFormat : kReverseTokenFormat;
}

// Moves the origin of `scan` to the token's position. Returns false if the token is invalid.
bool ResumeAt(Scan& scan, std::string_view token) {
  const size_t header = kTokenHeaderBytes + (scan.query.lists_keys() ? 0 : sizeof(Index));
  if (token.size() <= header) return false;
  const std::string_view bound = token.substr(header);
  if (bound.size() > kMaxBoundBytes || !scan.query.range.Contains(bound)) return false;
  if (!scan.query.lists_keys()) {
    PinIndex(scan.query.view, ByteReader(token.substr(kTokenHeaderBytes)).U64().value_or(0));
  }
  scan.query.range.origin(scan.query.direction) = bound;
  return token == ScanToken(scan, bound);
}

std::string EncodePartsToken(const Scan& scan, Index index, const PartsQuery& rest) {
  ByteWriter token;
  token.Integers(kPartsTokenFormat, index, rest.since, rest.from);
  return token.U64(scan.fingerprint ^ Hash64(token.bytes())).Take();
}

// Like ResumeAt(), for a scan of parts.
bool ResumePartsAt(Scan& scan, std::string_view token) {
  ByteReader in(token.substr(sizeof(kPartsTokenFormat)));
  PinIndex(scan.query.view, in.U64().value_or(0));
  const PartsQuery rest{.since = in.U64().value_or(0), .from = in.U64().value_or(0)};
  scan.query.subject = rest;
  return token == EncodePartsToken(scan, *IndexOf(scan.query.view), rest);
}

// The partition that the token of a cut claims to be of. Returns nullopt if the token is empty, or
// is that of a snapshot of ranges, which serves for all partitions.
std::optional<PartitionId> PartitionOfCutToken(std::string_view token) {
  if (token.empty() || DecodeSnapshotToken(token)) return std::nullopt;
  return PartitionId{ByteReader(token.substr(sizeof(kCutTokenFormat))).U32().value_or(0)};
}

Refusal WrongCutToken(PartitionId partition) {
  return BadRequest("cut", fmt::format("the token of the cut is damaged, or not that of partition "
                                       "{}; give each partition its own",
                                       partition.value));
}

// Makes `cut` the one that `token` names. Returns false if the token is invalid.
bool ReadCutToken(std::string_view token, PartitionId partition, BackupCut& cut) {
  if (token.size() > kMaxCutTokenBytes) return false;
  ByteReader in(token);
  (void)in.Raw(sizeof(kCutTokenFormat) + sizeof(partition.value));
  cut.id = in.U64().value_or(0);
  cut.index = in.U64().value_or(0);
  while (const auto vote = in.U64()) cut.committed.push_back(*vote);
  return cut.id != 0 && token == CutToken(partition, cut);
}

// A client that may not take a cut gives the token of a snapshot of ranges in its place.
std::optional<Refusal> UseCut(Scan& scan, std::string_view token) {
  if (!PartitionOfCutToken(token)) return UseSnapshot(scan, token);
  if (ReadCutToken(token, *scan.partition, scan.query.view.emplace<BackupCut>()))
    return std::nullopt;
  return WrongCutToken(*scan.partition);
}

bool Ascend(const std::vector<PartitionId>& partitions) {
  return std::ranges::adjacent_find(partitions, std::greater_equal<>()) == partitions.end();
}

}  // namespace

std::optional<Index> ScanPart::MarkOf(PartitionId partition) const {
  if (const auto* cut = std::get_if<BackupCut>(&query.view)) return cut->index;
  if (marks.empty()) return std::nullopt;
  const auto place = std::ranges::lower_bound(partitions, partition);
  return marks.at(static_cast<size_t>(place - partitions.begin()));
}

uint64_t EntriesOf(const Scan& scan) {
  return std::max<uint64_t>(scan.query.limit, kLeastGatheredEntries);
}

std::variant<KeyRange, Refusal> MakeRange(const std::string& prefix, const std::string& start,
                                          const std::string& end) {
  if (auto refusal = RefuseBound("prefix", prefix)) return *std::move(refusal);
  if (auto refusal = RefuseBound("start", start)) return *std::move(refusal);
  if (auto refusal = RefuseBound("end", end)) return *std::move(refusal);
  if (end.empty() || start <= end) return KeyRange::OfPrefix(prefix).Intersect({start, end});
  return BadRequest("end",
                    fmt::format("the range is upside down: start {} is after end {}; swap them",
                                Quoted(start), Quoted(end)));
}

std::variant<Scan, Refusal> MakeScan(const ScanRequest& request) {
  auto range = MakeRange(request.prefix, request.start, request.end);
  if (auto* refusal = std::get_if<Refusal>(&range)) return std::move(*refusal);
  if (auto refusal = RefuseScanRequest(request)) return *std::move(refusal);
  Scan scan{.query = {.range = std::get<KeyRange>(std::move(range)),
                      .limit = request.limit != 0 ? request.limit : kDefaultScanLimit,
                      .max_bytes = request.max_bytes != 0 ? request.max_bytes : kDefaultScanBytes,
                      .want = request.want,
                      .direction = request.direction},
            .stale = request.stale,
            .partition = request.partition,
            .accepts_parts = request.accepts_parts,
            .wants_stamp = request.wants_stamp,
            .wants_only_keys = request.wants_stamp && request.want == ScanWant::kKeys,
            .atomic = request.atomic,
            .keeps_listed_keys = request.keeps_listed_keys};
  if (request.backup) {
    scan.query.view = HeldSnapshot();
    scan.query.subject = *request.backup;
  }
  if (scan.wants_only_keys) scan.query.want = ScanWant::kHeads;
  if (auto refusal = UseSnapshot(scan, request.snapshot_token)) return *std::move(refusal);
  if (request.want == ScanWant::kCount) {
    scan.query.limit = kMaxScanLimit;
    scan.query.max_bytes = kDefaultScanBytes;
  }
  scan.fingerprint = FingerprintOf(scan);
  if (auto refusal = UseCut(scan, request.cut)) return *std::move(refusal);
  if (request.after.empty() || ResumeAt(scan, request.after)) return scan;
  return BadRequest("after",
                    "the token is of another scan, or damaged; repeat the prefix, start, end, "
                    "direction and partition that it came from, or begin without a token");
}

std::variant<Scan, Refusal> MakePartsScan(const ReadPartsRequest& request) {
  if (request.key.empty() || request.key.size() >= kMaxBoundBytes) {
    return BadRequest("key", fmt::format("key is {} bytes; a key has 1 to {}", request.key.size(),
                                         kMaxBoundBytes - 1));
  }
  if (auto refusal = RefuseIfMessage(request.key)) return *std::move(refusal);
  auto made = MakeScan({.start = request.key,
                        .end = request.key + '\0',
                        .max_bytes = request.max_bytes,
                        .partition = PartitionOfCutToken(request.cut),
                        .backup = BackupQuery(),
                        .cut = request.cut,
                        .accepts_parts = true});
  auto* scan = std::get_if<Scan>(&made);
  if (scan == nullptr) return made;
  scan->query.subject = PartsQuery{.since = request.since};
  if (request.index != 0) PinIndex(scan->query.view, request.index);
  scan->fingerprint += request.since;
  if (request.after.empty() || ResumePartsAt(*scan, request.after)) return made;
  return BadRequest("after",
                    "the token is of another read, or damaged; repeat the key, since, index and "
                    "cut that it came from, or begin without a token");
}

// If the first page has all parts, so must the others, even where the log reaches further back.
std::string PartsToken(const Scan& scan, const ScanPage& page) {
  if (!page.parts || !page.parts->next) return "";
  const Version since = page.parts->is_difference ? scan.query.parts()->since : 0;
  return EncodePartsToken(scan, page.index, {.since = since, .from = *page.parts->next});
}

std::string ScanToken(const Scan& scan, std::string_view bound) {
  ByteWriter place;
  if (!scan.query.lists_keys()) place.U64(*IndexOf(scan.query.view));
  place.Raw(bound);
  ByteWriter token;
  token.U8(TokenFormatOf(scan.query));
  return token.U64(scan.fingerprint ^ Hash64(place.bytes())).Raw(place.bytes()).Take();
}

std::string KeyOfScanToken(std::string_view token) {
  return std::string(token.substr(token.empty() ? 0 : kTokenHeaderBytes));
}

std::string CutToken(PartitionId partition, const BackupCut& cut) {
  ByteWriter token;
  token.Integers(kCutTokenFormat, partition.value, cut.id, cut.index);
  for (const Index vote : cut.committed) token.U64(vote);
  return token.U32(Checksum32(token.bytes())).Take();
}

std::optional<Refusal> RefuseScan(const Scan& scan, const topology::Topology& cluster) {
  if (std::holds_alternative<RangeSnapshot>(scan.query.view) && !scan.query.lists_keys() &&
      !cluster.Permits(Feature::kPrefixBackups)) {
    return UntilUpgraded("backups from a snapshot", Feature::kPrefixBackups);
  }
  if (scan.cluster != 0 && scan.cluster != ClusterHash(cluster.cluster_id))
    return WrongSnapshotToken("snapshot");
  if (!scan.marks.empty() && scan.marks.size() != cluster.partitions())
    return WrongSnapshotToken("snapshot");
  if (scan.query.parts() != nullptr) {
    const PartitionId of_key = cluster.key_placement().PartitionOf(scan.query.range.start);
    if (scan.partition.value_or(of_key) != of_key) return WrongCutToken(of_key);
  }
  if (!scan.partition || scan.partition->value < cluster.partitions()) return std::nullopt;
  return BadRequest("partition", fmt::format("there is no partition {}; the cluster has 0 to {}",
                                             scan.partition->value, cluster.partitions() - 1));
}

// Does not check the feature level, because the sender may have a newer topology than this node.
std::optional<Refusal> RefuseScan(const ScanPart& part, const topology::Topology& cluster) {
  const ScanQuery& query = part.query;
  const bool has_partitions = !part.partitions.empty() && Ascend(part.partitions) &&
                              part.partitions.back().value < cluster.partitions();
  const bool is_bounded = query.limit <= kMaxScanLimit && query.max_bytes <= kMaxScanBytes;
  const bool needs_one = query.want == ScanWant::kCount || !query.lists_keys();
  const bool can_be_cut = !needs_one || part.partitions.size() == 1;
  const bool can_be_read =
      !query.range.empty() && (query.lists_keys() || query.direction == Direction::kForward);
  const bool can_be_proved = part.bounds.empty() || (part.bounds.size() == part.partitions.size() &&
                                                     query.is_of_latest() && !part.stale);
  const bool has_all_marks =
      part.marks.empty() || (part.marks.size() == part.partitions.size() &&
                             std::holds_alternative<RangeSnapshot>(query.view));
  if (has_partitions && has_all_marks && can_be_proved && is_bounded && can_be_cut && can_be_read)
    return std::nullopt;
  return BadRequest("scan", "a node asked for a malformed part of a scan; not read");
}

bool IsPageOf(const ScanPart& part, const ScanPage& page) {
  const std::optional<Index> index = IndexOf(part.query.view);
  if (index && !page.partitions.empty() && page.index != *index) return false;
  const PartsQuery* parts = part.query.parts();
  if (page.parts.has_value() != (parts != nullptr && !page.partitions.empty())) return false;
  if (page.parts && page.parts->next && *page.parts->next <= parts->from) return false;
  if (!page.applied.empty() && page.applied.size() != page.partitions.size()) return false;
  const KeyRange& range = part.query.range;
  const auto is_in_range = [&](const ScanEntry& entry) { return range.Contains(entry.key); };
  const bool moves_on = page.next.empty() || (page.next > range.start && range.Contains(page.next));
  return moves_on && std::ranges::all_of(page.entries, is_in_range) && Ascend(page.partitions) &&
         std::ranges::includes(part.partitions, page.partitions);
}

}  // namespace kvd::node
