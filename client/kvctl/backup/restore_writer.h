// Sends the puts of a restore as batches, one partition of the target each, many at a time. A batch
// fails as a whole, so one that meets an existing key, or is refused, is sent again key by key.
// A restore that overwrites has its recorder save the keys of each round first.
//
// Threading: confined to the main thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <future>
#include <map>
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
      : session_(session),
        pipeline_(pipeline),
        placement_(placement),
        recorder_(recorder),
        singles_(session, pipeline, /*if_absent=*/recorder == nullptr, /*first_line=*/0, recorder) {
  }

  // May wait for capacity. Sends nothing after a failure. REQUIRES: no key comes twice.
  void Put(const backup::Record& record, bool was_absent);

  // Sends the batches that are not full yet. Until then they stay in memory.
  void Flush();
  void AwaitAll();

  [[nodiscard]] const std::optional<Failure>& failure() const {
    return failure_ ? failure_ : singles_.failure();
  }
  [[nodiscard]] uint64_t written() const { return written_ + singles_.written(); }
  [[nodiscard]] uint64_t existing() const { return singles_.existing(); }

 private:
  struct Batch {
    std::vector<client::BatchItem> items;
    size_t bytes = 0;
    std::future<client::Result<client::BatchAnswer>> answer;
  };

  struct Unsaved {
    formats::Record put;
    bool was_absent = false;
  };

  void SaveAndAdd();
  void Add(formats::Record put, std::optional<Version> if_version);
  void AddToBatch(client::BatchItem item);
  void Send(Batch batch);
  void AwaitOldest();

  const Session& session_;
  client::Pipeline& pipeline_;
  const KeyPlacement placement_;
  UndoRecorder* const recorder_;
  ImportWriter singles_;
  std::vector<Unsaved> unsaved_;
  std::map<PartitionId, Batch> filling_;
  std::deque<Batch> sent_;
  size_t sent_bytes_ = 0;
  uint64_t written_ = 0;
  std::optional<Failure> failure_;
};

}  // namespace kvd::kvctl
