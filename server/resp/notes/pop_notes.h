// Notes which popped elements the node owes to their collections if its process dies, so that the
// next process can put them back. README.md lists the states of a note.
//
// Each change of a note precedes the step that would make its old state wrong. A crash at any
// moment, also while the notes of an earlier crash are settled, therefore repeats no element.
//
// Until Open() nothing is noted. A pop that cannot be noted is served all the same.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "server/node/core/operation.h"
#include "server/resp/commands/pop.h"
#include "server/resp/notes/note_store.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class PopNotes {
 public:
  // The pops that a round makes, oldest first, and those that it undoes.
  struct Moves {
    std::vector<Pop*> popped;
    std::vector<const Pop*> undone;
  };

  // The note of a commit whose outcome is unknown, and the notes that depend on it.
  struct Commit {
    NoteId id = kNoNote;
    std::vector<NoteId> popped = {};
    std::vector<NoteId> undone = {};
  };

  struct OpenCommit {
    node::Command command;
    Commit notes;
    Stakes stakes = {};
  };

  // What an earlier process has left. All pops are listed newest first.
  struct Recovered {
    std::vector<OpenCommit> commits;
    std::vector<Pop> owed;
    std::vector<Pop> doubtful;  // These may have been delivered, for the reason `doubt`.
    std::string_view doubt;
  };

  explicit PopNotes(Backend& backend) : backend_(backend) {}

  // See NoteStore::Open().
  [[nodiscard]] Recovered Open(NoteMemory& memory, uint64_t cluster, uint64_t salt);

  // Call it before the commit is sent. It sets Pop::note of the new pops.
  [[nodiscard]] Commit BeforeCommit(const node::Command& command, const Moves& moves);

  // Call it before a later request id lets the partition forget this outcome.
  void OnOutcome(const Commit& commit, bool is_applied);

  // Call it when a round has taken effect. It may have needed no commit, for example if a waiter
  // has taken the element that was pushed to an empty list.
  void BeforeDelivery(const Moves& moves);

  // Marks a pop whose reply is about to be sent, and takes that back if no byte of it was.
  void Mark(const Pop& pop) { store_.Set(pop.note, {NoteStore::Kind::kIgnored}); }
  void Unmark(const Pop& pop) { store_.Set(pop.note, {NoteStore::Kind::kOwed}); }

  void Erase(NoteId note) { store_.Erase(note); }

  // Frees the disk space that large pops have taken. Call it a few times a second.
  void Shrink() { store_.Shrink(); }

 private:
  // Returns kNoNote, and logs why, if there is no room.
  [[nodiscard]] NoteId Add(NoteStore::State state, std::string_view body);

  Backend& backend_;
  NoteStore store_;
};

}  // namespace kvd::resp
