#include "client/kvctl/bulk/undo_journal.h"

#include <fcntl.h>

#include <utility>

#include "client/backup/key_index.h"
#include "client/backup/piece.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kFrameSizeBytes = 2 * sizeof(uint32_t);
constexpr size_t kFrameHeadBytes = kFrameSizeBytes + backup::kDigestBytes;
constexpr size_t kFullFrameBytes = size_t{1} << 20U;

enum class JournalTag : uint8_t { kKey = 1, kPart, kWritten, kRefused };

ByteWriter& PutTag(ByteWriter& out, JournalTag tag) {
  return out.U8(static_cast<uint8_t>(tag));
}

// The size of the whole frame, from its first kFrameSizeBytes.
std::optional<size_t> SizeOfFrame(std::string_view frame) {
  ByteReader in(frame);
  const uint32_t size = in.U32().value_or(0);
  if (in.U32() != ~size || size > backup::kMaxPieceBytes) return std::nullopt;
  return kFrameHeadBytes + size;
}

// Returns a gap for an unknown tag. Check `in.ok()` afterwards.
JournalEntry DecodeJournalEntry(ByteReader& in) {
  const auto number = [&in] { return in.U64().value_or(0); };
  const auto text = [&in] { return std::string(in.String().value_or("")); };
  switch (static_cast<JournalTag>(in.U8().value_or(0))) {
    case JournalTag::kKey:
      return SavedKey{
          text(), {number(), text(), number(), number()}, {number(), number()}, in.U8() == 1};
    case JournalTag::kPart:
      return SavedPart{number(), text()};
    case JournalTag::kWritten:
      return WriteOutcome{number(), number()};
    case JournalTag::kRefused:
      return WriteOutcome{number(), std::nullopt};
  }
  return JournalGap{};
}

}  // namespace

KeyContent KeyContent::Of(std::string_view value, UnixMillis expires_at) {
  return {backup::FingerprintOf({.value = value, .expires_at = expires_at}) | 1U, expires_at};
}

KeyContent KeyContent::Of(const client::KeyRoot& root) {
  return root.version == 0 ? KeyContent{} : Of(root.value, root.expires_at);
}

std::string EncodeFrame(std::string_view content) {
  const backup::Piece piece = backup::Pack(content);
  const auto size = static_cast<uint32_t>(piece.bytes.size());
  return ByteWriter().U32(size).U32(~size).Raw(piece.digest).Raw(piece.bytes).Take();
}

StatusOr<std::string> DecodeFrame(std::string_view frame) {
  if (SizeOfFrame(frame) != frame.size()) return backup::Damaged("a wrong size");
  return backup::Unpack({std::string(frame.substr(kFrameSizeBytes, backup::kDigestBytes)),
                         std::string(frame.substr(kFrameHeadBytes))});
}

Status JournalWriter::Open(const std::string& name) {
  KVD_RETURN_IF_ERROR(file_.Open(name, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW));
  return file_.Lock();
}

Status JournalWriter::ContinueAt(uint64_t bytes) {
  bytes_ = bytes;
  return file_.Truncate(bytes);
}

Status JournalWriter::Add(const SavedKey& saved) {
  const client::KeyRoot& before = saved.before;
  PutTag(entries_, JournalTag::kKey).String(saved.key);
  entries_.U64(before.version).String(before.value).U64(before.expires_at).U64(before.parts);
  entries_.U64(saved.after.fingerprint).U64(saved.after.expires_at).U8(saved.is_equal ? 1 : 0);
  return WriteFrame(kFullFrameBytes);
}

Status JournalWriter::Add(const SavedPart& part) {
  PutTag(entries_, JournalTag::kPart).U64(part.number).String(part.value);
  return WriteFrame(kFullFrameBytes);
}

void JournalWriter::Add(const WriteOutcome& outcome) {
  PutTag(entries_, outcome.version ? JournalTag::kWritten : JournalTag::kRefused);
  entries_.U64(outcome.key_hash);
  if (outcome.version) entries_.U64(*outcome.version);
}

Status JournalWriter::Sync() {
  KVD_RETURN_IF_ERROR(WriteFrame(1));
  return std::exchange(synced_bytes_, bytes_) == bytes_ ? OkStatus() : file_.Finish();
}

Status JournalWriter::WriteFrame(size_t least_bytes) {
  if (entries_.bytes().size() < least_bytes) return OkStatus();
  const std::string frame = EncodeFrame(std::exchange(entries_, {}).bytes());
  KVD_RETURN_IF_ERROR(file_.Write(frame));
  bytes_ += frame.size();
  return OkStatus();
}

Status JournalReader::Open(const std::string& name, uint64_t least_bytes) {
  name_ = name;
  least_bytes_ = least_bytes;
  return file_.Open(name, O_RDONLY);
}

StatusOr<std::optional<JournalEntry>> JournalReader::Next() {
  if (entries_.rest().empty()) {
    KVD_ASSIGN_OR_RETURN(const std::optional<std::string> frame, ReadFrame());
    if (!frame) return std::optional<JournalEntry>();
    auto content = DecodeFrame(*frame);
    if (!content.ok()) NoteDamage(content.status());
    content_ = content.ok() ? *std::move(content) : "";
    entries_ = ByteReader(content_);
  }
  JournalEntry entry = DecodeJournalEntry(entries_);
  if (entries_.ok() && !std::holds_alternative<JournalGap>(entry)) return {std::move(entry)};
  NoteDamage(backup::Damaged("a malformed entry"));
  entries_ = ByteReader("");
  return std::optional<JournalEntry>(JournalGap{});
}

StatusOr<std::optional<std::string>> JournalReader::ReadFrame() {
  KVD_ASSIGN_OR_RETURN(bool is_whole, Fill(kFrameSizeBytes));
  const std::optional<size_t> size = SizeOfFrame(ahead_);
  if (is_whole && !size) NoteDamage(backup::Damaged("a wrong size"));
  if (size) {
    KVD_ASSIGN_OR_RETURN(is_whole, Fill(*size));
  }
  if (!size || !is_whole) {
    if (bytes_ < least_bytes_) NoteDamage(backup::Damaged("its end is missing"));
    return std::optional<std::string>();
  }
  std::string frame = ahead_.substr(0, *size);
  ahead_.erase(0, *size);
  bytes_ += *size;
  return {std::move(frame)};
}

// Returns whether `ahead_` has so many bytes.
StatusOr<bool> JournalReader::Fill(size_t bytes) {
  while (ahead_.size() < bytes) {
    KVD_ASSIGN_OR_RETURN(const std::string more, file_.ReadSome());
    if (more.empty()) return false;
    ahead_ += more;
  }
  return true;
}

void JournalReader::NoteDamage(const Status& how) {
  if (damage_.ok()) damage_ = Annotate(how, name_);
}

}  // namespace kvd::kvctl
