// Keeps small records, the notes, in memory that outlives a crash of the process but is never
// synced. PopNotes decides what they mean.
//
// A note has an immutable body and a state. The state is one 8-byte word, so it changes atomically
// wherever the process dies. That word is also a checksum of the note, seeded with a random number
// from the header. Neither damage nor the bytes of a client's element can therefore form a note.
//
// Acting on an outdated note would deliver an element twice. Notes are therefore trusted only in
// the very file that they were written to, within the same boot and cluster, by a later start of
// the node, and only if no other program has changed that file since.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "common/clock.h"
#include "common/status.h"
#include "server/resp/commands/pop.h"

namespace kvd::resp {

// The port maps a file for this, and tests fake it.
class NoteMemory {
 public:
  // Where the memory is found at a start. The numbers are only compared.
  struct Origin {
    uint64_t boot = 0;  // 0 if the machine does not tell, so that no note is trusted.
    uint64_t file = 0;
    UnixMillis changed_at = 0;  // When any program last changed the file, by the clock of Now().
    // How often the node has started, by the count in its data directory. 0 if it is not known.
    uint64_t starts = 0;
  };

  virtual ~NoteMemory() = default;

  [[nodiscard]] virtual Origin origin() const = 0;
  [[nodiscard]] virtual std::string_view bytes() = 0;

  // Writes take effect in the order of the calls.
  virtual void Write(size_t offset, std::string_view bytes) = 0;
  [[nodiscard]] virtual Status Resize(size_t size) = 0;
  [[nodiscard]] virtual UnixMillis Now() = 0;
};

class NoteStore {
 public:
  // The memory keeps this size when it is empty, so that pops are noted on a full disk too.
  static constexpr size_t kMinBytes = size_t{256} << 10U;

  // The numbers are stored.
  enum class Kind : uint8_t {
    kIgnored = 0,  // The next start does not see the note.
    kCommit = 1,
    kOwed = 2,
    kOwedIfApplied = 3,
    kOwedUnlessApplied = 4,
  };

  struct State {
    Kind kind = Kind::kIgnored;
    NoteId commit = kNoNote;  // The note that the last two kinds refer to.
  };

  struct Note {
    NoteId id = kNoNote;
    State state;
    std::string body;
  };

  struct Found {
    std::vector<Note> notes = {};  // Oldest first.
    std::string_view doubt = {};   // If not empty, why they may be outdated. They are then erased.
    bool is_damaged = false;       // Further notes may have been lost.
  };

  // Whether the memory has any note, trusted or not. Changes nothing.
  [[nodiscard]] static bool HasNotes(NoteMemory& memory);

  // Moves the notes to `to`, where they are as trusted as they were. `from` is empty afterwards,
  // unless this fails. At no time do both have the notes. REQUIRES: HasNotes(from), and they are
  // this process's own.
  [[nodiscard]] static Status Move(NoteMemory& from, NoteMemory& to);

  // Reads what an earlier process has left. `memory` must outlive this object, and `salt` must be
  // random. Call it once.
  [[nodiscard]] Found Open(NoteMemory& memory, uint64_t cluster, uint64_t salt);
  [[nodiscard]] bool is_open() const { return memory_ != nullptr; }

  // Fails if the memory cannot grow. REQUIRES: is_open().
  [[nodiscard]] StatusOr<NoteId> Add(State state, std::string_view body);

  // These ignore kNoNote and a note that was erased. Ids are never reused.
  void Set(NoteId id, State state);
  void Erase(NoteId id);

  // Shrinks the memory to kMinBytes if it holds no note.
  void Shrink();

 private:
  struct Block {
    size_t offset = 0;
    uint32_t body_bytes = 0;
    uint32_t checksum = 0;  // Of the body.
  };

  [[nodiscard]] uint64_t WordOf(NoteId id, const Block& block, State state) const;
  void ReadNotes(Found& found);
  [[nodiscard]] Status Reserve(size_t bytes);
  [[nodiscard]] StatusOr<size_t> Allocate(size_t block_bytes);
  void Clear();
  void WriteWord(size_t offset, uint64_t word);
  void RecordTime();

  NoteMemory* memory_ = nullptr;
  std::string unwritten_header_;
  uint64_t salt_ = 0;
  UnixMillis recorded_time_ = 0;
  NoteId last_id_ = kNoNote;
  absl::flat_hash_map<NoteId, Block> blocks_;
  std::map<size_t, std::vector<size_t>> free_;  // The offsets of free blocks, by their size.
  size_t end_ = 0;                              // No block lies behind it.
};

}  // namespace kvd::resp
