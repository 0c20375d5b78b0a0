// The memory of pop notes as a string, which outlives the fake processes that use it.
//
// Threading: confined to the test.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "common/status.h"
#include "server/resp/notes/note_store.h"

namespace kvd::resp {

struct FakeNoteMemory final : NoteMemory {
  [[nodiscard]] Origin origin() const override { return found_in; }
  [[nodiscard]] std::string_view bytes() override { return content; }
  [[nodiscard]] UnixMillis Now() override { return 1; }

  void Write(size_t offset, std::string_view bytes) override {
    if (writes_left-- > 0) content.replace(offset, bytes.size(), bytes);
  }

  [[nodiscard]] Status Resize(size_t size) override {
    if (size > max_bytes) return MakeStatus(StatusCode::kResourceExhausted, "the disk is full");
    if (!has_crashed() || size > content.size()) content.resize(size);
    return OkStatus();
  }

  [[nodiscard]] bool has_crashed() const { return writes_left < 0; }

  std::string content;
  Origin found_in{.boot = 1, .file = 1};
  int64_t writes_left = INT64_MAX;  // The process crashes just before the write after these.
  size_t max_bytes = SIZE_MAX;
};

}  // namespace kvd::resp
