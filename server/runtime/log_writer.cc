#include "server/runtime/log_writer.h"

#include <utility>
#include <variant>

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

void LogWriter::Append(std::vector<raft::Write> writes) {
  jobs_.Push(std::move(writes));
}
void LogWriter::Bind(const topology::Binding& binding) {
  jobs_.Push(binding);
}
void LogWriter::StoreTopology(const topology::Topology& topology) {
  jobs_.Push(topology);
}
void LogWriter::StoreIncarnations(std::string record) {
  jobs_.Push(IncarnationsRecord{std::move(record)});
}
void LogWriter::Truncate(LogTruncations truncations) {
  jobs_.Push(std::move(truncations));
}
void LogWriter::Tell(std::function<void()> done) {
  jobs_.Push(std::move(done));
}

void LogWriter::Run() {
  NameThread("kvd-log");
  while (!jobs_.IsFinished()) {
    if (const Status done = Do(jobs_.TakeAll(Instant::max())); !done.ok()) {
      callbacks_.on_fatal(done);
      jobs_.Close();
      return;
    }
  }
}

Status LogWriter::Do(std::vector<LogJob> jobs) {
  for (LogStep& step : StepsOf(std::move(jobs))) {
    KVD_RETURN_IF_ERROR(std::visit([this](auto& one) { return Do(one); }, step));
  }
  return OkStatus();
}

Status LogWriter::Do(const topology::Binding& binding) {
  storage::NodeIdentity identity = *data_dir_.identity();
  identity.cluster_id = binding.cluster_id;
  identity.founder_uuid = binding.founder;
  KVD_RETURN_IF_ERROR(data_dir_.SetIdentity(identity));
  callbacks_.on_bound();
  return OkStatus();
}

Status LogWriter::Do(const IncarnationsRecord& incarnations) {
  KVD_RETURN_IF_ERROR(data_dir_.Keep(storage::KeptRecord::kIncarnations, incarnations.bytes));
  callbacks_.on_incarnations_stored();
  return OkStatus();
}

Status LogWriter::Do(LogAppend& append) {
  KVD_RETURN_IF_ERROR(Annotate(log_.Append(append.writes), "write the log"));
  append.writes.clear();  // Their memory is not kept while the next steps wait for the disk.
  callbacks_.on_durable(std::move(append.durable));
  return OkStatus();
}

Status LogWriter::Do(const topology::Topology& topology) {
  KVD_RETURN_IF_ERROR(
      data_dir_.Keep(storage::KeptRecord::kTopology, topology::EncodeTopology(topology)));
  callbacks_.on_topology_stored();
  return OkStatus();
}

Status LogWriter::Do(const LogTruncations& truncations) {
  return Annotate(log_.TruncatePrefixes(truncations), "truncate the log");
}

Status LogWriter::Do(const std::function<void()>& done) {
  done();
  return OkStatus();
}

}  // namespace kvd::runtime
