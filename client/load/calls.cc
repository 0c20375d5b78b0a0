#include <thread>
#include <vector>

#include "client/load/record_scan.h"
#include "client/load/run.h"
#include "client/load/source.h"

namespace kvd::load {
namespace {

class Calls final : public Run {
 public:
  Calls(const client::Client& client, Target target, const RunOptions& options)
      : Run(options, options.callers), client_(client), target_(target), options_(options) {
    for (size_t i = 0; i < options_.callers; ++i) {
      threads_.emplace_back([this, i] { Work(i); });
    }
  }

  ~Calls() override {
    Stop();
    for (std::thread& thread : threads_) thread.join();
  }

  Calls(const Calls&) = delete;
  Calls& operator=(const Calls&) = delete;

 private:
  void Work(size_t caller) {
    Source source({.workload = options_.workload, .seed = options_.seed, .caller = caller},
                  target_.records);
    while (const auto due = pace().AwaitNext()) {
      const LoadOperation operation = source.Next();
      Record(operation.kind, *due, Do(operation, target_.format.Value(source.random())));
    }
    OnThreadEnded();
  }

  [[nodiscard]] OperationResult Do(const LoadOperation& operation, std::string_view value) {
    const std::string key = target_.format.Key(operation.record);
    switch (operation.kind) {
      case Kind::kRead: {
        const auto get = client_.Get(key);
        return get.ok() ? OperationResult{.absent = !get->entry}
                        : OperationResult{.error = get.error()};
      }
      case Kind::kUpdate:
      case Kind::kInsert: {
        const auto put = client_.Put(key, value, {.expiry = options_.expiry});
        if (operation.kind == Kind::kInsert) target_.records.EndInsert(operation.record, put.ok());
        return put.ok() ? OperationResult{} : OperationResult{.error = put.error()};
      }
      case Kind::kReadModifyWrite:
        return ReadModifyWrite(key, value);
      case Kind::kScan:
        return Scan(RecordScan(target_.format, operation));
    }
    return {};
  }

  [[nodiscard]] OperationResult Scan(RecordScan scan) {
    while (true) {
      const auto page = client_.Scan(scan.range(), scan.options());
      if (!page.ok()) return {.error = page.error()};
      if (!scan.OnPage(*page)) return {.absent = scan.absent()};
    }
  }

  // Retries on conflict. A conflict means that another writer succeeded, so there is no livelock.
  [[nodiscard]] OperationResult ReadModifyWrite(const std::string& key, std::string_view value) {
    OperationResult ended;
    while (true) {
      const auto get = client_.Get(key);
      if (!get.ok()) {
        ended.error = get.error();
        return ended;
      }
      const Version version = get->entry ? get->entry->version : 0;
      const auto put = client_.Put(key, value, {.if_version = version, .expiry = options_.expiry});
      if (put.ok() && !put->written()) {
        ++ended.conflicts;
        continue;
      }
      if (!put.ok()) ended.error = put.error();
      ended.absent = version == 0;
      return ended;
    }
  }

  const client::Client& client_;
  const Target target_;
  const RunOptions options_;
  std::vector<std::thread> threads_;
};

}  // namespace

std::unique_ptr<Run> StartCalls(const client::Client& client, Target target,
                                const RunOptions& options) {
  // Connect now, so that connecting is not measured.
  (void)client.Exists(target.format.Key(0), {.timeout = kConnectLimit});
  return std::make_unique<Calls>(client, target, options);
}

}  // namespace kvd::load
