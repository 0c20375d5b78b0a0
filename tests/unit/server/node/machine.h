// One node of a World, with its disk in memory. It is the Host of the node's effects: work on the
// disk waits until Work(), and what the node sends waits until the world takes it.
//
// Threading: confined to the test.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/driver/disk_worker.h"
#include "server/driver/host.h"
#include "server/node/node.h"
#include "server/partition/reads/scan_snapshots.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"

namespace kvd::node {

class Machine final : driver::Host, driver::Transport {
 public:
  // Carries out the node's effects, and does the work on the disk that is not held. False: there
  // was no such work.
  bool Work(Instant now);

  // Loses the node, its queued work, and what the disk has not made durable.
  void Crash();

  uint64_t incarnations = 0;  // As the disk counts the starts.
  uint64_t starts = 0;        // As they really were.
  std::optional<std::string> kept_incarnations;
  std::optional<std::string> kept_outvoted;
  bool was_damaged = false;
  std::optional<std::string> condemned;
  std::unique_ptr<storage::MemoryLog> log = std::make_unique<storage::MemoryLog>();
  std::unique_ptr<storage::MemoryStore> store = std::make_unique<storage::MemoryStore>();
  std::unique_ptr<partition::StateMachines> state;
  std::unique_ptr<driver::DiskWorker> worker;
  std::unique_ptr<partition::ScanSnapshots> scan_snapshots;
  std::unique_ptr<Node> node;
  bool log_held = false;
  bool applier_held = false;
  uint64_t batches = 0;
  std::vector<std::pair<NodeId, Frame>> frames;
  std::vector<std::pair<uint32_t, ShardMessage>> to_shards;
  std::vector<CallAnswer> answers;
  std::map<WatchId, std::vector<WatchUpdate>> updates;
  std::vector<StepAnswer> step_answers;
  std::vector<LogLine> lines;
  bool is_removed = false;
  bool wants_renewal = false;
  Duration clock_ahead{};

 private:
  void Log(const LogLine& line) override { lines.push_back(line); }
  void Write(driver::LogJob job) override;
  void Work(uint32_t /*shard*/, DiskJobs&& jobs) override { driver::MoveJobs(jobs, disk_jobs_); }
  void Scan(ScanJob job) override { scans_.push_back(std::move(job)); }
  void Scan(EventsJob job) override { event_reads_.push_back(std::move(job)); }
  void Check(CheckJob job) override { checks_.push_back(std::move(job)); }
  void SendToShard(uint32_t shard, ShardMessage message) override {
    if (shard != node->shard().index) {
      to_shards.emplace_back(shard, std::move(message));
      return;
    }
    to_self_.push_back(std::move(message));
  }
  void OnCondemned(const std::string& why) override { condemned = why; }
  void OnRemoved() override { is_removed = true; }
  void OnRenew() override { wants_renewal = true; }
  void OnStepAnswer(const StepAnswer& answer) override { step_answers.push_back(answer); }

  void SetLinks(LinkSet /*links*/) override {}
  void Send(std::vector<std::pair<NodeId, Frame>> sent) override;
  void SendHello(topology::FoundingEffects::Hello /*hello*/) override {}
  void AnswerHello(topology::HelloId /*id*/, topology::HelloResponse /*response*/) override {}
  void AnswerCalls(std::vector<CallAnswer> given) override { answers = std::move(given); }
  void SendUpdates(std::vector<WatchUpdate> sent) override;

  bool WorkLog();
  bool WorkStore();
  void Deliver(driver::Reports reports);

  Instant now_;
  std::vector<driver::LogJob> log_jobs_;
  DiskJobs disk_jobs_;
  std::vector<ScanJob> scans_;
  std::vector<EventsJob> event_reads_;
  std::vector<CheckJob> checks_;
  std::vector<ShardMessage> to_self_;
};

}  // namespace kvd::node
