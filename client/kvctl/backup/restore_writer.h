// Sends the puts of a restore. A restore that overwrites has its recorder save the keys of each
// round first.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "client/backup/read.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/transfer/import_writer.h"
#include "common/key_placement.h"

namespace kvd::kvctl {

class RestoreWriter {
 public:
  // Without a `recorder`, keys that exist are kept.
  RestoreWriter(const Session& session, client::Pipeline& pipeline, KeyPlacement placement,
                UndoRecorder* recorder)
      : recorder_(recorder),
        writer_(session, pipeline, placement, /*if_absent=*/recorder == nullptr, /*first_line=*/0,
                recorder) {}

  // May wait for capacity. Sends nothing after a failure. REQUIRES: no key comes twice.
  void Put(const backup::Record& record, bool was_absent);

  // Sends the batches that are not full yet. Until then they stay in memory.
  void Flush();
  void AwaitAll();

  [[nodiscard]] const std::optional<Failure>& failure() const {
    return failure_ ? failure_ : writer_.failure();
  }
  [[nodiscard]] uint64_t written() const { return writer_.written(); }
  [[nodiscard]] uint64_t existing() const { return writer_.existing(); }

 private:
  struct Unsaved {
    formats::Record put;
    bool was_absent = false;
  };

  void SaveAndAdd();

  UndoRecorder* const recorder_;
  ImportWriter writer_;
  std::vector<Unsaved> unsaved_;
  std::optional<Failure> failure_;
};

}  // namespace kvd::kvctl
