#include "tests/simulation/machine/log_writer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/sabotage.h"

namespace kvd::simulation {

LogWriter::LogWriter(const Surroundings& around, Life& life, Disk& disk, Callbacks callbacks)
    : around_(around), life_(life), disk_(disk), callbacks_(std::move(callbacks)) {}

void LogWriter::Write(driver::LogJob job) {
  jobs_.push_back(std::move(job));
  if (steps_.empty()) Next();
}

void LogWriter::Next() {
  if (steps_.empty()) {
    for (driver::LogStep& step : driver::StepsOf(std::exchange(jobs_, {}))) {
      steps_.push_back(std::move(step));
    }
  }
  if (steps_.empty()) return;
  Begin(steps_.front());
  if (ReportsEarly(steps_.front())) callbacks_.on_done(driver::ReportsOf(steps_.front()));
  life_.After(DrawTime(), [this] { Finish(); });
}

Duration LogWriter::DrawTime() {
  return std::max(around_.DrawWriteTime(), stalled_until_ - around_.world.now());
}

void LogWriter::Finish() {
  if (around_.world.now() < stalled_until_) return life_.After(DrawTime(), [this] { Finish(); });
  const driver::LogStep& step = steps_.front();
  if (const Status status = End(step); !status.ok()) return callbacks_.on_fatal(status);
  if (!ReportsEarly(step)) callbacks_.on_done(driver::ReportsOf(step));
  steps_.pop_front();
  Next();
}

bool LogWriter::ReportsEarly(const driver::LogStep& step) const {
  if (std::holds_alternative<topology::Binding>(step)) {
    return IsBroken(Rule::kAnswerBeforeBound);
  }
  return std::holds_alternative<driver::LogAppend>(step) && IsBroken(Rule::kAcknowledgeBeforeSync);
}

void LogWriter::Begin(driver::LogStep& step) {
  if (auto* append = std::get_if<driver::LogAppend>(&step)) BeginAppend(*append);
  if (const auto* binding = std::get_if<topology::Binding>(&step)) disk_.BeginBind(*binding);
  if (const auto* topology = std::get_if<topology::Topology>(&step)) {
    disk_.BeginKeep(storage::KeptRecord::kTopology, topology::EncodeTopology(*topology));
  }
  if (const auto* record = std::get_if<driver::IncarnationsRecord>(&step)) {
    disk_.BeginKeep(storage::KeptRecord::kIncarnations, record->bytes);
  }
  if (const auto* record = std::get_if<driver::OutvotedRecord>(&step)) {
    disk_.BeginKeep(storage::KeptRecord::kOutvoted, record->bytes);
  }
}

void LogWriter::BeginAppend(driver::LogAppend& append) {
  driver::Reports created;
  for (storage::GroupWrite& write : append.writes) {
    if (write.hard_state && IsBroken(Rule::kLoseVote)) write.hard_state->voted_for = {};
    const bool begins = write.create && !write.hard_state && write.entries.empty();
    if (begins && IsBroken(Rule::kCreateBeforeSync)) {
      created.emplace_back(driver::Durable{write.group, 0});
    }
  }
  disk_.BeginWrite(append.writes);
  callbacks_.on_done(created);
}

Status LogWriter::End(const driver::LogStep& step) {
  if (std::holds_alternative<topology::Binding>(step)) disk_.EndBind();
  if (std::holds_alternative<topology::Topology>(step))
    disk_.EndKeep(storage::KeptRecord::kTopology);
  if (std::holds_alternative<driver::IncarnationsRecord>(step)) {
    disk_.EndKeep(storage::KeptRecord::kIncarnations);
  }
  if (std::holds_alternative<driver::OutvotedRecord>(step)) {
    disk_.EndKeep(storage::KeptRecord::kOutvoted);
  }
  if (const auto* truncations = std::get_if<driver::LogTruncations>(&step)) {
    return disk_.Truncate(*truncations);
  }
  if (!std::holds_alternative<driver::LogAppend>(step)) return OkStatus();
  if (!around_.network.is_calm() && around_.world.random().Chance(around_.swarm.io_error_ppm)) {
    disk_.log().FailNextAppend(MakeStatus(StatusCode::kInternal, "fsync: input/output error"));
  }
  return disk_.EndWrite();
}

}  // namespace kvd::simulation
