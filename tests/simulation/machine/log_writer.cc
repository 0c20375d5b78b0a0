#include "tests/simulation/machine/log_writer.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace kvd::simulation {

LogWriter::LogWriter(const Surroundings& around, Life& life, Disk& disk, Callbacks callbacks)
    : around_(around), life_(life), disk_(disk), callbacks_(std::move(callbacks)) {}

void LogWriter::Push(runtime::LogJob job) {
  jobs_.push_back(std::move(job));
  if (!busy_) TakeJobs();
}

void LogWriter::TakeJobs() {
  for (runtime::LogStep& step : runtime::StepsOf(std::exchange(jobs_, {}))) {
    steps_.push_back(std::visit([this](auto& one) { return StepOf(std::move(one)); }, step));
  }
  busy_ = true;
  Next();
}

void LogWriter::Next() {
  if (steps_.empty()) {
    busy_ = false;
    if (!jobs_.empty()) TakeJobs();
    return;
  }
  const Step step = std::move(steps_.front());
  steps_.pop_front();
  step.begin();
  life_.After(DrawTime(), [this, end = step.end] { Finish(end); });
}

Duration LogWriter::DrawTime() {
  return std::max(around_.DrawWriteTime(), stalled_until_ - around_.world.now());
}

void LogWriter::Finish(const std::function<Status()>& end) {
  if (around_.world.now() < stalled_until_) {
    return life_.After(DrawTime(), [this, end] { Finish(end); });
  }
  if (const Status status = end(); !status.ok()) return callbacks_.on_fatal(status);  // For good.
  Next();
}

Status LogWriter::Sync() {
  if (!around_.network.is_calm() && around_.world.random().Chance(around_.swarm.io_error_ppm)) {
    disk_.log().FailNextAppend(MakeStatus(StatusCode::kInternal, "fsync: input/output error"));
  }
  return disk_.EndWrite();
}

LogWriter::Step LogWriter::StepOf(const topology::Binding& binding) {
  const bool early = around_.sabotage == Sabotage::kAnswerBeforeBound;
  return {.begin =
              [=, this] {
                disk_.BeginBind(binding);
                if (early) callbacks_.on_bound();
              },
          .end =
              [=, this] {
                disk_.EndBind();
                if (!early) callbacks_.on_bound();
                return OkStatus();
              }};
}

LogWriter::Step LogWriter::StepOf(const topology::Topology& topology) {
  return KeepStep(storage::KeptRecord::kTopology, topology::EncodeTopology(topology),
                  callbacks_.on_topology_stored);
}

LogWriter::Step LogWriter::StepOf(const runtime::IncarnationsRecord& incarnations) {
  return KeepStep(storage::KeptRecord::kIncarnations, incarnations.bytes,
                  callbacks_.on_incarnations_stored);
}

LogWriter::Step LogWriter::KeepStep(storage::KeptRecord which, const std::string& record,
                                    const std::function<void()>& on_stored) {
  return {.begin = [=, this] { disk_.BeginKeep(which, record); },
          .end =
              [=, this] {
                disk_.EndKeep(which);
                on_stored();
                return OkStatus();
              }};
}

LogWriter::Step LogWriter::StepOf(const runtime::LogTruncations& truncations) {
  return {.begin = [] {}, .end = [this, truncations] { return disk_.Truncate(truncations); }};
}

LogWriter::Step LogWriter::StepOf(const std::function<void()>& done) {
  return {.begin = [] {},
          .end =
              [done] {
                done();
                return OkStatus();
              }};
}

LogWriter::Step LogWriter::StepOf(runtime::LogAppend append) {
  if (around_.sabotage == Sabotage::kLoseVote) {
    for (storage::GroupWrite& write : append.writes) {
      if (write.hard_state) write.hard_state->voted_for = {};
    }
  }
  const bool early = around_.sabotage == Sabotage::kAcknowledgeBeforeSync;
  Durable created;
  for (const storage::GroupWrite& write : append.writes) {
    const bool begins = write.create && !write.hard_state && write.entries.empty();
    if (begins && around_.sabotage == Sabotage::kCreateBeforeSync)
      created.emplace_back(write.group, 0);
  }
  return {.begin =
              [=, this, durable = append.durable, writes = std::move(append.writes)] {
                disk_.BeginWrite(writes);
                if (early) callbacks_.on_durable(durable);
                if (!created.empty()) callbacks_.on_durable(created);
              },
          .end =
              [=, this, durable = append.durable] {
                KVD_RETURN_IF_ERROR(Sync());
                if (!early) callbacks_.on_durable(durable);
                return OkStatus();
              }};
}

}  // namespace kvd::simulation
