#include <algorithm>
#include <thread>
#include <utility>

#include "client/load/record_scan.h"
#include "client/load/run.h"
#include "client/load/slots.h"
#include "client/load/source.h"
#include "client/pipeline.h"

namespace kvd::load {
namespace {

// Reading this many different keys very likely sends at least one request to every node.
constexpr size_t kEnoughForEveryNode = 64;

// One thread starts the operations. The pipeline's thread completes them, and runs the further
// steps of scans and read-modify-writes.
class Pipelined final : public Run {
 public:
  Pipelined(client::Pipeline pipeline, Target target, const RunOptions& options)
      : Run(options, /*threads=*/1),
        target_(target),
        options_(options),
        slots_(options.callers),
        pipeline_(std::move(pipeline)),
        thread_([this] { Work(); }) {}

  ~Pipelined() override {
    Stop();
    thread_.join();
  }

  Pipelined(const Pipelined&) = delete;
  Pipelined& operator=(const Pipelined&) = delete;

 private:
  struct Flight {
    LoadOperation operation;
    std::string key;
    std::string_view value;
    Duration due{};
    uint64_t conflicts = 0;
  };

  void Work() {
    Source source({.workload = options_.workload, .seed = options_.seed}, target_.records);
    while (true) {
      // Operations on a dead node may hold all slots. Time out to notice the end of the load.
      if (!slots_.Take(std::chrono::milliseconds(20))) {
        if (pace().IsOver()) break;
        continue;
      }
      const auto due = pace().AwaitNext();
      if (!due) break;
      const LoadOperation operation = source.Next();
      Begin({.operation = operation,
             .key = target_.format.Key(operation.record),
             .value = target_.format.Value(source.random()),
             .due = *due});
    }
    pipeline_.AwaitAll();
    OnThreadEnded();
  }

  void Begin(const Flight& flight) {
    switch (flight.operation.kind) {
      case Kind::kRead:
        return pipeline_.Get(flight.key,
                             [this, flight](const client::Result<client::GetAnswer>& get) {
                               End(flight, get.ok() ? OperationResult{.absent = !get->entry}
                                                    : OperationResult{.error = get.error()});
                             });
      case Kind::kUpdate:
      case Kind::kInsert:
        return pipeline_.Put(
            flight.key, flight.value,
            [this, flight](const client::Result<client::PutAnswer>& put) {
              const bool inserts = flight.operation.kind == Kind::kInsert;
              if (inserts) target_.records.EndInsert(flight.operation.record, put.ok());
              End(flight, put.ok() ? OperationResult{} : OperationResult{.error = put.error()});
            },
            {.expiry = options_.expiry});
      case Kind::kReadModifyWrite:
        return pipeline_.Get(flight.key,
                             [this, flight](const client::Result<client::GetAnswer>& get) {
                               if (!get.ok()) return End(flight, {.error = get.error()});
                               WriteOver(get->entry ? get->entry->version : 0, flight);
                             });
      case Kind::kScan:
        return Scan(RecordScan(target_.format, flight.operation), flight);
    }
  }

  void Scan(const RecordScan& scan, const Flight& flight) {
    pipeline_.Scan(
        scan.range(),
        [this, rest = scan, flight](const client::Result<client::ScanPage>& page) mutable {
          if (!page.ok()) return End(flight, {.error = page.error()});
          if (rest.OnPage(*page)) return Scan(rest, flight);
          End(flight, {.absent = rest.absent()});
        },
        scan.options());
  }

  // Retries on conflict. A conflict means that another writer succeeded, so there is no livelock.
  void WriteOver(Version version, const Flight& flight) {
    pipeline_.Put(
        flight.key, flight.value,
        [this, version, flight = flight](const client::Result<client::PutAnswer>& put) mutable {
          if (!put.ok()) return End(flight, {.error = put.error()});
          if (put->written()) return End(flight, {.absent = version == 0});
          ++flight.conflicts;
          Begin(flight);
        },
        {.if_version = version, .expiry = options_.expiry});
  }

  void End(const Flight& flight, OperationResult ended) {
    ended.conflicts = flight.conflicts;
    Record(flight.operation.kind, flight.due, std::move(ended));
    slots_.Free();
  }

  const Target target_;
  const RunOptions options_;
  Slots slots_;
  client::Pipeline pipeline_;
  std::thread thread_;
};

}  // namespace

client::Result<std::unique_ptr<Run>> StartPipelined(const client::Options& client, Target target,
                                                    const RunOptions& options) {
  // slots_ limits concurrency to `callers`, so the pipeline's own limit must not be lower.
  const size_t most = std::max(options.callers, kEnoughForEveryNode);
  auto pipeline = client::Pipeline::Open(client, {.max_underway = most});
  if (!pipeline.ok()) return pipeline.error();
  // Open the streams to all nodes now, so that connecting is not measured.
  for (uint64_t record = 0; record < kEnoughForEveryNode; ++record) {
    pipeline->Exists(target.format.Key(record), [](const auto&) {}, {.timeout = kConnectLimit});
  }
  pipeline->AwaitAll();
  return std::unique_ptr<Run>(std::make_unique<Pipelined>(*std::move(pipeline), target, options));
}

}  // namespace kvd::load
