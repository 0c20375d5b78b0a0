// Sends the puts of an import or a restore, in batches. A put waits for any earlier put of the
// same key, so the last input line for a key wins. Results are processed in input order, so a
// single line number tells where an interrupted import can resume.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <deque>
#include <future>
#include <optional>
#include <string>
#include <unordered_set>

#include "client/formats/record.h"
#include "client/kvctl/bulk/collection_writer.h"
#include "client/kvctl/bulk/level_check.h"
#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/transfer/put_batcher.h"

namespace kvd::kvctl {

// What a key has after that put. REQUIRES: its expiry, if any, is a point in time.
[[nodiscard]] KeyContent ContentOfPut(const formats::Record& record);

class ImportWriter {
 public:
  // With a `recorder`, a put whose condition fails is saved anew and sent again.
  ImportWriter(const Session& session, client::Pipeline& pipeline,
               std::optional<KeyPlacement> placement, bool if_absent, uint64_t first_line,
               UndoRecorder* recorder = nullptr)
      : session_(session),
        batcher_(session, pipeline, placement),
        if_absent_(if_absent),
        next_line_(first_line),
        recorder_(recorder) {}

  // Waits for capacity, and takes the put unless an earlier one has failed. The caller has saved a
  // whole key at `if_version`. A collection is saved here, when it is complete.
  void Put(formats::Record record, std::optional<Version> if_version = {});

  // Sends the batches that are not full yet. Call it before a pause.
  void Flush();
  void AwaitAll();

  // The failure of the first line whose put failed.
  [[nodiscard]] const std::optional<Failure>& failure() const { return failure_; }

  // The input line at which to resume: all earlier lines are done.
  [[nodiscard]] uint64_t next_line() const { return next_line_; }

  [[nodiscard]] uint64_t written() const { return written_; }
  [[nodiscard]] uint64_t existing() const { return existing_; }  // Keys that `if_absent` skipped.
  [[nodiscard]] uint64_t unknown() const { return unknown_; }    // Keys that may have been written.

 private:
  static constexpr size_t kFirstWindow = 2048;

  struct Pending {
    formats::Record record;
    size_t bytes = 0;
    std::optional<Version> if_version{};
    decltype(CollectionWriter::Whole::commit) commit{};  // Only of a collection.
    std::future<client::Result<client::PutAnswer>> answer{};
  };

  void Send(Pending& put);
  [[nodiscard]] PutBatcher::Answer SendAgain(Pending& put);
  [[nodiscard]] bool Save(Pending& put);
  [[nodiscard]] bool HasCapacityFor(const std::string& key) const;
  [[nodiscard]] bool IsOldestAnswered() const;
  void Track(Pending put);
  void AwaitOldest();
  void Count(const PutBatcher::Answer& answer);
  void AddToCollection(formats::Record record);
  void FailAfterPending(const client::Error& error, const formats::Record& record);
  void Fail(const client::Error& error, const std::string& key, uint64_t line);

  const Session& session_;
  PutBatcher batcher_;
  const bool if_absent_;
  uint64_t next_line_;
  UndoRecorder* const recorder_;
  CollectionWriter collections_{session_, if_absent_};
  LevelCheck level_;
  std::deque<Pending> pending_;
  std::unordered_set<std::string> pending_keys_;
  size_t window_ = kFirstWindow;  // The most puts in `pending_`.
  size_t pending_bytes_ = 0;
  size_t unflushed_ = 0;  // So many of the latest puts may not have been sent.
  size_t unflushed_bytes_ = 0;
  uint64_t written_ = 0;
  uint64_t existing_ = 0;
  uint64_t unknown_ = 0;
  std::optional<Failure> failure_;
};

}  // namespace kvd::kvctl
