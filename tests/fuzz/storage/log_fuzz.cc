// The segments of a log, as they are found when a node starts. The input is what was done to them:
// the first byte says how the last run ended, then each step has a byte that chooses it, and its
// arguments. Batches are sealed here, so that the fuzzer reaches what lies behind their checksums.
//
// What must hold: no crash; what is refused is refused in readable words, and no byte is changed;
// what is recovered names a place for every entry, and is the same when it is recovered again.

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "server/storage/record.h"
#include "server/storage/segments/batch.h"
#include "server/storage/segments/changes.h"
#include "server/storage/segments/recover_log.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::storage {
namespace {

using Files = std::map<std::string, std::string>;  // By name.

uint8_t Byte(ByteReader& in) {
  return in.U8().value_or(0);
}

// Up to 255 bytes, or what is left.
std::string_view Bytes(ByteReader& in) {
  const size_t size = Byte(in);
  return in.Raw(std::min(size, in.rest().size())).value_or("");
}

LogEntry ReadEntry(ByteReader& in) {
  return {.index = Byte(in), .term = Byte(in), .payload = std::string(Bytes(in))};
}

GroupWrite ReadWrite(ByteReader& in) {
  const uint8_t has = Byte(in);
  GroupWrite write{.group = GroupId{has & 1U}};
  if ((has & 2U) != 0) write.remove = ReplicaId{Byte(in)};
  if ((has & 4U) != 0) {
    write.create = GroupWrite::Create{.id = ReplicaId{Byte(in)}, .initial = std::string(Bytes(in))};
  }
  if ((has & 8U) != 0) write.hard_state = HardState{.term = Byte(in), .voted_for = {Byte(in)}};
  if ((has & 16U) != 0) write.reset = GroupWrite::Reset{.index = Byte(in), .term = Byte(in)};
  for (uint8_t more = has >> 5U; more > 0; --more) write.entries.push_back(ReadEntry(in));
  return write;
}

// Segments in the making.
class Disk {
 public:
  Disk() { AddSegment(/*missing_bytes=*/0); }

  void Take(ByteReader& in) {
    switch (Byte(in) % 8) {
      case 0:
        return AddBatch(Bytes(in));
      case 1:
        return AddWrite(ReadWrite(in));
      case 2: {
        const GroupId group{Byte(in) & 1U};
        return AddOne(ChangeKind::kMoved, group, EncodeEntry(ReadEntry(in)));
      }
      case 3: {
        const GroupId group{Byte(in) & 1U};
        const LogStart start{.first = Byte(in), .previous_term = Byte(in)};
        return AddOne(ChangeKind::kTruncate, group, EncodeLogStart(start));
      }
      case 4:
        return AddOne(ChangeKind::kCleanStop, {}, "");
      case 5:
        return AddSegment(Byte(in));
      case 6:  // Torn, or damaged.
        last_->replace(end_, std::string::npos, Bytes(in));
        end_ = last_->size();
        return;
      default:  // Batches that are lost.
        next_batch_ += Byte(in);
    }
  }

  // What the first segment has begun with, if others were dropped before it.
  void Begin(ByteReader& in) {
    GroupExtent extent;
    extent.first = Byte(in);
    extent.last = extent.first + Byte(in) - 1;
    extent.last_term = Byte(in);
    std::string body;
    AddChange(
        body, ChangeKind::kCheckpoint, {},
        EncodeCheckpoint(extent.first == 0 ? std::vector<GroupExtent>() : std::vector{extent}));
    AddBatch(body);
  }

  [[nodiscard]] const Files& files() const { return files_; }

 private:
  void AddSegment(uint8_t missing_bytes) {
    ++segment_;
    const SegmentHeader header{
        .number = segment_, .salt = segment_, .filled_bytes = kSegmentHeaderBytes + missing_bytes};
    last_ = &files_[SegmentName(segment_)];
    *last_ = EncodeSegmentHeader(header);
    end_ = last_->size();
  }

  void AddBatch(std::string_view body) {
    last_->replace(end_, std::string::npos, EncodeBatch(segment_, next_batch_++, body));
    end_ = last_->size() - kBatchHeaderBytes;  // The zeros behind it are written over.
  }

  void AddWrite(const GroupWrite& write) {
    std::string body;
    storage::AddWrite(body, write);
    AddBatch(body);
  }

  void AddOne(ChangeKind kind, GroupId group, std::string_view bytes) {
    std::string body;
    AddChange(body, kind, group, bytes);
    AddBatch(body);
  }

  Files files_;
  SegmentNumber segment_ = 0;
  std::string* last_ = nullptr;
  size_t end_ = 0;
  uint64_t next_batch_ = 1;
};

void Store(const std::string& path, const Files& files) {
  std::filesystem::remove_all(path);
  std::filesystem::create_directory(path);
  for (const auto& [name, bytes] : files) {
    std::ofstream(path + "/" + name, std::ios::binary) << bytes;
  }
}

Files FilesIn(const std::string& path) {
  Files files;
  for (const std::string& name : NamesIn(path)) files[name] = ReadFile(path + "/" + name).value();
  return files;
}

// Each entry is read, or is damaged and named.
void RequireEntries(const Recovered& log) {
  for (const GroupExtent& extent : log.index.Extents()) {
    for (Index index = extent.first; index != extent.last + 1; ++index) {
      const auto [range, segment] = log.index.Locate(extent.group, index, index);
      const auto slots = FindSlots(log.index.TableOf(segment).at(extent.group), range);
      KVD_CHECK(slots.ok(), Message(slots.status()));
      const Slot& slot = slots->front();
      const auto bytes = log.segments.recent().at(segment).file->Read(slot.offset, slot.bytes);
      KVD_CHECK(bytes.ok(), Message(bytes.status()));
      const auto entry = DecodeEntryChange(extent.group, index, range.term, *bytes);
      KVD_CHECK(entry.ok() ? entry->index == index : IsUtf8(Message(entry.status())), "an entry");
    }
  }
}

void Try(const std::string& path, ByteReader in) {
  const uint8_t run = Byte(in);
  const RecoveryOptions options{.last_stop_was_clean = (run & 1U) != 0,
                                .must_exist = (run & 2U) != 0};
  Disk disk;
  disk.Begin(in);
  while (!in.rest().empty()) disk.Take(in);
  Store(path, disk.files());

  const auto log = RecoverLog(path, options);
  if (!log.ok()) {
    KVD_CHECK(IsUtf8(Message(log.status())), Quoted(Message(log.status())));
    KVD_CHECK(FilesIn(path) == disk.files(), "evidence must stay");
    return;
  }
  RequireEntries(*log);
  const auto again = RecoverLog(path, options);
  KVD_CHECK(again.ok(), Message(again.status()));
  KVD_CHECK(!again->cut && again->last_batch == log->last_batch, "it is cut once");
  KVD_CHECK(again->index.Extents() == log->index.Extents(), "the same log");
}

}  // namespace
}  // namespace kvd::storage

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // In memory, where a synced write costs nothing.
  static const int moved = setenv("TMPDIR", "/dev/shm", /*overwrite=*/0);
  (void)moved;
  static const kvd::storage::TempDir dir;
  kvd::storage::Try(dir / "log", kvd::ByteReader({reinterpret_cast<const char*>(data), size}));
  return 0;
}
