// Saves, batches, sends and repeats the writes of import, restore, del --prefix, undo and
// replicate.
//
// A node pays far more for a log entry than for a key in it, so the writes of a partition go in
// batches. A batch fails as a whole, so one whose condition fails, or that is refused, is sent
// again key by key. Each write thus gets the answer that it would get alone.
//
// Changes of one key keep their order: each waits for the answer to the one before, and then joins
// its partition's next batch. The changes of a *sequence* keep their order too: they go in one
// batch, or in one batch after the other, and none is sent after one has failed. All other changes
// have no order. The first change that fails, in the order of the calls, stops the writer. From
// then on every call returns that failure.
//
// Threading: confined to the main thread. Answers are taken only during its calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/formats/record.h"
#include "client/kvctl/bulk/collection_writer.h"
#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/jobs/follow.h"
#include "common/key_placement.h"

namespace kvd::kvctl {

// Lets a writer wait through outages. A write of unknown outcome is then repeated under its request
// id until the outcome is known, so that it cannot be applied after a later write of its key.
class OutageHandler {
 public:
  virtual ~OutageHandler() = default;

  // Comes before each request, and returns its timeout. After errors it asks a Retrier, which
  // pauses or fails.
  virtual Result<Duration> AwaitTurn() = 0;

  // Comes several times a second while a request has no answer.
  virtual Result<> OnWait(Duration waited) = 0;
  virtual void OnError(const client::Error& error, const std::string& key) = 0;
};

class BulkWriter {
 public:
  struct Policy {
    // Whether a key that others have written stays. Otherwise it is saved again, and overwritten.
    bool keeps_others = false;
    bool skips_too_large = false;  // Such a key fails only AwaitAll().
    UndoRecorder* recorder = nullptr;
    OutageHandler* outages = nullptr;
    uint64_t first_line = 0;
  };

  struct Totals {
    uint64_t written = 0;
    uint64_t deleted = 0;
    uint64_t kept = 0;     // They exist, because of `keeps_others`.
    uint64_t unknown = 0;  // They may have been changed.
  };

  // What the caller has read of a key. It is the condition of `keeps_others`, and spares the
  // recorder a read. Of a collection, that of the record which comes last counts.
  using Before = std::optional<client::KeyRoot>;

  // May be empty. It is not called for a change that fails.
  using Done = std::function<void(const std::string& key, bool is_changed)>;

  BulkWriter(Session& session, Policy policy) : session_(session), policy_(policy) {}

  // These may wait for capacity. The change stays in memory until enough have come together.
  Result<> Put(formats::Record record, Before before = {}, Done done = {});
  Result<> Delete(std::string key, Before before = {}, Done done = {});

  // Like these, for a change that belongs to the named sequence, unless the name is empty.
  // REQUIRES: all keys of a sequence have the same tag, and `record` is a whole key.
  Result<> PutInOrder(const std::string& sequence, formats::Record record, Done done = {});
  Result<> DeleteInOrder(const std::string& sequence, std::string key, Before before = {},
                         Done done = {});

  // Sends what is in memory. Call it before a pause, and now and then during one.
  Result<> Flush();
  Result<> AwaitAll();

  [[nodiscard]] const Totals& totals() const { return totals_; }

  // The input line at which to resume: all earlier lines are done.
  [[nodiscard]] uint64_t next_line() const { return next_line_; }

 private:
  using Answer = client::Result<client::PutAnswer>;

  static constexpr size_t kFirstWindow = 2048;

  struct Write {
    formats::Record record{};
    bool deletes = false;
    Done done{};
    decltype(CollectionWriter::Whole::commit) commit{};  // Only of a collection.
    std::optional<Version> if_version{};
    Write* follower = nullptr;  // The key's next write, while it waits for this one.
    std::string sequence{};     // The name of its sequence, or empty.
    bool goes_alone = false;    // True if it belongs to a sequence, and its batch has failed.
    bool is_saved = false;
    bool may_be_applied = false;  // By an attempt whose id the cluster has forgotten.
    std::optional<Answer> answer{};

    [[nodiscard]] size_t bytes() const;
    [[nodiscard]] KeyContent after() const;
  };

  // While none of its writes is sent, the first one that waits is also in `unsent_`. It stands for
  // the others there.
  struct Sequence {
    std::deque<Write*> waiting{};
    size_t sent = 0;  // How many of its writes are in `queue_` or `in_flight_`, or have failed.
  };

  // Writes that must not be divided among batches.
  struct Group {
    size_t writes = 0;
    size_t bytes = 0;
  };

  struct Request {
    std::vector<Write*> writes{};
    size_t bytes = 0;
    std::optional<client::RequestId> id{};  // Of an earlier attempt that may be applied.
    bool was_forgotten = false;
    std::future<Answer> answer{};
    Stopwatch age{};
  };

  Result<> Add(Write write, Before before);
  void AddUnsent(Write& write);
  void AddToSequence(Write& write);
  void ReturnToSequence(Write& write);
  void LeaveSequence(const Write& write);
  Group TakeGroup(Write& first, std::vector<Write*>& writes);
  Result<> Save(const std::vector<Write*>& writes);
  void Enqueue(const std::vector<Write*>& firsts);
  void EnqueueUnsent();
  Result<> RunUntil(absl::FunctionRef<bool()> holds);
  void SendNext();
  Result<> Send(Request& request);
  void AwaitOldest();
  void Settle(Request request);
  void OnAnswer(Write& write, client::PutAnswer answer);
  void RetireAnswered();
  void Fail(const formats::Record& record, const client::Error& error);
  void StopUnless(const Result<>& result);

  Session& session_;
  const Policy policy_;
  uint64_t next_line_ = policy_.first_line;
  CollectionWriter collections_{session_};
  std::optional<KeyPlacement> placement_;  // Without it, each write is sent alone.

  // A write is in `pending_` until it and all before it have answers. Until it has its own, it is
  // also a follower, or waits in its sequence, or is in one of `unsent_`, `queue_` and
  // `in_flight_`.
  std::deque<Write> pending_;
  std::unordered_map<std::string_view, Write*> by_key_;  // The latest of each key.
  size_t window_ = kFirstWindow;                         // The most writes in `pending_`.
  size_t pending_bytes_ = 0;
  std::unordered_map<std::string, Sequence> sequences_;  // Those with unanswered writes.
  std::vector<Write*> unsent_;
  size_t unsent_bytes_ = 0;
  std::deque<Request> queue_;
  std::deque<Request> in_flight_;
  bool has_outage_ = false;  // Nothing is sent until all requests in flight have ended.

  Totals totals_;
  Result<> result_ = Ok();
  bool is_stopped_ = false;
};

// The record of a key's value, or of its root.
[[nodiscard]] formats::Record RecordOfKey(std::string key, std::string value, UnixMillis expires_at,
                                          uint64_t parts = 0);

}  // namespace kvd::kvctl
