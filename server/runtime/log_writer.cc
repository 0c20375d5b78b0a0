#include "server/runtime/log_writer.h"

#include <chrono>
#include <utility>
#include <variant>

#include "server/runtime/steady_clock.h"
#include "server/runtime/thread_name.h"

namespace kvd::runtime {

LogWriter::LogWriter(storage::Log& log, storage::DataDir& data_dir, Callbacks callbacks)
    : log_(log),
      data_dir_(data_dir),
      callbacks_(std::move(callbacks)),
      thread_([this] { Run(); }) {}

LogWriter::~LogWriter() {
  jobs_.Close();
  thread_.join();
}

void LogWriter::Run() {
  NameThread("kvd-log");
  constexpr Duration kIdleAfter = std::chrono::milliseconds(2);
  while (!jobs_.IsFinished()) {
    auto jobs =
        jobs_.TakeAll(log_.CanCompact() ? SteadyClock().Now() + kIdleAfter : Instant::max());
    const Status done = jobs.empty() ? log_.Compact() : WriteBatch(std::move(jobs));
    if (!done.ok()) {
      callbacks_.on_fatal(done);
      jobs_.Close();
      return;
    }
  }
}

Status LogWriter::WriteBatch(std::vector<driver::LogJob> jobs) {
  for (driver::LogStep& step : driver::StepsOf(std::move(jobs))) {
    KVD_RETURN_IF_ERROR(std::visit([this](auto& one) { return this->Do(one); }, step));
    driver::Reports reports = driver::ReportsOf(step);
    if (!reports.empty()) callbacks_.on_done(std::move(reports));
  }
  return OkStatus();
}

Status LogWriter::Do(const topology::Binding& binding) {
  storage::NodeIdentity identity = *data_dir_.identity();
  identity.cluster_id = binding.cluster_id;
  identity.founder_uuid = binding.founder;
  return data_dir_.SetIdentity(identity);
}

Status LogWriter::Do(const driver::IncarnationsRecord& incarnations) {
  return data_dir_.Keep(storage::KeptRecord::kIncarnations, incarnations.bytes);
}

Status LogWriter::Do(const driver::OutvotedRecord& outvoted) {
  return data_dir_.Keep(storage::KeptRecord::kOutvoted, outvoted.bytes);
}

// Frees the entries right after appending them, because the rest of the batch may take long.
Status LogWriter::Do(driver::LogAppend& append) {
  return Annotate(log_.Append(std::exchange(append.writes, {})), "write the log");
}

Status LogWriter::Do(const topology::Topology& topology) {
  return data_dir_.Keep(storage::KeptRecord::kTopology, topology::EncodeTopology(topology));
}

Status LogWriter::Do(const driver::LogTruncations& truncations) {
  return Annotate(log_.TruncatePrefixes(truncations), "truncate the log");
}

Status LogWriter::Do(const std::function<void()>& done) {
  done();
  return OkStatus();
}

}  // namespace kvd::runtime
