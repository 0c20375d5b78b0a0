// The body of a log batch is a sequence of changes: kind u8 | group u32 | length u32 | bytes.
//
// Pure. Threading: values; a reader is confined to its owner.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/types.h"
#include "server/storage/log.h"
#include "server/storage/segments/entry_table.h"

namespace kvd::storage {

enum class ChangeKind : uint8_t {
  kCheckpoint = 'x',    // Starts every segment. Holds the GroupExtent (log.h) of every group.
  kPlainExtents = 'k',  // An older checkpoint format without replica ids. Read, never written.
  kRemove = 'd',        // Deletes the group's replica, and leaves only a tombstone with its id.
  kCreate = 'r',        // Creates the group's replica on this node.
  kHardState = 'h',     // The group's term and vote.
  kReset = 's',         // Deletes all entries of the group. Holds its new LogStart.
  kTruncate = 't',      // Deletes the entries below a new first index. Holds a LogStart.
  kEntry = 'e',         // An entry. Replaces the entries at and above its index.
  kMoved = 'm',         // An existing entry, copied here from an older segment.
  kCleanStop = 'c',     // Marks a clean shutdown. Nothing follows until the log is opened again.
};

// One change in a batch. `group` is ignored for a checkpoint and a clean stop.
struct LogChange {
  ChangeKind kind = ChangeKind::kCleanStop;
  GroupId group;
  std::string_view bytes;
  uint32_t offset = 0;  // The offset of the change in the batch's body.
};

inline constexpr uint32_t kChangeHeaderBytes = 9;

void AddChange(std::string& body, ChangeKind kind, GroupId group, std::string_view bytes);

class ChangeReader {
 public:
  explicit ChangeReader(std::string_view body) : body_(body) {}

  // Returns the next change; nullopt at the end of the batch body, or if that change is malformed.
  [[nodiscard]] std::optional<LogChange> Next();

  [[nodiscard]] bool exhausted() const { return at_ == body_.size(); }

 private:
  std::string_view body_;
  size_t at_ = 0;
};

[[nodiscard]] std::string EncodeCheckpoint(const std::vector<GroupExtent>& extents);

// Decode the bytes of a kCheckpoint or a kPlainExtents change. DATA_LOSS unless `bytes` holds valid
// extents sorted by group. FAILED_PRECONDITION for a newer format.
[[nodiscard]] StatusOr<std::vector<GroupExtent>> DecodeCheckpoint(std::string_view bytes);
[[nodiscard]] StatusOr<std::vector<GroupExtent>> DecodePlainExtents(std::string_view bytes);

void AddWrite(std::string& body, const GroupWrite& write);

// The bytes that AddWrite() adds.
[[nodiscard]] uint64_t BytesOfWrite(const GroupWrite& write);

// Describes the entry of a kEntry or kMoved change, without verifying its checksum.
[[nodiscard]] StatusOr<EntryRange> EntryOf(const LogChange& change);

// Stands in for a damaged entry that is copied forward. It keeps the index and the term, and has a
// wrong checksum, so that reading it is DATA_LOSS in every release.
[[nodiscard]] std::string LostEntryRecord(Index index, Term term);

// The bytes that a log entry takes in a batch body in addition to its payload.
[[nodiscard]] uint64_t EntryOverheadBytes();

// Decodes the change in `bytes`. DATA_LOSS unless it is the entry with this group, index and term.
[[nodiscard]] StatusOr<LogEntry> DecodeEntryChange(GroupId group, Index index, Term term,
                                                   std::string_view bytes);

}  // namespace kvd::storage
