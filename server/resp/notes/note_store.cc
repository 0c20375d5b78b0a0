#include "server/resp/notes/note_store.h"

#include <algorithm>
#include <array>
#include <bit>
#include <optional>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::resp {
namespace {

// The memory begins with a header: the format byte, the salt, the boot, the file, the cluster, and
// a checksum of these. Its last word is the time of the latest write. Blocks follow, whose sizes
// are powers of two. A block has the word of its state, the id of a commit, its own id, and the
// size and checksum of its body.
constexpr uint8_t kNotesFormat = 1;
constexpr size_t kNotesHeaderBytes = 64;
constexpr size_t kNotesTimeOffset = kNotesHeaderBytes - sizeof(uint64_t);
constexpr size_t kNotesStartsOffset = kNotesTimeOffset - sizeof(uint64_t);
constexpr size_t kNoteHeadBytes = 32;
constexpr size_t kSmallestNoteBlock = 64;

// A file system dates a write to a mapped page slightly after the time that was recorded for it.
constexpr UnixMillis kNotesTimeSlack = 100;

struct NotesHeader {
  uint64_t salt = 0;
  uint64_t boot = 0;
  uint64_t file = 0;
  uint64_t cluster = 0;

  [[nodiscard]] std::string Encode() const {
    ByteWriter out;
    out.Integers(kNotesFormat, salt, boot, file, cluster);
    return out.U64(Hash64(out.bytes())).Take();
  }

  [[nodiscard]] static std::optional<NotesHeader> Decode(std::string_view memory) {
    if (memory.size() < kNotesHeaderBytes) return std::nullopt;
    ByteReader in(memory.substr(1));
    const NotesHeader header{in.U64().value_or(0), in.U64().value_or(0), in.U64().value_or(0),
                             in.U64().value_or(0)};
    return memory.starts_with(header.Encode()) ? std::optional(header) : std::nullopt;
  }
};

size_t NoteBlockBytes(size_t body_bytes) {
  return std::max(kSmallestNoteBlock, std::bit_ceil(kNoteHeadBytes + body_bytes));
}

std::string_view WhyNotesMayBeOutdated(const NotesHeader& header, std::string_view memory,
                                       const NoteMemory::Origin& origin, uint64_t cluster) {
  if (origin.boot == 0) return "the node cannot read the boot id of its machine";
  if (header.boot != origin.boot) return "the node's machine has restarted or is another one";
  if (header.cluster != cluster) return "the node is in another cluster than before";
  if (header.file != origin.file) return "the node's file of notes is a copy";
  const uint64_t starts = ByteReader(memory.substr(kNotesStartsOffset)).U64().value_or(0);
  if (origin.starts != 0 && origin.starts <= starts)
    return "the node's data directory was restored";
  const UnixMillis written_at = ByteReader(memory.substr(kNotesTimeOffset)).U64().value_or(0);
  if (origin.changed_at > written_at + kNotesTimeSlack) {
    return "another program has changed the node's file of notes";
  }
  return "";
}

void WriteNoteWord(NoteMemory& memory, size_t offset, uint64_t word) {
  auto bytes = std::bit_cast<std::array<char, sizeof word>>(word);
  if constexpr (std::endian::native == std::endian::big) std::ranges::reverse(bytes);
  memory.Write(offset, {bytes.data(), bytes.size()});
}

bool RefersToCommit(NoteStore::Kind kind) {
  return kind == NoteStore::Kind::kOwedIfApplied || kind == NoteStore::Kind::kOwedUnlessApplied;
}

}  // namespace

bool NoteStore::HasNotes(NoteMemory& memory) {
  const auto header = NotesHeader::Decode(memory.bytes());
  if (!header) return false;
  NoteStore store;
  store.memory_ = &memory;
  store.salt_ = header->salt;
  // With a doubt, damaged notes are not erased.
  Found found{.doubt = "the notes are only counted"};
  store.ReadNotes(found);
  return !found.notes.empty();
}

Status NoteStore::Move(NoteMemory& from, NoteMemory& to) {
  const std::string_view bytes = from.bytes();
  NotesHeader header = *NotesHeader::Decode(bytes);
  header.file = to.origin().file;
  KVD_RETURN_IF_ERROR(to.Resize(bytes.size()));
  to.Write(kNotesStartsOffset, bytes.substr(kNotesStartsOffset));
  KVD_RETURN_IF_ERROR(from.Resize(0));
  to.Write(0, header.Encode());
  WriteNoteWord(to, kNotesTimeOffset, to.Now());
  return OkStatus();
}

NoteStore::Found NoteStore::Open(NoteMemory& memory, uint64_t cluster, uint64_t salt) {
  memory_ = &memory;
  Clear();
  const NoteMemory::Origin origin = memory.origin();
  const std::string_view bytes = memory.bytes();
  const auto header = NotesHeader::Decode(bytes);
  Found found;
  if (header) {
    salt_ = header->salt;
    found.doubt = WhyNotesMayBeOutdated(*header, bytes, origin, cluster);
    ReadNotes(found);
  } else {
    found.is_damaged = bytes.find_first_not_of('\0') != std::string_view::npos;
  }
  if (!header || !found.doubt.empty()) {
    // The new salt invalidates all old notes at once.
    Clear();
    salt_ = salt;
    unwritten_header_ = NotesHeader{salt, origin.boot, origin.file, cluster}.Encode();
  }
  // If this fails, Add() tries again, and reports the error.
  if (Reserve(kMinBytes).ok() && origin.starts != 0) WriteWord(kNotesStartsOffset, origin.starts);
  return found;
}

void NoteStore::ReadNotes(Found& found) {
  const std::string_view bytes = memory_->bytes();
  for (size_t at = kNotesHeaderBytes; at + kSmallestNoteBlock <= bytes.size();
       at += kSmallestNoteBlock) {
    ByteReader in(bytes.substr(at));
    const uint64_t word = in.U64().value_or(0);
    const State state{static_cast<Kind>(word & 0xffU), in.U64().value_or(0)};
    if (state.kind == Kind::kIgnored || state.kind > Kind::kOwedUnlessApplied) continue;
    const NoteId id = in.U64().value_or(0);
    const Block block{at, in.U32().value_or(0), in.U32().value_or(0)};
    if (word != WordOf(id, block, state)) continue;
    const size_t end = at + NoteBlockBytes(block.body_bytes);
    const std::string_view body = in.Raw(block.body_bytes).value_or("");
    if (end > bytes.size() || Checksum32(body) != block.checksum) {
      found.is_damaged = true;
      if (found.doubt.empty()) WriteWord(at, 0);
      continue;
    }
    found.notes.push_back({id, state, std::string(body)});
    blocks_.emplace(id, block);
    last_id_ = std::max(last_id_, id);
    end_ = end;
  }
  // A note may refer to a commit that is gone, and no new note may get that id.
  for (const Note& note : found.notes) {
    if (RefersToCommit(note.state.kind)) last_id_ = std::max(last_id_, note.state.commit);
  }
  std::ranges::sort(found.notes, {}, &Note::id);
}

uint64_t NoteStore::WordOf(NoteId id, const Block& block, State state) const {
  if (state.kind == Kind::kIgnored) return 0;
  const auto kind = static_cast<uint64_t>(state.kind);
  const NoteId commit = RefersToCommit(state.kind) ? state.commit : kNoNote;
  const std::array<uint64_t, 7> fields = {salt_,          block.offset, id,    block.body_bytes,
                                          block.checksum, kind,         commit};
  const auto bytes = std::bit_cast<std::array<char, sizeof fields>>(fields);
  return Hash64({bytes.data(), bytes.size()}) << 8U | kind;
}

StatusOr<NoteId> NoteStore::Add(State state, std::string_view body) {
  KVD_ASSIGN_OR_RETURN(const size_t offset, Allocate(NoteBlockBytes(body.size())));
  const NoteId id = ++last_id_;
  const Block block{offset, static_cast<uint32_t>(body.size()), Checksum32(body)};
  ByteWriter head;
  head.Integers(uint64_t{0}, state.commit, id, block.body_bytes, block.checksum);
  memory_->Write(offset, head.bytes());
  // A long write is split, so that the recorded time keeps up with the file's.
  for (size_t done = 0; done < body.size(); done += kMinBytes) {
    memory_->Write(offset + kNoteHeadBytes + done, body.substr(done, kMinBytes));
    RecordTime();
  }
  WriteWord(offset, WordOf(id, block, state));
  blocks_.emplace(id, block);
  return id;
}

void NoteStore::Set(NoteId id, State state) {
  const auto found = blocks_.find(id);
  if (found == blocks_.end()) return;
  const Block& block = found->second;
  if (RefersToCommit(state.kind)) WriteWord(block.offset + sizeof(uint64_t), state.commit);
  WriteWord(block.offset, WordOf(id, block, state));
}

void NoteStore::Erase(NoteId id) {
  const auto taken = blocks_.extract(id);
  if (taken.empty()) return;
  const Block& block = taken.mapped();
  WriteWord(block.offset, 0);
  if (blocks_.empty()) return Clear();
  free_[NoteBlockBytes(block.body_bytes)].push_back(block.offset);
}

void NoteStore::Shrink() {
  if (!is_open() || !blocks_.empty() || memory_->bytes().size() <= kMinBytes) return;
  memory_->Resize(kMinBytes).IgnoreError();
}

Status NoteStore::Reserve(size_t bytes) {
  if (memory_->bytes().size() < bytes) {
    KVD_RETURN_IF_ERROR(memory_->Resize((bytes + kMinBytes - 1) / kMinBytes * kMinBytes));
  }
  // This precedes the first RecordTime(), which would make outdated notes look current.
  if (!unwritten_header_.empty()) memory_->Write(0, std::exchange(unwritten_header_, {}));
  RecordTime();
  return OkStatus();
}

StatusOr<size_t> NoteStore::Allocate(size_t block_bytes) {
  std::vector<size_t>& offsets = free_[block_bytes];
  KVD_RETURN_IF_ERROR(Reserve(offsets.empty() ? end_ + block_bytes : end_));
  if (offsets.empty()) return std::exchange(end_, end_ + block_bytes);
  const size_t offset = offsets.back();
  offsets.pop_back();
  return offset;
}

void NoteStore::Clear() {
  blocks_.clear();
  for (auto& [size, offsets] : free_) offsets.clear();
  end_ = kNotesHeaderBytes;
}

void NoteStore::WriteWord(size_t offset, uint64_t word) {
  RecordTime();
  WriteNoteWord(*memory_, offset, word);
}

void NoteStore::RecordTime() {
  const UnixMillis now = memory_->Now();
  if (std::exchange(recorded_time_, now) != now) WriteNoteWord(*memory_, kNotesTimeOffset, now);
}

}  // namespace kvd::resp
