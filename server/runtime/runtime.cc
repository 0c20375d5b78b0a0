#include "server/runtime/runtime.h"

#include <algorithm>
#include <bitset>
#include <future>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/time/clock.h"
#include "common/check.h"
#include "common/key_placement.h"
#include "server/driver/reads.h"
#include "server/runtime/effect_lock.h"
#include "server/runtime/thread_name.h"
#include "server/runtime/yielder.h"

namespace kvd::runtime {
namespace {

UnixMillis WallClock() {
  return std::max<int64_t>(Milliseconds(std::chrono::system_clock::now().time_since_epoch()), 0);
}

// With several shards: the runtime for which this thread gathers, and the shards that it will wake.
constinit thread_local const Runtime* gathering_for = nullptr;
constinit thread_local std::bitset<node::kMaxShards> shards_to_wake;

// The event loop counts as busy for a while after it has gathered so many events for one round.
constexpr size_t kManyEvents = 4;
constexpr Duration kBusyFor = std::chrono::milliseconds(5);

// Fewer results of the disk than this join the next round of a busy event loop. A round of their
// own would send frames of their own.
constexpr size_t kWorthARound = 64;

Runtime::Event DeliveryOf(driver::Reports reports) {
  return [reports = std::move(reports)](node::Node& node, Instant now) mutable {
    driver::DeliverAll(std::move(reports), node, now);
  };
}

}  // namespace

Runtime::Runtime(Options options, storage::Log& log, storage::DataDir& data_dir,
                 std::span<partition::StateMachines> machines, const Clock& clock, Logger& logger)
    : options_(std::move(options)),
      partitions_(options_.node.founding.terms.partitions),
      key_tags_(options_.node.founding.topology && options_.node.founding.topology->key_tags),
      log_(log),
      data_dir_(data_dir),
      machines_(machines),
      store_(machines.front().store()),
      clock_(clock),
      logger_(logger) {
  for (size_t i = 0; i < machines.size(); ++i) shards_.push_back(std::make_unique<Shard>());
}

Runtime::~Runtime() {
  Stop();
}

void Runtime::Start(driver::Transport& transport) {
  transport_ = &transport;
  writer_ = std::make_unique<LogWriter>(
      log_, data_dir_,
      LogWriter::Callbacks{.on_done = std::bind_front(&Runtime::Deliver, this),
                           .on_fatal = std::bind_front(&Runtime::Fatal, this)});
  appliers_ =
      std::make_unique<Appliers>(machines_, log_, clock_, options_.flush_every, ApplierCallbacks());
  scanner_ = std::make_unique<ScanThreads>(store_, log_, clock_, disk_full_,
                                           std::bind_front(&Runtime::Deliver, this), shards());
  for (const auto& shard : machines_) options_.node.recent_changes.push_back(shard.changes());
  auto divided = node::Divide(std::move(options_.node), shards());
  // Create all nodes before starting any thread, because shards post to each other.
  for (uint32_t i = 0; i < shards(); ++i) {
    shards_[i]->node.emplace(std::move(divided[i]), clock_.Now());
  }
  for (const auto& shard : shards_) {
    shard->thread = std::thread([this, &one = *shard] { RunShard(one); });
  }
}

void Runtime::Stop() {
  if (!shards_.front()->thread.joinable()) return;
  for (const auto& shard : shards_) shard->mailbox.Close();
  for (const auto& shard : shards_) shard->thread.join();
  is_stopping_ = true;
  checker_.Stop();
  readers_.Stop();
  scanner_.reset();
  appliers_.reset();
  writer_.reset();
}

uint32_t Runtime::ShardFor(const node::Operation& operation) const {
  if (shards() == 1 || std::holds_alternative<node::Administer>(operation)) {
    return node::kFirstShard;
  }
  if (const auto* scan = std::get_if<node::Scan>(&operation)) {
    return node::ShardOfScan(*scan, scans_++, shards(), partitions_);
  }
  if (const auto* count = std::get_if<node::CountReplicas>(&operation)) {
    return node::ShardOf(count->partition, shards());
  }
  const KeyPlacement placement{.partitions = partitions_, .tags = key_tags_};
  return node::ShardOf(placement.PartitionOf(KeyOf(operation)), shards());
}

bool Runtime::Post(uint32_t shard, Event&& event, bool always) {
  EffectLock::CheckNoneHeld();
  Shard& one = *shards_[shard];
  if (shards() == 1) {
    const auto put = one.mailbox.Add(std::move(event), always);
    if (put == Mailbox<Event>::Put::kRunRound) Round(one);
    return put != Mailbox<Event>::Put::kRefused;
  }
  if (!one.mailbox.Enqueue(std::move(event), always)) return false;
  if (gathering_for == this) {
    shards_to_wake[shard] = true;
  } else {
    one.mailbox.Wake();
  }
  return true;
}

void Runtime::PostToAll(const std::function<void(node::Node&, Instant)>& event) {
  for (uint32_t i = 0; i < shards(); ++i) Post(i, event);
}

// Waits until every shard has handled the events posted so far, or has stopped. In both cases the
// shard destroys its copy of `posted`, and destroying the last copy ends the wait.
void Runtime::AwaitPosted() {
  auto posted = std::make_shared<std::promise<void>>();
  const std::future<void> handled = posted->get_future();
  PostToAll([posted = std::move(posted)](node::Node& /*node*/, Instant /*now*/) {});
  handled.wait();
}

// Passes the results of disk jobs to their shards, in one event per shard.
void Runtime::Deliver(driver::Reports reports) {
  if (reports.empty()) return;
  if (shards() > 1) {
    std::vector<driver::Reports> dealt(shards());
    for (driver::Report& report : reports) {
      dealt[driver::ShardOf(report, shards())].push_back(std::move(report));
    }
    for (uint32_t i = 0; i < shards(); ++i) {
      if (!dealt[i].empty()) Post(i, DeliveryOf(std::move(dealt[i])));
    }
  } else if (reports.size() >= kWorthARound || !IsBusy()) {
    PostToFirst(DeliveryOf(std::move(reports)));
  } else if (shards_.front()->mailbox.AddForLoop(DeliveryOf(std::move(reports)))) {
    wake_loop_();
  }
}

void Runtime::Enqueue(uint32_t shard, Event event) {
  Mailbox<Event>& mailbox = shards_[shard]->mailbox;
  if (mailbox.Enqueue(std::move(event), /*always=*/true)) mailbox.Wake();
}

void Runtime::RunShard(Shard& shard) {
  NameThread("kvd-shard");
  while (shard.mailbox.AwaitRound()) Round(shard);
}

void Runtime::StartWatching(std::function<void()> wake) {
  if (shards() == 1) wake_loop_ = std::move(wake);
}

Instant Runtime::SleepUntil() {
  return shards() == 1 ? shards_.front()->mailbox.Watch() : Instant::max();
}

void Runtime::RoundIfDue() {
  if (shards() == 1 && shards_.front()->mailbox.TakeIfDue()) Round(*shards_.front());
}

bool Runtime::Gather() {
  if (shards() == 1) return shards_.front()->mailbox.Gather();
  gathering_for = this;
  return true;
}

void Runtime::RoundOfGathered() {
  if (shards() == 1) {
    Shard& shard = *shards_.front();
    if (shard.mailbox.pending() >= kManyEvents) busy_until_ = clock_.Now() + kBusyFor;
    if (shard.mailbox.HasGathered()) Round(shard);
    return;
  }
  gathering_for = nullptr;
  for (uint32_t i = 0; i < shards(); ++i) {
    if (shards_to_wake[i]) shards_[i]->mailbox.Wake();
  }
  shards_to_wake.reset();
}

void Runtime::StopWatching() {
  busy_until_ = Instant::min();
  shards_.front()->mailbox.Unwatch();
}

// The events live until the round's frames are sent, because destroying the event of a received
// frame may start its link's next read (rpc/peer/read_ahead.h).
void Runtime::Round(Shard& shard) {
  std::vector<Event> events = shard.mailbox.Take();
  const Instant began = clock_.Now();
  if (!fatal_) Run(shard, events, began);
  events.clear();
  shard.busy.fetch_add((clock_.Now() - began).count(), std::memory_order_relaxed);
  shard.mailbox.Finish(fatal_ ? Instant::max() : shard.node->NextWakeAt());
}

void Runtime::ExchangeUsage(node::Node& node) {
  node.SetUsageOfOtherShards(ledger_.Exchange(node.shard().index, node.usage()));
}

void Runtime::Run(Shard& shard, std::span<Event> events, Instant now) {
  node::Node& node = *shard.node;
  node.OnWallClock(WallClock(), now);
  const bool has_siblings = shards() > 1;
  for (Event& event : events) {
    if (has_siblings) ExchangeUsage(node);
    event(node, now);
  }
  node.Advance(now);
  const auto answer = [&](node::Node::Reads& reads) {
    if (!reads.parts.empty()) AnswerFromMemory(node, reads.parts, now);
    AnswerFromMemory(node, reads.values, now);
  };
  node::Effects effects = node.TakeEffects(std::cref(answer));
  if (has_siblings) ExchangeUsage(node);
  driver::CarryOut(node.shard().index, effects, *this, *transport_);
}

// Answers those `reads` whose values are in memory, and removes them from the list. A lookup that
// misses wastes a third of the cost of a full read, so the lookups stop after several misses in a
// row.
void Runtime::AnswerFromMemory(node::Node& node, std::vector<node::ReadJob>& reads, Instant now) {
  constexpr int kEnoughMisses = 4;
  uint64_t value_bytes = 0;
  int misses = 0;
  const partition::StateMachines& machines = machines_[node.shard().index];
  std::erase_if(reads, [&](const node::ReadJob& job) {
    if (value_bytes * shards() >= kEnoughValueBytes || misses >= kEnoughMisses) return false;
    auto known = driver::Peek(machines, job);
    misses = known ? 0 : misses + 1;
    if (!known) return false;
    if (known->value) value_bytes += known->value->value.size();
    node.OnRead(job.ticket, std::move(known->value), now);
    return true;
  });
}

// The same for parts. A round looks up only a few, because all its clients wait meanwhile.
void Runtime::AnswerFromMemory(node::Node& node, std::vector<node::PartsJob>& reads, Instant now) {
  constexpr size_t kEnoughParts = 64;
  size_t parts = 0;
  uint64_t bytes = 0;
  const partition::StateMachines& machines = machines_[node.shard().index];
  std::erase_if(reads, [&](const node::PartsJob& job) {
    parts += job.numbers.size();
    if (parts > kEnoughParts || bytes >= node::kMaxReadBytes) return false;
    auto found = driver::Peek(machines, job);
    if (!found) return false;
    for (const Part& part : found->parts) bytes += part.bytes();
    node.OnPartsRead(job.ticket, *std::move(found), now);
    return true;
  });
}

// The jobs that get no pass stay in `reads`.
template <typename Job>
void Runtime::LeaveToReaders(const partition::StateMachines& machines, std::vector<Job>& reads) {
  if (reads.empty()) return;
  std::ranges::sort(reads, {}, &Job::partition);  // Neighbours share blocks of RocksDB's indexes.
  absl::InlinedVector<ReaderPool::Task, 8> tasks;
  for (Job& each : std::exchange(reads, {})) {
    if (const auto pass = machines.gate().Enter(each.partition)) {
      tasks.emplace_back([this, &machines, job = std::move(each), pass](driver::Reports& reports) {
        reports.emplace_back(driver::LookUp(machines, job, *pass, clock_.Now()));
      });
    } else {
      reads.push_back(std::move(each));
    }
  }
  readers_.DoAll(tasks);
}

void Runtime::Work(uint32_t shard, node::DiskJobs&& jobs) {
  LeaveToReaders(machines_[shard], jobs.reads);
  LeaveToReaders(machines_[shard], jobs.part_reads);
  if (!driver::IsEmpty(jobs)) appliers_->Do(shard, std::move(jobs));
}

void Runtime::Check(node::CheckJob job) {
  checker_.Do([this, check = std::move(job)](driver::Reports& reports) {
    Yielder yielder(clock_, clock_.Now());
    reports.emplace_back(driver::CheckReplica(store_, check, [&] {
      yielder.YieldIfDue();
      return is_stopping_.load();
    }));
  });
}

void Runtime::Write(driver::LogJob job) {
  if (const auto* topology = std::get_if<topology::Topology>(&job)) {
    key_tags_ = topology->key_tags;
    options_.on_topology(*topology);
  }
  writer_->Write(std::move(job));
}

void Runtime::SendToShard(uint32_t shard, node::ShardMessage message) {
  Post(shard, [message = std::move(message)](node::Node& node, Instant now) mutable {
    node.OnShardMessage(std::move(message), now);
  });
}

void Runtime::OnCondemned(const std::string& why) {
  if (!fatal_.exchange(true)) options_.on_condemned(why);
}

Appliers::Callbacks Runtime::ApplierCallbacks() {
  return {.on_done = std::bind_front(&Runtime::Deliver, this),
          .on_disk = std::bind_front(&Runtime::OnDisk, this),
          .measure_disk = options_.measure_disk,
          .on_fatal = std::bind_front(&Runtime::Fatal, this),
          .on_applied = options_.on_applied};
}

ReaderPool::Options Runtime::PoolOptions(const char* name, size_t max_threads) {
  return {.name = name,
          .max_threads = max_threads,
          .quick_threads = machines_.size(),
          .is_slow = [this] { return store_.is_slow(); },
          .on_done = std::bind_front(&Runtime::Deliver, this),
          .await_handled = [this] { AwaitPosted(); }};
}

void Runtime::OnDisk(const DiskUsage& disk) {
  disk_full_ = disk.headroom.full;
  const auto ask_why_not_renew = [this](driver::Reports& /*reports*/) {
    PostToFirst([why = options_.why_not_renew()](node::Node& node, Instant /*now*/) {
      node.SetRestartObstacle(why);
    });
    is_asking_why_not_renew_ = false;
  };
  PostToAll([this, disk, ask_why_not_renew](node::Node& node, Instant now) {
    node.OnDisk(disk.used_bytes, disk.disk, disk.headroom, now);
    if (!disk.was_damaged && disk.damage.ok()) node.ForgetEarlierDamage();
    if (!node.shard().is_first()) return;
    node.OnDamage(disk.damage, now);
    if (node.IsDamaged() && !is_asking_why_not_renew_.exchange(true))
      checker_.Do(ask_why_not_renew);
  });
}

void Runtime::Fatal(const Status& status) {
  if (fatal_.exchange(true)) return;
  options_.on_fatal(status);
}

bool Runtime::WaitUntil(const std::function<bool(const node::Node&)>& predicate, Duration timeout) {
  for (const auto& shard : shards_) {
    KVD_CHECK(!shard->mailbox.IsMine(), "a shard does not wait for itself");
  }
  const Instant deadline = clock_.Now() + timeout;
  do {
    bool holds = true;
    for (uint32_t i = 0; i < shards(); ++i) holds = HoldsFor(i, predicate) && holds;
    if (holds) return true;
    absl::SleepFor(absl::Milliseconds(5));
  } while (clock_.Now() < deadline);
  return false;
}

// Waits without a deadline, because the event refers to `predicate`. The shard cannot stop in the
// meantime, because only the waiting thread calls Stop().
bool Runtime::HoldsFor(uint32_t shard, const std::function<bool(const node::Node&)>& predicate) {
  const auto holds = std::make_shared<std::promise<bool>>();
  std::future<bool> answer = holds->get_future();
  Post(shard,
       [holds, &predicate](node::Node& node, Instant) { holds->set_value(predicate(node)); });
  return answer.get();
}

}  // namespace kvd::runtime
