#include "client/formats/part_sequence.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "common/bytes.h"

namespace kvd::formats {

Item PartSequence::Check(Item item) {
  if (auto* record = std::get_if<Record>(&item)) {
    if (auto flaw = OnRecord(*record)) item = *std::move(flaw);
  } else if (open_ && std::holds_alternative<End>(item)) {
    item = Incomplete();
  }
  if (std::holds_alternative<Flaw>(item)) {
    open_.reset();
    follows_flaw_ = true;
  }
  return item;
}

std::optional<Flaw> PartSequence::OnRecord(Record& record) {
  if (open_ && !record.part) return Incomplete();
  if (record.part) return follows_flaw_ ? std::nullopt : OnPart(record);
  follows_flaw_ = false;
  if (record.parts == 0) return std::nullopt;
  open_ = Collection{.key = record.key, .line = record.line, .parts = record.parts};
  record.next_line = record.line;
  return std::nullopt;
}

std::optional<Flaw> PartSequence::OnPart(Record& record) {
  if (!open_ || record.part <= open_->last_part) {
    const char* what =
        open_ ? "is repeated or out of order" : "follows no \"root\" that lacks a part";
    return Flaw{
        {.line = record.line},
        fmt::format("part {} of key {} {}; keep the lines of a collection as export wrote them",
                    *record.part, Quoted(record.key), what)};
  }
  if (record.key != open_->key) {
    return Flaw{{.line = record.line},
                fmt::format("a part of key {} follows the root of key {}; give all lines of a "
                            "collection the same key",
                            Quoted(record.key), Quoted(open_->key))};
  }
  open_->last_part = record.part;
  if (++open_->parts_seen < open_->parts) {
    record.next_line = open_->line;
  } else {
    // On a line that goes on, an import cannot resume behind this part.
    if (record.next_line == record.line) record.next_line = open_->line;
    open_.reset();
  }
  return std::nullopt;
}

Flaw PartSequence::Incomplete() const {
  return {{.line = open_->line},
          fmt::format("key {} is followed by {} of its {} parts; the file is cut short or sorted",
                      Quoted(open_->key), open_->parts_seen, open_->parts)};
}

}  // namespace kvd::formats
