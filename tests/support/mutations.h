// Short ways to write the plain mutations, and batches: Put{"k", "v"}, Batch{{Delete{"k"}}}.
//
// Pure values.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/partition/operation.h"

namespace kvd::partition {

struct Put {
  std::string key;
  std::string value;
  std::optional<Version> if_version = {};

  operator KeyWrite() const {
    return {.key = key, .value = value, .if_version = if_version, .is_plain = true};
  }
  operator Mutation() const { return operator KeyWrite(); }
};

struct Delete {
  std::string key;
  std::optional<Version> if_version = {};

  operator KeyWrite() const {
    return {.key = key,
            .action = KeyWrite::Action::kDelete,
            .if_version = if_version,
            .is_plain = true};
  }
  operator Mutation() const { return operator KeyWrite(); }
};

struct Increment {
  std::string key;
  int64_t by = 1;

  operator Mutation() const {
    return KeyWrite{.key = key, .action = KeyWrite::Action::kIncrement, .by = by, .is_plain = true};
  }
};

struct Batch {
  std::vector<KeyWrite> items;

  operator Mutation() const { return Mutation(items); }
};

}  // namespace kvd::partition
