// Keeps loaded scripts in the cluster, so that every node can run them. Each source is a hidden
// key, and so is the catalog. One transaction changes both, on the condition of the catalog's
// version.
//
// Requests end in their order, and those that wait share one read of the catalog. Any callback may
// run within the call that gets it.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/resp/scripts/script_cache.h"
#include "server/resp/scripts/script_catalog.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class ScriptStore {
 public:
  static constexpr Duration kRefreshEvery = std::chrono::seconds(1);

  // Gets a refusal if the request has taken effect only at this node.
  using Done = absl::AnyInvocable<void(const std::optional<Refusal>&)>;

  ScriptStore(Backend& backend, ScriptCache& cache) : backend_(backend), cache_(cache) {}

  // Adds the script to the cluster and the cache. If the cluster cannot take it yet, that is
  // logged, and Tick() tries again.
  void Load(std::string owner, SharedScript script, Done done = nullptr);

  // These drop scripts from the cluster and the cache. Only after FlushAll() do other nodes drop
  // them from their caches too.
  void Flush(std::string owner, Done done);
  void FlushAll(Done done);

  // Brings catalog() up to date.
  void Refresh(Done done);

  // Copies the script into the cache, if the cluster has it and answers.
  void Fetch(std::string owner, std::string sha1, absl::AnyInvocable<void()> done);

  // Notices the flushes of other nodes, and repeats loads. Call often.
  void Tick();

  // False for a moment after a failed read, so that a pipeline waits for an outage only once.
  [[nodiscard]] bool is_worth_asking() const;

  [[nodiscard]] const ScriptCatalog& catalog() const { return catalog_; }

 private:
  enum class Action : uint8_t { kRefresh, kLoad, kFlush, kFlushAll };

  struct Request {
    Action action;
    Done done;
    std::string owner = {};
    SharedScript script = nullptr;
  };

  void Submit(Request request);
  void BeginBatch();
  void ReadCatalog();
  void OnCatalog(const node::Result& result);
  void Adopt(ScriptCatalog next);
  [[nodiscard]] bool MayChangeCatalog(const Request& request) const;
  [[nodiscard]] ScriptCatalog CatalogAfterBatch() const;
  void Write(ScriptCatalog next);
  void OnWritten(ScriptCatalog next, const node::Result& result);
  void EndBatch(const std::optional<Refusal>& refusal);
  void Finish(Request& request, const std::optional<Refusal>& refusal);
  void WarnOfUnshared(const std::string& reason);

  Backend& backend_;
  ScriptCache& cache_;
  ScriptCatalog catalog_;
  Version version_ = 0;  // Of `catalog_`. 0: it is absent, or has to be read again.
  std::deque<Request> waiting_;
  std::vector<Request> batch_;     // In flight.
  uint32_t conflicts_ = 0;         // Of the batch.
  std::optional<Refusal> outage_;  // Of the last read.
  Instant refresh_at_ = Instant::min();
  std::set<std::pair<std::string, std::string>> unshared_;  // Owners and SHA-1s.
};

}  // namespace kvd::resp
