// Drives a node in real time, or several: the shards of one node (node/shard.h). Threads and time
// live in this room, decisions do not. README.md explains how the threads work together.
//
//   event loop, shard thread  --Post--> round: Node --appends--> log writer --durable--> Post
//                                          |  |--applies, reads--> applier --done--> Post
//                                          |--frames, answers--> Transport
//
// A thread that posts an event to a shard on which no thread is working runs the node itself, for
// one round. Events that arrive during a round are handled in the next one, by the shard's own
// thread (mailbox.h). So one thread at a time works on a shard, and nobody may post while holding a
// lock that the effects of a round need (effect_lock.h). If there are several shards, the event
// loop leaves large rounds to their threads.
//
// Owns: a thread per shard, the log writer, the applier and the scan thread. Threading:
// thread-safe, except Start() and Stop(), which one thread calls.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/status.h"
#include "server/driver/host.h"
#include "server/driver/transport.h"
#include "server/node/core/shard.h"
#include "server/node/node.h"
#include "server/runtime/applier_thread.h"
#include "server/runtime/log_writer.h"
#include "server/runtime/mailbox.h"
#include "server/runtime/round_runner.h"
#include "server/runtime/scan_thread.h"
#include "server/storage/data_dir.h"
#include "server/storage/log.h"

namespace kvd::runtime {

class Runtime final : public RoundRunner, private driver::Host {
 public:
  struct Options {
    node::Node::Options node;
    uint32_t shards;
    ApplierThread::FlushEvery flush_every;
    std::function<DiskUsage()> measure_disk;
    std::function<void(Duration)> on_applied = {};  // As ApplierThread has it; may be empty.

    // The node cannot go on (a failed write or fsync, an entry that cannot be read): the process
    // must stop, without another word to anyone. Called once, on any thread.
    std::function<void(Status)> on_fatal;

    // What is on the disk must not be used any more, for this reason: the process must stop as
    // above, and refuse to start on it. Instead of on_fatal.
    std::function<void(const std::string&)> on_condemned;

    // The node is no member of its cluster any more: the process should stop, in order. On any
    // thread.
    std::function<void()> on_removed;

    // See node::Effects::renew. On any thread.
    std::function<void()> on_renew = {};
  };

  // Everything referred to must outlive the runtime. `machines` has recovered.
  Runtime(Options options, storage::Log& log, storage::DataDir& data_dir,
          partition::StateMachines& machines, const Clock& clock, Logger& logger);
  ~Runtime() override;

  // Starts the threads. `transport` must outlive Stop().
  void Start(driver::Transport& transport);

  // Ends the threads: what was queued for the disk is written and flushed, what was not handled is
  // dropped. Nothing is posted to the transport afterwards. Repeating is a no-op.
  void Stop();

  [[nodiscard]] uint32_t shards() const { return static_cast<uint32_t>(shards_.size()); }

  // The shard that serves an operation.
  [[nodiscard]] uint32_t ShardFor(const node::Operation& operation) const;

  // An event for a shard: runs on it, which may be the calling thread, with its node and the time.
  // False, and the event is dropped, if the mailbox is full or closed. Aborts under an EffectLock.
  // `work`: of how many operations or messages the event is.
  using Event = absl::AnyInvocable<void(node::Node&, Instant)>;
  bool TryPost(uint32_t shard, Event event, size_t work = 1) {
    return Post(shard, std::move(event), /*always=*/false, work);
  }

  // For peers and disk: never refused for want of room.
  void Post(uint32_t shard, Event event) {
    (void)Post(shard, std::move(event), /*always=*/true, /*work=*/1);
  }

  // Events for shards: where these run on the calling thread, what the shards want done is done
  // together, in as many messages as for one.
  struct Addressed {
    uint32_t shard = 0;
    Event event;
    size_t work = 1;
  };
  void PostEach(std::vector<Addressed> events);

  // What the first shard does for all of them; and what each does.
  void PostToFirst(Event event) { Post(node::kFirstShard, std::move(event)); }
  void PostToAll(const std::function<void(node::Node&, Instant)>& event);

  // As Post(), but never runs on the calling thread: for whoever must not be held up if the node
  // is.
  void Enqueue(uint32_t shard, Event event);

  // Calls `done`, on another thread, once everything that the log's writer was asked for before is
  // on the disk. REQUIRES: started, and not stopped.
  void AfterWrites(std::function<void()> done) { writer_->Write(std::move(done)); }

  // How far the log reaches. What is read later is never less.
  [[nodiscard]] storage::LogReach LogNow() const { return log_.reach(); }

  // Events that no round has taken yet.
  [[nodiscard]] size_t mailbox_depth(uint32_t shard) { return shards_[shard]->mailbox.pending(); }

  // How long its rounds took, all in all.
  [[nodiscard]] Duration busy(uint32_t shard) const {
    return Duration(shards_[shard]->busy.load(std::memory_order_relaxed));
  }

  [[nodiscard]] Instant SleepUntil() override;
  void RoundIfDue() override;
  [[nodiscard]] bool Gather() override;
  void RoundOfGathered() override;
  void StopWatching() override;

  // Waits until `predicate` holds for every shard, asking every few milliseconds. False: `timeout`
  // passed first. Not from a shard.
  [[nodiscard]] bool WaitUntil(const std::function<bool(const node::Node&)>& predicate,
                               Duration timeout);

 private:
  struct Shard {
    // Of clients' events; those of peers and the disk are bounded by what they answer to.
    static constexpr size_t kMailboxCapacity = 1U << 16U;

    Mailbox<Event> mailbox{kMailboxCapacity};
    std::optional<node::Node> node;  // Of the thread that runs a round.
    std::thread thread;
    Instant began;  // The latest round.
    std::atomic<Duration::rep> busy = 0;
    bool gathered = false;  // The watch's.

    // Of the current round. They live until its frames are sent, because a link reads on when the
    // event of its last frame ends. If it has written nothing by then, gRPC sends an extra packet
    // for flow control.
    std::vector<Event> events;
  };

  // What shards want done that one thread runs, in order.
  using Wanted = absl::InlinedVector<node::Effects, 2>;

  bool Post(uint32_t shard, Event event, bool always, size_t work);
  void Deliver(driver::Reports reports);
  void RunShard(Shard& shard);
  void AwaitPosted();
  void RoundOf(Shard& shard);
  void Round(std::span<Shard* const> shards);
  void Run(Shard& shard, Wanted& wanted);
  [[nodiscard]] bool AnswerFromMemory(node::Node& node, std::vector<node::ReadJob>& reads,
                                      Instant now);
  [[nodiscard]] bool HoldsFor(uint32_t shard,
                              const std::function<bool(const node::Node&)>& predicate);
  void OnApplierFailed(const Status& status);
  void Fatal(const Status& status);
  [[nodiscard]] ApplierThread::Callbacks ApplierCallbacks();

  void Log(const LogLine& line) override { logger_.Write(line); }
  void Write(driver::LogJob job) override;
  void Work(node::DiskJobs jobs) override { applier_->Do(std::move(jobs)); }
  void Scan(node::ScanJob job) override { scanner_->Do(std::move(job)); }
  void SendToShard(uint32_t shard, node::ShardMessage message) override;
  void OnCondemned(const std::string& why) override;
  void OnRemoved() override;
  void OnRenew() override;

  Options options_;
  const uint32_t partitions_;
  std::atomic<bool> key_tags_;  // Of the topology. Set before any shard serves by it.
  storage::Log& log_;
  storage::DataDir& data_dir_;
  partition::StateMachines& machines_;
  const Clock& clock_;
  Logger& logger_;
  driver::Transport* transport_ = nullptr;

  std::vector<std::unique_ptr<Shard>> shards_;
  std::atomic<bool> fatal_ = false;
  std::unique_ptr<LogWriter> writer_;
  std::atomic<bool> disk_full_ = false;  // From the applier to the scan thread.
  std::unique_ptr<ApplierThread> applier_;
  std::unique_ptr<ScanThread> scanner_;
};

}  // namespace kvd::runtime
