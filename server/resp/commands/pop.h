// Elements that a command has removed from a collection, and that only its reply still holds.
//
// Pure values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "server/resp/codec/words.h"

namespace kvd::resp {

// Names a note in the NoteStore.
using NoteId = uint64_t;
inline constexpr NoteId kNoNote = 0;

struct Pop {
  [[nodiscard]] const std::string& key() const { return undo[1]; }

  [[nodiscard]] size_t bytes() const {
    size_t sum = sizeof(Pop);
    for (const std::string& argument : undo) sum += sizeof(std::string) + argument.size();
    return sum;
  }

  Words undo;  // The command that puts the elements back.
  uint32_t database = 0;

  // False within MULTI and scripts. Their other writes may depend on the pop, or hold the element.
  bool is_reversible = true;

  NoteId note = kNoNote;  // What lets the next process put the elements back after a crash.
};

// The pops that have to be undone, depending on the outcome of a commit.
struct Stakes {
  std::vector<Pop> if_applied;  // Newest first.
  std::vector<Pop> if_not_applied;
};

}  // namespace kvd::resp
