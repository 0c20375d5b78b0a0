// Checks that the root of a large collection is directly followed by all its parts, in ascending
// order. It keeps Record::next_line at the root until the last part, because an import can resume
// only there.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/formats/record.h"
#include "common/parts.h"

namespace kvd::formats {

class PartSequence {
 public:
  // Takes each item of the input. Returns it, or a flaw in its place. Parts that follow a flaw are
  // not checked, so that one cause gives one flaw.
  [[nodiscard]] Item Check(Item item);

 private:
  struct Collection {
    std::string key;
    uint64_t line = 0;
    uint64_t parts = 0;
    uint64_t parts_seen = 0;
    std::optional<PartNumber> last_part{};
  };

  [[nodiscard]] std::optional<Flaw> OnRecord(Record& record);
  [[nodiscard]] std::optional<Flaw> OnPart(Record& record);
  [[nodiscard]] Flaw Incomplete() const;

  std::optional<Collection> open_;
  bool follows_flaw_ = false;
};

}  // namespace kvd::formats
