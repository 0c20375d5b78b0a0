// Elements that a command has removed from a collection, and that only its reply still holds.
//
// Pure values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "server/resp/codec/words.h"

namespace kvd::resp {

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
};

}  // namespace kvd::resp
