#include "server/resp/session/script_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <variant>

#include "common/reserved_keys.h"
#include "server/resp/commands/errors.h"
#include "server/resp/rounds/commit.h"

namespace kvd::resp {
namespace {

// Like the places of cursors, these lie among the rosters, which clients, backups and subscribers
// do not see.
std::string KeyOfScriptCatalog() {
  return fmt::format("{}roster:/scripts", kMessagePrefix);
}

std::string KeyOfScript(std::string_view sha1) {
  return fmt::format("{}/{}", KeyOfScriptCatalog(), sha1);
}

}  // namespace

void ScriptStore::Load(std::string owner, SharedScript script, Done done) {
  const config::LimitSettings& limits = backend_.settings().limits;
  if (script->source.size() <= limits.max_value_bytes &&
      KeyOfScript(script->sha1).size() <= limits.max_key_bytes) {
    return Submit({Action::kLoad, std::move(done), std::move(owner), std::move(script)});
  }
  const Refusal refusal{Reason::kValueTooLarge,
                        "limits.max_value_bytes or limits.max_key_bytes is too low for it"};
  WarnOfUnshared(refusal.message);
  cache_.Add(owner, script);
  if (done) done(refusal);
}

void ScriptStore::Flush(std::string owner, Done done) {
  Submit({Action::kFlush, std::move(done), std::move(owner)});
}

void ScriptStore::FlushAll(Done done) {
  Submit({Action::kFlushAll, std::move(done)});
}

void ScriptStore::Refresh(Done done) {
  Submit({Action::kRefresh, std::move(done)});
}

// The catalog is read first, because a node notices only the flush of scripts that it has seen
// there.
void ScriptStore::Fetch(std::string owner, std::string sha1, absl::AnyInvocable<void()> done) {
  Backend::Answered keep = [this, owner = std::move(owner), sha1,
                            done = std::move(done)](const node::Result& result) mutable {
    const auto* found = std::get_if<node::Found>(&result);
    if (found != nullptr && catalog_.Has(sha1)) cache_.Add(owner, found->value);
    done();
  };
  Refresh([this, sha1 = std::move(sha1),
           keep = std::move(keep)](const std::optional<Refusal>&) mutable {
    if (outage_ || !catalog_.Has(sha1)) return keep(node::Absent{});
    backend_.Ask(std::nullopt, node::Get{.key = KeyOfScript(sha1)}, std::move(keep));
  });
}

void ScriptStore::Tick() {
  if (catalog_.empty() && unshared_.empty()) return;
  if (!batch_.empty() || backend_.Now() < refresh_at_ || !backend_.cluster().is_known()) return;
  Refresh(nullptr);
  for (const auto& [owner, sha1] : std::exchange(unshared_, {})) {
    if (SharedScript script = cache_.Find(sha1)) Load(owner, std::move(script));
  }
}

bool ScriptStore::is_worth_asking() const {
  return backend_.cluster().is_known() && (!outage_ || backend_.Now() >= refresh_at_);
}

void ScriptStore::Submit(Request request) {
  if (is_worth_asking()) {
    waiting_.push_back(std::move(request));
    if (batch_.empty()) BeginBatch();
  } else {
    Finish(request, backend_.cluster().is_known() ? outage_ : ClusterIsUnknown());
  }
}

void ScriptStore::BeginBatch() {
  constexpr size_t kEnoughRequests = 256;
  constexpr size_t kEnoughBytes = size_t{1} << 20U;
  size_t bytes = 0;
  while (!waiting_.empty() && batch_.size() < kEnoughRequests && bytes < kEnoughBytes) {
    const Request& request = batch_.emplace_back(std::move(waiting_.front()));
    waiting_.pop_front();
    if (request.script) bytes += request.script->source.size();
  }
  conflicts_ = 0;
  ReadCatalog();
}

void ScriptStore::ReadCatalog() {
  backend_.Ask(std::nullopt, node::Get{.key = KeyOfScriptCatalog(), .cached = version_},
               [this](const node::Result& result) { OnCatalog(result); });
}

// A malformed catalog counts as empty, so that the next load replaces it.
void ScriptStore::OnCatalog(const node::Result& result) {
  refresh_at_ = backend_.Now() + kRefreshEvery;
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    outage_ = *refusal;
    for (Request& request : waiting_) batch_.push_back(std::move(request));
    waiting_.clear();
    return EndBatch(*refusal);
  }
  outage_.reset();
  const auto* found = std::get_if<node::Found>(&result);
  if (found == nullptr) {
    Adopt(ScriptCatalog());
  } else if (found->version != version_) {
    Adopt(ScriptCatalog::Decode(found->value).value_or(ScriptCatalog()));
    version_ = found->version;
  }
  const auto may_change = [this](const Request& request) { return MayChangeCatalog(request); };
  std::ranges::any_of(batch_, may_change) ? Write(CatalogAfterBatch()) : EndBatch(std::nullopt);
}

// A script that was only evicted stays in the cache.
void ScriptStore::Adopt(ScriptCatalog next) {
  if (next.flushes() > catalog_.flushes()) cache_.Drop(catalog_.ScriptsNotIn(next));
  catalog_ = std::move(next);
  version_ = 0;
}

bool ScriptStore::MayChangeCatalog(const Request& request) const {
  if (request.action == Action::kLoad)
    return !catalog_.IsRecent(request.owner, request.script->sha1);
  return request.action != Action::kRefresh && !catalog_.empty();
}

ScriptCatalog ScriptStore::CatalogAfterBatch() const {
  const uint64_t max_value_bytes = backend_.settings().limits.max_value_bytes;
  ScriptCatalog next = catalog_;
  for (const Request& request : batch_) {
    if (request.action == Action::kLoad) next.Add(request.owner, *request.script, max_value_bytes);
    if (request.action == Action::kFlush) next.Flush(request.owner);
    if (request.action == Action::kFlushAll) next.FlushAll();
  }
  return next;
}

void ScriptStore::Write(ScriptCatalog next) {
  std::vector<node::KeyWrite> items;
  items.push_back({.key = KeyOfScriptCatalog(), .value = next.Encode(), .if_version = version_});
  std::set<std::string> added = next.ScriptsNotIn(catalog_);
  for (const Request& request : batch_) {
    if (!request.script || added.erase(request.script->sha1) == 0) continue;
    items.push_back({.key = KeyOfScript(request.script->sha1), .value = request.script->source});
  }
  for (const std::string& sha1 : catalog_.ScriptsNotIn(next)) {
    items.push_back({.key = KeyOfScript(sha1), .action = node::KeyWrite::Action::kDelete});
  }
  backend_.Ask(std::nullopt, CommandOf(std::move(items)),
               [this, next = std::move(next)](const node::Result& result) mutable {
                 OnWritten(std::move(next), result);
               });
}

void ScriptStore::OnWritten(ScriptCatalog next, const node::Result& result) {
  constexpr uint32_t kMaxConflicts = 200;
  if (const auto* refusal = std::get_if<Refusal>(&result)) return EndBatch(*refusal);
  if (std::holds_alternative<node::Mismatch>(result)) {
    if (++conflicts_ < kMaxConflicts) return ReadCatalog();
    return EndBatch(Refusal{Reason::kOverloaded, "other nodes kept loading scripts; not written"});
  }
  Adopt(std::move(next));
  EndBatch(std::nullopt);
}

// Requests that the callbacks make wait for the next batch.
void ScriptStore::EndBatch(const std::optional<Refusal>& refusal) {
  for (Request& request : batch_) Finish(request, refusal);
  batch_.clear();
  if (!waiting_.empty()) BeginBatch();
}

void ScriptStore::Finish(Request& request, const std::optional<Refusal>& refusal) {
  if (request.action == Action::kFlushAll) cache_ = {};
  if (request.action == Action::kFlush) cache_.Flush(request.owner);
  if (request.action == Action::kLoad) cache_.Add(request.owner, request.script);
  if (request.action == Action::kLoad && refusal) {
    WarnOfUnshared(refusal->message);
    if (unshared_.size() < ScriptCatalog::kMaxEntries)
      unshared_.emplace(request.owner, request.script->sha1);
  }
  if (request.done) request.done(refusal);
}

void ScriptStore::WarnOfUnshared(const std::string& reason) {
  backend_.Log(
      "unshared script",
      {LogLevel::kWarn,
       "resp",
       "cannot store a loaded script in the cluster, so other nodes may answer NOSCRIPT for now",
       {{"reason", reason}}});
}

}  // namespace kvd::resp
