// Runs the shards of one node (node/shard.h) in real time. This module has the threads and clocks,
// and makes no decisions. README.md explains how the threads work together.
//
//   event loop, shard thread  --Post--> round: Node --appends--> log writer --durable--> Post
//                                          |  |--applies--> applier --done--> Post
//                                          |  |--reads--> readers --done--> Post
//                                          |--frames, answers--> Transport
//
// With one shard, a thread that posts an event while no other works on the shard runs the node
// itself, for one round. Events that arrive during a round are handled in the next one, by the
// shard's own thread (mailbox.h). So nobody may post while holding a lock that the effects of a
// round need (effect_lock.h). With several shards, each runs only on its own thread.
//
// Owns: a thread and an applier per shard, the log writer, readers, and a thread each for scans
// and checks. Threading: thread-safe, except Start() and Stop(), which one thread calls.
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

#include "absl/functional/any_invocable.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/status.h"
#include "server/driver/host.h"
#include "server/driver/transport.h"
#include "server/node/core/shard.h"
#include "server/node/node.h"
#include "server/runtime/appliers.h"
#include "server/runtime/log_writer.h"
#include "server/runtime/mailbox.h"
#include "server/runtime/reader_pool.h"
#include "server/runtime/round_runner.h"
#include "server/runtime/scan_thread.h"
#include "server/runtime/usage_ledger.h"
#include "server/storage/data_dir.h"
#include "server/storage/log.h"

namespace kvd::runtime {

class Runtime final : public RoundRunner, private driver::Host {
 public:
  struct Options {
    node::Node::Options node;
    FlushEvery flush_every;
    DiskMeter::Measure measure_disk;
    std::function<void(Duration)> on_applied = {};  // Optional; gets each apply batch's duration.

    // The node cannot continue (a failed write or fsync, an unreadable entry): the process must
    // stop without sending any further message. Called once, on any thread.
    std::function<void(Status)> on_fatal;

    // Called instead of on_fatal if the data on disk must never be used again. The process must
    // stop at once, and refuse to start on this data.
    std::function<void(const std::string&)> on_condemned;

    // The node was removed from its cluster, and the process should shut down cleanly. Called on
    // any thread.
    std::function<void()> on_removed = [] {};

    // Called on any thread if the data is corrupt and the node should restart empty.
    std::function<void()> on_renew = [] {};

    // Why the process could not restart empty now; empty if it could. Called once a second while
    // the data is damaged, on a thread that may wait.
    std::function<std::string()> why_not_renew = [] { return std::string(); };

    // Gets each new topology before it is stored, on the thread that runs the first shard.
    std::function<void(const topology::Topology&)> on_topology = [](const topology::Topology&) {};
  };

  // All reference arguments must outlive the runtime. The node has a shard for each element of
  // `machines`. REQUIRES: they have recovered.
  Runtime(Options options, storage::Log& log, storage::DataDir& data_dir,
          std::span<partition::StateMachines> machines, const Clock& clock, Logger& logger);
  ~Runtime() override;

  // Starts the threads. `transport` must outlive Stop().
  void Start(driver::Transport& transport);

  // Ends the threads. Queued disk work is written and flushed; unhandled events are dropped. The
  // transport is not called afterwards. Stopping twice is a no-op.
  void Stop();

  [[nodiscard]] uint32_t shards() const { return static_cast<uint32_t>(shards_.size()); }

  [[nodiscard]] uint32_t ShardFor(const node::Operation& operation) const;

  // Runs `event` on the shard, possibly on the calling thread. Returns false, and drops the event,
  // if the mailbox is full or closed. Aborts under an EffectLock.
  using Event = absl::AnyInvocable<void(node::Node&, Instant)>;
  bool TryPost(uint32_t shard, Event event) {
    return Post(shard, std::move(event), /*always=*/false);
  }

  // As TryPost(), but ignores the mailbox's capacity. For events from peers and the disk.
  void Post(uint32_t shard, Event event) { (void)Post(shard, std::move(event), /*always=*/true); }

  // Post an event to the first shard, which holds the node-wide state, or to every shard.
  void PostToFirst(Event event) { Post(node::kFirstShard, std::move(event)); }
  void PostToAll(const std::function<void(node::Node&, Instant)>& event);

  // Like Post(), but never runs the event on the calling thread, so the caller cannot get stuck.
  void Enqueue(uint32_t shard, Event event);

  // Calls `done`, on another thread, once all jobs queued so far for the log writer are durable.
  // REQUIRES: started, and not stopped.
  void AfterWrites(std::function<void()> done) { writer_->Write(std::move(done)); }

  // How many batches the log has made durable in its lifetime. The count never decreases.
  [[nodiscard]] storage::LogReach LogNow() const { return log_.reach(); }

  [[nodiscard]] size_t mailbox_depth(uint32_t shard) { return shards_[shard]->mailbox.pending(); }

  // The total time that the shard has spent in rounds.
  [[nodiscard]] Duration busy(uint32_t shard) const {
    return Duration(shards_[shard]->busy.load(std::memory_order_relaxed));
  }

  void StartWatching(std::function<void()> wake) override;
  [[nodiscard]] bool IsBusy() const override { return clock_.Now() < busy_until_.load(); }
  [[nodiscard]] Instant SleepUntil() override;
  void RoundIfDue() override;
  [[nodiscard]] bool Gather() override;
  void RoundOfGathered() override;
  void StopWatching() override;

  // Waits until `predicate` holds for every shard, polling every few milliseconds. Returns false
  // after `timeout`. Must not be called from a shard.
  [[nodiscard]] bool WaitUntil(const std::function<bool(const node::Node&)>& predicate,
                               Duration timeout);

 private:
  struct Shard {
    // TryPost() fails if this many events are queued. Events from peers and the disk ignore the
    // limit, because their number is bounded by the requests that cause them.
    static constexpr size_t kMailboxCapacity = 1U << 16U;

    Mailbox<Event> mailbox{kMailboxCapacity};
    std::optional<node::Node> node;  // The shard's state. Used only by the thread running a round.
    std::thread thread;
    std::atomic<Duration::rep> busy = 0;
  };

  bool Post(uint32_t shard, Event&& event, bool always);
  void Deliver(driver::Reports reports);
  void RunShard(Shard& shard);
  void AwaitPosted();
  void Round(Shard& shard);
  void ExchangeUsage(node::Node& node);
  void Run(Shard& shard, std::span<Event> events, Instant now);
  void AnswerFromMemory(node::Node& node, std::vector<node::ReadJob>& reads, Instant now);
  void AnswerFromMemory(node::Node& node, std::vector<node::PartsJob>& reads, Instant now);
  template <typename Job>
  void LeaveToReaders(const partition::StateMachines& machines, std::vector<Job>& reads);
  [[nodiscard]] bool HoldsFor(uint32_t shard,
                              const std::function<bool(const node::Node&)>& predicate);
  void OnDisk(const DiskUsage& disk);
  [[nodiscard]] ReaderPool::Options PoolOptions(const char* name, size_t max_threads);
  void Fatal(const Status& status);
  [[nodiscard]] Appliers::Callbacks ApplierCallbacks();

  void Log(const LogLine& line) override { logger_.Write(line); }
  void Write(driver::LogJob job) override;
  void Work(uint32_t shard, node::DiskJobs&& jobs) override;
  void Check(node::CheckJob job) override;
  void Scan(node::ScanJob job) override { scanner_->Do(std::move(job)); }
  void Scan(node::EventsJob job) override { scanner_->Do(std::move(job)); }
  void SendToShard(uint32_t shard, node::ShardMessage message) override;
  void OnCondemned(const std::string& why) override;
  void OnRemoved() override { options_.on_removed(); }
  void OnRenew() override { options_.on_renew(); }

  Options options_;
  const uint32_t partitions_;
  // A copy of Topology::key_tags, which says whether a key's tag determines its partition. It is
  // set before it is first needed.
  std::atomic<bool> key_tags_;
  mutable std::atomic<uint64_t> scans_ = 0;  // Those that ShardFor() has dealt to the shards.
  storage::Log& log_;
  storage::DataDir& data_dir_;
  const std::span<partition::StateMachines> machines_;  // By shard.
  const storage::Store& store_;
  const Clock& clock_;
  Logger& logger_;
  driver::Transport* transport_ = nullptr;

  std::vector<std::unique_ptr<Shard>> shards_;
  UsageLedger ledger_;
  std::atomic<bool> fatal_ = false;
  std::function<void()> wake_loop_;
  std::atomic<Instant> busy_until_ = Instant::min();  // Set by the event loop, after `wake_loop_`.
  std::unique_ptr<LogWriter> writer_;
  std::atomic<bool> disk_full_ = false;  // Set by an applier on a full disk, for the scan thread.
  std::unique_ptr<Appliers> appliers_;
  std::unique_ptr<ScanThreads> scanner_;
  std::atomic<bool> is_stopping_ = false;
  std::atomic<bool> is_asking_why_not_renew_ = false;
  ReaderPool readers_{PoolOptions("kvd-read", ReaderPool::kMaxThreads), clock_};
  ReaderPool checker_{PoolOptions("kvd-check", 1), clock_};
};

}  // namespace kvd::runtime
