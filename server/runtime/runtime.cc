#include "server/runtime/runtime.h"

#include <algorithm>
#include <future>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "common/check.h"
#include "common/key_placement.h"
#include "server/runtime/effect_lock.h"
#include "server/runtime/thread_name.h"

namespace kvd::runtime {
namespace {

using Truncations = std::vector<partition::StateMachines::Truncation>;

// Tells the node what the applier has done.
struct Report {
  node::Node& node;
  Instant now;

  void operator()(const partition::Applied& applied) const { node.OnApplied(applied, now); }
  void operator()(ApplierThread::InstallResult installed) const {
    node.OnInstalled(installed.partition, installed.snapshot, std::move(installed.keys), now);
  }
  void operator()(ApplierThread::ReadResult read) const {
    node.OnRead(read.ticket, std::move(read.value), now);
  }
  void operator()(ApplierThread::FetchResult fetch) const {
    node.OnFetched(fetch.partition, fetch.follower, std::move(fetch.entries), now);
  }
  void operator()(ApplierThread::ChunkResult read) const {
    node.OnChunkRead(read.stream, std::move(read.chunk), now);
  }
  void operator()(ApplierThread::SweepResult sweep) const {
    node.OnSwept(sweep.partition, std::move(sweep.swept), sweep.took, now);
  }
  void operator()(ApplierThread::DropResult dropped) const {
    node.OnDropped(dropped.partition, now);
  }
  void operator()(ApplierThread::WriteResult written) const {
    node.OnChunkWritten(written.stream, written.peer, written.ok, now);
  }
};

// Which of `count` shards it is for.
struct Addressee {
  uint32_t count;

  uint32_t operator()(const ApplierThread::ReadResult& read) const {
    return node::ShardOfNumber(read.ticket.value, count);
  }
  uint32_t operator()(const ApplierThread::ChunkResult& read) const {
    return node::ShardOfNumber(read.stream.value, count);
  }
  template <typename OfPartition>
  uint32_t operator()(const OfPartition& result) const {
    return node::ShardOf(result.partition, count);
  }
};

// What all of them want of one kind.
template <typename T>
std::vector<T> Collect(std::span<node::Effects> from, std::vector<T> node::Effects::*kind) {
  std::vector<T> all = std::move(from.front().*kind);
  for (node::Effects& effects : from.subspan(1)) {
    std::ranges::move(effects.*kind, std::back_inserter(all));
  }
  return all;
}

UnixMillis WallClock() {
  return std::max<int64_t>(Milliseconds(std::chrono::system_clock::now().time_since_epoch()), 0);
}

// Where there are several shards: so many operations of one are worth waking its thread for, and
// messages that only its answers are in.
constexpr size_t kWorthAThread = 256;

}  // namespace

Runtime::Runtime(Options options, storage::Log& log, storage::DataDir& data_dir,
                 partition::StateMachines& machines, const Clock& clock, Logger& logger)
    : options_(std::move(options)),
      partitions_(options_.node.founding.terms.partitions),
      key_tags_(options_.node.founding.topology && options_.node.founding.topology->key_tags),
      log_(log),
      data_dir_(data_dir),
      machines_(machines),
      clock_(clock),
      logger_(logger) {
  for (uint32_t i = 0; i < options_.shards; ++i) shards_.push_back(std::make_unique<Shard>());
}

Runtime::~Runtime() {
  Stop();
}

void Runtime::Start(Transport& transport) {
  transport_ = &transport;
  writer_ = std::make_unique<LogWriter>(log_, data_dir_, WriterCallbacks());
  applier_ = std::make_unique<ApplierThread>(machines_, log_, clock_, options_.flush_every,
                                             ApplierCallbacks());
  scanner_ = std::make_unique<ScanThread>(machines_.store(), clock_, disk_full_,
                                          std::bind_front(&Runtime::OnScanned, this));
  auto divided = node::Divide(std::move(options_.node), shards());
  // All nodes before any thread: one shard posts to another.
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
  scanner_.reset();
  applier_.reset();
  writer_.reset();
}

uint32_t Runtime::ShardFor(const node::Operation& operation) const {
  if (shards() == 1 || std::holds_alternative<node::Administer>(operation) ||
      std::holds_alternative<node::Scan>(operation)) {
    return node::kFirstShard;
  }
  const KeyPlacement placement{.partitions = partitions_, .tags = key_tags_};
  return node::ShardOf(placement.PartitionOf(KeyOf(operation)), shards());
}

bool Runtime::Post(uint32_t shard, Event event, bool always, size_t work) {
  EffectLock::CheckNoneHeld();
  Shard& one = *shards_[shard];
  const auto put = one.mailbox.Add(std::move(event), always, work);
  if (put == Mailbox<Event>::Put::kRunRound) RoundOf(one);
  return put != Mailbox<Event>::Put::kRefused;
}

void Runtime::PostEach(std::vector<Addressed> events) {
  EffectLock::CheckNoneHeld();
  std::vector<Shard*> mine;
  for (Addressed& each : events) {
    Shard& one = *shards_[each.shard];
    const auto put = one.mailbox.Add(std::move(each.event), /*always=*/true, each.work);
    if (put == Mailbox<Event>::Put::kRunRound) mine.push_back(&one);
  }
  Round(mine);
}

void Runtime::PostToAll(const std::function<void(node::Node&, Instant)>& event) {
  std::vector<Addressed> events;
  for (uint32_t i = 0; i < shards(); ++i) events.push_back({i, event});
  PostEach(std::move(events));
}

// The promise is broken with the last copy of the event: after its round, or when the shards stop.
void Runtime::AwaitPosted() {
  auto posted = std::make_shared<std::promise<void>>();
  const std::future<void> handled = posted->get_future();
  PostToAll([posted = std::move(posted)](node::Node& /*node*/, Instant /*now*/) {});
  handled.wait();
}

// Has each shard handle those of `items` that are for it.
template <typename T, typename ShardOf, typename Handle>
void Runtime::Deal(std::vector<T> items, const ShardOf& shard_of, const Handle& handle) {
  std::vector<std::vector<T>> dealt(shards());
  if (shards() == 1) {
    dealt.front() = std::move(items);
  } else {
    for (T& item : items) dealt[shard_of(item)].push_back(std::move(item));
  }
  std::vector<Addressed> events;
  for (uint32_t i = 0; i < shards(); ++i) {
    if (dealt[i].empty()) continue;
    const size_t work = dealt[i].size();
    events.push_back({i,
                      [handle, mine = std::move(dealt[i])](node::Node& node, Instant now) mutable {
                        handle(node, std::move(mine), now);
                      },
                      work});
  }
  PostEach(std::move(events));
}

// A round that ends with something left to do is followed by one of the shard's thread.
void Runtime::Enqueue(uint32_t shard, Event event) {
  Mailbox<Event>& mailbox = shards_[shard]->mailbox;
  const auto put = mailbox.Add(std::move(event), /*always=*/true);
  if (put == Mailbox<Event>::Put::kRunRound) mailbox.Finish(Instant::max());
}

void Runtime::RunShard(Shard& shard) {
  NameThread("kvd-shard");
  while (shard.mailbox.AwaitRound()) RoundOf(shard);
}

Instant Runtime::SleepUntil() {
  Instant until = Instant::max();
  for (const auto& shard : shards_) until = std::min(until, shard->mailbox.Watch());
  return until;
}

void Runtime::RoundIfDue() {
  std::vector<Shard*> mine;
  for (const auto& shard : shards_) {
    if (shard->mailbox.TakeIfDue()) mine.push_back(shard.get());
  }
  Round(mine);
}

bool Runtime::Gather() {
  bool any = false;
  for (const auto& shard : shards_) {
    shard->gathered = shard->mailbox.Gather();
    any = any || shard->gathered;
  }
  return any;
}

void Runtime::RoundOfGathered() {
  std::vector<Shard*> mine;
  for (const auto& shard : shards_) {
    if (!std::exchange(shard->gathered, false)) continue;
    if (shards() > 1 && shard->mailbox.LeaveToShardThread(kWorthAThread)) continue;
    if (shard->mailbox.HasGathered()) mine.push_back(shard.get());
  }
  Round(mine);
}

void Runtime::StopWatching() {
  for (const auto& shard : shards_) shard->mailbox.Unwatch();
}

void Runtime::RoundOf(Shard& shard) {
  Shard* const one = &shard;
  Round({&one, 1});
}

// One round for all of these.
void Runtime::Round(std::span<Shard* const> shards) {
  if (shards.empty()) return;
  Wanted wanted;
  for (Shard* shard : shards) {
    if (!fatal_) Run(*shard, wanted);
  }
  if (!wanted.empty()) Dispatch(wanted);
  const Instant ended = clock_.Now();
  for (Shard* shard : shards) {
    shard->events.clear();
    shard->busy.fetch_add((ended - shard->began).count(), std::memory_order_relaxed);
    shard->mailbox.Finish(fatal_ ? Instant::max() : shard->node->NextWakeAt());
  }
}

void Runtime::Run(Shard& shard, Wanted& wanted) {
  shard.events = shard.mailbox.Take();
  node::Node& node = *shard.node;
  const Instant now = shard.began = clock_.Now();
  node.OnWallClock(WallClock(), now);
  for (Event& event : shard.events) event(node, now);
  node.Advance(now);
  node::Effects& effects = wanted.emplace_back(node.TakeEffects());
  if (AnswerFromMemory(node, effects.reads, now)) wanted.push_back(node.TakeEffects());
}

// What it answers is taken out of `reads`. False: nothing. Not to find a value costs a third of
// reading it: after some misses in a row the rest is not looked for.
bool Runtime::AnswerFromMemory(node::Node& node, std::vector<node::ReadJob>& reads, Instant now) {
  constexpr int kEnoughMisses = 4;
  uint64_t value_bytes = 0;
  int misses = 0;
  return std::erase_if(reads, [&](const node::ReadJob& job) {
           if (value_bytes >= kEnoughValueBytes || misses >= kEnoughMisses) return false;
           auto known = applier_->Peek(job);
           misses = known ? 0 : misses + 1;
           if (!known) return false;
           if (known->value) value_bytes += known->value->value.size();
           node.OnRead(job.ticket, std::move(known->value), now);
           return true;
         }) > 0;
}

// Everything that there is much of goes in one piece, whatever shard it is of.
void Runtime::Dispatch(std::span<node::Effects> wanted) {
  for (const node::Effects& effects : wanted) {
    for (const LogLine& line : effects.log) logger_.Write(line);
  }
  // Who is condemned says nothing more.
  for (const node::Effects& effects : wanted) {
    if (!effects.condemned) continue;
    if (!fatal_.exchange(true)) options_.on_condemned(*effects.condemned);
    return;
  }
  DispatchToDisk(wanted);
  for (node::Effects& effects : wanted) {
    for (auto& [shard, message] : effects.shard_messages) {
      Post(shard, [message = std::move(message)](node::Node& node, Instant now) mutable {
        node.OnShardMessage(std::move(message), now);
      });
    }
    if (effects.links) transport_->SetLinks(*std::move(effects.links));
    for (auto& hello : effects.founding.hellos) transport_->SendHello(std::move(hello));
    for (auto& [id, response] : effects.founding.answers) {
      transport_->AnswerHello(id, std::move(response));
    }
  }
  auto answers = Collect(wanted, &node::Effects::answers);
  if (!answers.empty()) transport_->AnswerCalls(std::move(answers));
  auto frames = Collect(wanted, &node::Effects::frames);
  if (!frames.empty()) transport_->Send(std::move(frames));
  for (const node::Effects& effects : wanted) {
    if (effects.removed && options_.on_removed) options_.on_removed();
    if (effects.renew && options_.on_renew) options_.on_renew();
  }
}

void Runtime::DispatchToDisk(std::span<node::Effects> wanted) {
  auto appends = Collect(wanted, &node::Effects::appends);
  if (!appends.empty()) writer_->Append(std::move(appends));
  for (node::Effects& effects : wanted) {
    if (effects.founding.bind) writer_->Bind(*effects.founding.bind);
    if (effects.founding.store) {
      key_tags_ = effects.founding.store->key_tags;
      writer_->StoreTopology(*effects.founding.store);
    }
    if (effects.incarnations) writer_->StoreIncarnations(*std::move(effects.incarnations));
    for (node::ScanJob& job : effects.scans) scanner_->Do(std::move(job));
  }
  applier_->Do({.applies = Collect(wanted, &node::Effects::applies),
                .installs = Collect(wanted, &node::Effects::installs),
                .reads = Collect(wanted, &node::Effects::reads),
                .fetches = Collect(wanted, &node::Effects::fetches),
                .chunk_closes = Collect(wanted, &node::Effects::chunk_closes),
                .chunk_reads = Collect(wanted, &node::Effects::chunk_reads),
                .chunk_writes = Collect(wanted, &node::Effects::chunk_writes),
                .drops = Collect(wanted, &node::Effects::drops),
                .sweeps = Collect(wanted, &node::Effects::sweeps)});
  auto truncations = Collect(wanted, &node::Effects::truncations);
  if (!truncations.empty()) writer_->Truncate(std::move(truncations));
}

LogWriter::Callbacks Runtime::WriterCallbacks() {
  return {
      .on_durable =
          [this](LogWriter::Durable durable) {
            Deal(
                std::move(durable),
                [this](const auto& each) { return node::ShardOf(each.first, shards()); },
                [](node::Node& node, const LogWriter::Durable& mine, Instant now) {
                  for (const auto& [group, number] : mine) node.OnDurable(group, number, now);
                });
          },
      .on_bound = [this] { PostToFirst([](node::Node& node, Instant now) { node.OnBound(now); }); },
      .on_topology_stored =
          [this] {
            PostToFirst([](node::Node& node, Instant now) { node.OnTopologyStored(now); });
          },
      .on_incarnations_stored =
          [this] {
            PostToFirst([](node::Node& node, Instant now) { node.OnIncarnationsStored(now); });
          },
      .on_fatal = [this](const Status& status) { Fatal(status); }};
}

ApplierThread::Callbacks Runtime::ApplierCallbacks() {
  return {.on_done =
              [this](ApplierThread::Done done) {
                Deal(
                    std::move(done),
                    [this](const auto& each) { return std::visit(Addressee{shards()}, each); },
                    [](node::Node& node, ApplierThread::Done mine, Instant now) {
                      for (auto& result : mine) std::visit(Report{node, now}, std::move(result));
                    });
              },
          .on_flushed =
              [this](Truncations truncations) {
                Deal(
                    std::move(truncations),
                    [this](const auto& each) { return node::ShardOf(each.partition, shards()); },
                    [](node::Node& node, const Truncations& mine, Instant now) {
                      node.OnFlushed(mine, now);
                    });
              },
          .on_disk =
              [this](const DiskUsage& disk) {
                disk_full_ = disk.room.full;
                PostToAll([disk](node::Node& node, Instant now) {
                  node.OnDisk(disk.used_bytes, disk.disk, disk.room, now);
                  if (node.shard().is_first()) node.OnDamage(disk.damage, now);
                });
              },
          .measure_disk = options_.measure_disk,
          .on_fatal = [this](const Status& status) { OnApplierFailed(status); },
          .on_applied = options_.on_applied,
          .await_handled = [this] { AwaitPosted(); }};
}

void Runtime::OnScanned(node::Ticket ticket, StatusOr<partition::ScanRead> read) {
  Post(node::ShardOfNumber(ticket.value, shards()),
       [ticket, done = std::move(read)](node::Node& node, Instant now) mutable {
         node.OnScanned(ticket, std::move(done), now);
       });
}

// Nothing is applied any more. After damage the node still has the time to hand over and, if the
// cluster can do without it, to be renewed.
void Runtime::OnApplierFailed(const Status& status) {
  if (status.code() == StatusCode::kDataLoss) {
    PostToFirst([status](node::Node& node, Instant now) { node.OnDamage(status, now); });
    absl::SleepFor(absl::FromChrono(3 * node::Damage::kAnnouncedFor));
  }
  Fatal(status);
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

// Not bounded by a deadline: the event refers to `predicate`. A stopped shard never answers, and
// Stop() is called by the thread that waits here.
bool Runtime::HoldsFor(uint32_t shard, const std::function<bool(const node::Node&)>& predicate) {
  struct Probe {
    absl::Mutex mu;
    bool asked = false;
    bool holds = false;
  };
  const auto probe = std::make_shared<Probe>();
  Post(shard, [probe, &predicate](node::Node& node, Instant) {
    absl::MutexLock lock(&probe->mu);
    probe->holds = predicate(node);
    probe->asked = true;
  });
  absl::MutexLock lock(&probe->mu, absl::Condition(&probe->asked));
  return probe->holds;
}

}  // namespace kvd::runtime
