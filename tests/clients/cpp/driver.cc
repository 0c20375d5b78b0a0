#include "tests/clients/cpp/driver.h"

#include <chrono>
#include <future>
#include <iostream>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "client/scan.h"
#include "client/transaction.h"
#include "client/watch.h"
#include "common/check.h"

namespace kvd::conformance {
namespace {

using client::Client;
using client::Result;
using std::chrono::milliseconds;

struct WrongTotal : std::runtime_error {
  using std::runtime_error::runtime_error;
};

using IncrementCalls = std::vector<std::future<Result<client::IncrementAnswer>>>;

Result<Json> SumsOf(IncrementCalls calls) {
  Json sums = Json::array();
  for (auto& call : calls) {
    const auto answer = call.get();
    if (!answer.ok()) return answer.error();
    sums.push_back(std::to_string(answer->value));
  }
  return Json{{"sums", sums}};
}

Result<Json> Increments(client::Pipeline& pipeline, const Json& request) {
  IncrementCalls calls(request.at("times").get<size_t>());
  for (auto& call : calls) call = pipeline.Increment(BytesOf(request, "key"));
  return SumsOf(std::move(calls));
}

Result<Json> Increments(const Client& client, const Json& request) {
  constexpr size_t kThreads = 32;
  IncrementCalls calls(request.at("times").get<size_t>());
  for (size_t i = 0; i < calls.size(); ++i) {
    if (i >= kThreads) calls[i - kThreads].wait();
    calls[i] =
        std::async(std::launch::async, [&] { return client.Increment(BytesOf(request, "key")); });
  }
  return SumsOf(std::move(calls));
}

// Reduces the results of all keys to the one error that the other clients report for such a call.
// Its message begins with the key at the position of that result.
template <typename Answer>
std::optional<client::Error> ErrorOfCall(const std::vector<std::string>& keys,
                                         const std::vector<Result<Answer>>& results) {
  std::optional<client::Error> error;
  for (size_t i = 0; i < results.size(); ++i) {
    if (results[i].ok()) continue;
    const bool is_unknown = results[i].error().kind == client::ErrorKind::kOutcomeUnknown;
    if (error && !is_unknown) continue;
    error = results[i].error();
    error->message = absl::CHexEscape(keys.at(i)) + ": " + error->message;
    if (is_unknown) break;
  }
  return error;
}

Result<Json> GetMany(const Client& client, const Json& request) {
  const std::vector<std::string> keys = KeysOf(request);
  auto results = client.GetMany(keys, {.timeout = TimeoutOf(request), .atomic = AtomicOf(request)});
  if (auto error = ErrorOfCall(keys, results)) return *std::move(error);
  std::vector<client::GetAnswer> answers;
  answers.reserve(results.size());
  for (auto& result : results) answers.push_back(*std::move(result));
  return ToJson(answers);
}

Result<Json> PutMany(const Client& client, const Json& request) {
  std::vector<std::string> keys;
  std::vector<std::pair<std::string, std::string>> entries;
  for (const Json& entry : request.at("entries")) {
    keys.push_back(BytesOf(entry, "key"));
    entries.emplace_back(keys.back(), BytesOf(entry, "value"));
  }
  client::PutManyOptions options{.timeout = TimeoutOf(request)};
  if (request.contains("ttl_ms")) options.ttl = milliseconds(request["ttl_ms"].get<int64_t>());
  if (auto error = ErrorOfCall(keys, client.PutMany(entries, options))) return *std::move(error);
  return Json::object();
}

Result<Json> DeleteMany(const Client& client, const Json& request) {
  const std::vector<std::string> keys = KeysOf(request);
  const auto results = client.DeleteMany(keys, {.timeout = TimeoutOf(request)});
  if (auto error = ErrorOfCall(keys, results)) return *std::move(error);
  int deleted = 0;
  for (const auto& result : results) {
    if (result->version) ++deleted;
  }
  return Json{{"deleted", deleted}};
}

// Performs the steps of a `function`, and returns its answer.
Json RunSteps(client::Transaction& transaction, const Json& steps) {
  Json scans = Json::array();
  for (const Json& step : steps) {
    const std::string action = step.at("action");
    const std::string key = BytesOf(step, "key");
    if (action == "put") transaction.Put(key, BytesOf(step, "value"), WriteOptionsOf(step).expiry);
    if (action == "delete") transaction.Delete(key);
    if (action == "increment") transaction.Increment(key, std::stoll(step.value("by", "1")));
    if (action == "append") {
      transaction.Append(key, BytesOf(step, "value"), WriteOptionsOf(step).expiry);
    }
    if (action == "get" && !transaction.Get(key).ok()) break;
    if (action == "delete_prefix" && !transaction.DeleteRange(RangeOf(step)).ok()) break;
    if (action != "scan") continue;
    const auto entries = transaction.Scan(RangeOf(step), {.limit = step.value("limit", UINT64_MAX),
                                                          .reverse = step.value("reverse", false)});
    if (!entries.ok()) break;
    scans.push_back(ToJson(client::ScanPage{*entries}).at("entries"));
    if (entries->size() >= step.value("stop_at", SIZE_MAX)) {
      return {{"scans", scans}, {"stopped", true}};
    }
  }
  return {{"scans", scans}, {"stopped", false}};
}

Json EntriesOf(const client::Mirror& mirror) {
  Json entries = Json::array();
  for (const auto& [key, entry] : mirror.All()) entries.push_back(ToJson(key, entry));
  return {{"entries", entries}};
}

Result<Json> Events(const Client& client, const Json& request) {
  client::EventIterator reader(client, BytesOf(request, "key"),
                               {.after = PositionOf(request, "after"),
                                .limit = request.value("limit", UINT64_MAX),
                                .timeout = TimeoutOf(request)});
  const bool is_summary = request.value("summary", false);
  Json events = Json::array();
  uint64_t count = 0;
  uint64_t bytes = 0;
  while (true) {
    const auto next = reader.Next();
    if (!next.ok()) return next.error();
    if (!*next) break;
    ++count;
    bytes += (*next)->value.size();
    if (!is_summary) events.push_back(ToJson(**next));
  }
  if (is_summary) return Json{{"count", count}, {"bytes", bytes}};
  return Json{{"events", events}};
}

Result<Json> AsHolder(const Result<std::optional<std::string>>& holder) {
  if (!holder.ok()) return holder.error();
  return *holder ? Json{{"holder", **holder}} : Json::object();
}

Result<Json> AskMirror(const client::Mirror& mirror, const Json& request) {
  if (request.at("op") == "holder") return AsHolder(mirror.LockHolder(BytesOf(request, "key")));
  const auto synced = mirror.Sync({TimeoutOf(request)});
  if (!synced.ok()) return synced.error();
  return Json::object();
}

template <typename T>
Result<Json> Await(const Result<T>& result) {
  return ToJson(result);
}

template <typename T>
Result<Json> Await(std::future<Result<T>> result) {
  return ToJson(result.get());
}

// The operations that a Client and a Pipeline both have; nullopt for others.
template <typename Caller>
std::optional<Result<Json>> CallOnKeys(Caller& caller, const std::string& op, const Json& request) {
  const std::string key = BytesOf(request, "key");
  const client::WriteOptions options = WriteOptionsOf(request);
  if (op == "get") {
    using client::Consistency;
    const bool stale = request.value("stale", false);
    const client::ReadOptions read{options.timeout,
                                   stale ? Consistency::kStale : Consistency::kLinearizable};
    return Await(caller.Get(key, read));
  }
  if (op == "put") return Await(caller.Put(key, BytesOf(request, "value"), options));
  if (op == "delete") return Await(caller.Delete(key, options));
  if (op == "touch") return Await(caller.Touch(key, options));
  if (op == "increment") {
    return Await(caller.Increment(key, std::stoll(request.at("by").get<std::string>()), options));
  }
  if (op == "append") {
    const client::AppendOptions append{options.timeout, options.request_id, options.expiry};
    return Await(caller.Append(key, BytesOf(request, "value"), append));
  }
  if (op == "read") {
    return Await(caller.Read(KeysOf(request), client::CallOptions{options.timeout}));
  }
  return std::nullopt;
}

template <typename Caller>
Result<Json> WriteItems(Caller& caller, const std::vector<client::BatchItem>& items,
                        const Json& request) {
  const client::RepeatOptions repeat{TimeoutOf(request), WriteOptionsOf(request).request_id};
  if (request.at("op") == "batch") return Await(caller.Batch(items, repeat));
  return Await(caller.Transact(items, repeat));
}

// The other operations that are one call of a Client.
Result<Json> Call(const Client& client, const std::string& op, const Json& request) {
  const std::optional<Duration> timeout = TimeoutOf(request);
  if (op == "scan_page") {
    return ToJson(client.List(RangeOf(request), request.at("limit"), ScanOptionsOf(request)));
  }
  if (op == "delete_prefix") {
    const client::DeletePrefixOptions options{timeout, AtomicOf(request)};
    return AsField("deleted", client.DeletePrefix(BytesOf(request, "prefix"), options));
  }
  if (op == "count") {
    const client::ReadOptions options{.timeout = timeout, .atomic = AtomicOf(request)};
    return AsField("count", client.Count(RangeOf(request), options));
  }
  if (op == "events") return Events(client, request);
  if (op == "trim") {
    const uint64_t through = PositionOf(request, "through").value_or(0);
    return AsField("deleted", client.Trim(BytesOf(request, "key"), through, {timeout}));
  }
  if (op == "holder") return AsHolder(client.LockHolder(BytesOf(request, "key"), {timeout}));
  KVD_CHECK(op == "wait_ready", "the driver knows the operation " + op);
  const auto ready = client.WaitReady({timeout});
  if (!ready.ok()) return ready.error();
  return Json::object();
}

}  // namespace

void Driver::Serve(const Json& request) {
  try {
    const Answer answer = Execute(request);
    answer.ok() ? Write(request, "ok", *answer) : Write(request, "error", ToJson(answer.error()));
  } catch (const WrongTotal& wrong) {
    Write(request, "error", {{"kind", "function"}, {"message", wrong.what()}});
  }
}

Driver::Answer Driver::Execute(const Json& request) {
  const std::string op = request.at("op");
  if (op == "open") return Open(request);
  if (op == "cancel" || op == "proceed") {
    const std::lock_guard lock(mu_);
    signalled_.insert(request.at("target").get<int64_t>());
    if (op == "cancel") cancelled_.insert(request.at("target").get<int64_t>());
    signal_.notify_all();
    return Json::object();
  }
  if (op == "held") return Json{{"held", LockOf(request.at("target")).held()}};
  if (op == "session_put" || op == "session_delete") return WriteKeptKey(request);
  if (request.contains("snapshot")) return ReadSnapshot(request);
  if (op == "attempts") {
    const std::lock_guard lock(attempts_mu_);
    return Json{{"attempts", attempts_[request.at("client")]}};
  }
  const std::shared_ptr<Session> session = SessionOf(request);
  if (op == "close") {
    const std::lock_guard lock(mu_);
    sessions_.erase(request.at("client").get<std::string>());
    return Json::object();
  }
  if (op == "increments" && mode_ == Mode::kShared) return Increments(session->client, request);
  if (op == "increments") return Increments(session->pipeline, request);
  if (op == "get_many") return GetMany(session->client, request);
  if (op == "put_many") return PutMany(session->client, request);
  if (op == "delete_many") return DeleteMany(session->client, request);
  if (op == "scan") {
    return Scan(client::ScanIterator(session->client, RangeOf(request), ScanOptionsOf(request),
                                     request.value("limit", UINT64_MAX)),
                request);
  }
  if (op == "mirror") return OpenMirror(*session, request);
  if (op == "mirrored") return EntriesOf(session->mirror->mirror.value());
  if (op == "mirror_sync" || request.value("mirrored", false)) {
    return AskMirror(session->mirror->mirror.value(), request);
  }
  if (op == "mirror_updates") {
    const std::lock_guard lock(session->mirror->mu);
    return Json{{"updates", std::exchange(session->mirror->updates, Json::array())}};
  }
  if (op == "snapshot") return KeepSnapshot(session->client, request);
  if (op == "function") return Function(session->client, request);
  if (op == "session") return KeepKeys(session->client, request);
  if (op == "transfer") return Transfer(session->client, request);
  if (op == "settle") return Settle(session->client, request);
  if (op == "batch" || op == "transact") return WriteGuarded(*session, request);
  if (op == "watch") return Watch(session->client, request);
  if (op == "follow") return Follow(session->client, request);
  if (op == "lock") return Hold(session->client, request);
  const auto answer = mode_ == Mode::kPipeline ? CallOnKeys(session->pipeline, op, request)
                                               : CallOnKeys(session->client, op, request);
  return answer ? *answer : Call(session->client, op, request);
}

Driver::Answer Driver::Open(const Json& request) {
  client::Options options = OptionsOf(request);
  if (request.value("record_attempts", false)) {
    options.on_attempt =
        [this, name = request.at("client").get<std::string>()](const client::AttemptInfo& attempt) {
          const std::lock_guard lock(attempts_mu_);
          attempts_[name].push_back(ToJson(attempt));
        };
  }
  if (mode_ == Mode::kShared) testing::ParkedCall::AddHooks(options);
  auto opened = Client::Open(options);
  if (!opened.ok()) return opened.error();
  auto pipeline = client::Pipeline::Open(options);
  if (!pipeline.ok()) return pipeline.error();
  const auto session = std::make_shared<Session>(Session{*std::move(opened), *std::move(pipeline)});
  if (mode_ == Mode::kShared)
    session->parked = std::make_unique<testing::ParkedCall>(session->client);
  const std::lock_guard lock(mu_);
  sessions_[request.at("client")] = session;
  return Json::object();
}

Driver::Answer Driver::WriteGuarded(Session& session, const Json& request) {
  std::vector<client::BatchItem> items = ItemsOf(request);
  if (request.contains("guard")) items.push_back(LockOf(request["guard"]).guard());
  if (mode_ == Mode::kPipeline) return WriteItems(session.pipeline, items, request);
  return WriteItems(session.client, items, request);
}

Driver::Answer Driver::Transfer(const Client& client, const Json& request) {
  int runs = 0;
  const auto function = [&](client::Transaction& each) { RunTransfer(each, request, ++runs); };
  const auto answer = client.Transact(function, {.timeout = TimeoutOf(request)});
  const std::lock_guard lock(mu_);
  if (!answer.ok()) failed_transfers_[request.at("id")] = answer.error();
  return ToJson(answer);
}

void Driver::RunTransfer(client::Transaction& transaction, const Json& request, int run) {
  const std::string from = BytesOf(request, "from");
  const std::string to = BytesOf(request, "to");
  const bool stops_between = run == 1 && request.value("gate_between", false);
  const auto pass_gate = [&] {
    Write(request, "note", {{"run", run}});
    if (stops_between || request.value("gated", false)) AwaitSignal(request);
  };
  if (request.contains("guard")) transaction.Require(LockOf(request["guard"]));
  const auto source = transaction.Get(from);
  if (source.ok() && stops_between) pass_gate();
  const auto target = transaction.Get(to);
  if (!source.ok() || !target.ok()) return;
  if (!stops_between) pass_gate();

  const int64_t amount = request.at("amount");
  const int64_t paid = std::stoll(source->value_or("0")) - amount;
  const int64_t received = std::stoll(target->value_or("0")) + amount;
  if (request.contains("total") && request["total"] != std::to_string(paid + received)) {
    throw WrongTotal("the accounts do not add up");
  }
  transaction.Put(from, std::to_string(paid));
  transaction.Put(to, std::to_string(received));
  if (request.contains("count")) transaction.Increment(BytesOf(request, "count"));
}

Driver::Answer Driver::Function(const Client& client, const Json& request) {
  int runs = 0;
  Json last;
  const auto function = [&](client::Transaction& transaction) {
    last = RunSteps(transaction, request.at("steps"));
    Write(request, "note", {{"run", ++runs}});
    if (request.value("gated", false)) AwaitSignal(request);
  };
  const auto answer = client.Transact(function, {.timeout = TimeoutOf(request)});
  if (answer.ok()) return last;
  const std::lock_guard lock(mu_);
  return failed_transfers_[request.at("id")] = answer.error();
}

// A callback cannot read the mirror before Open() has returned it. Until then it adds up changes.
Driver::Answer Driver::OpenMirror(Session& session, const Json& request) {
  const auto recorded = std::make_shared<RecordedMirror>();
  client::MirrorOptions options;
  if (const auto atomic = AtomicOf(request)) options.atomic = *atomic;
  if (request.value("record_updates", false)) {
    options.on_update = [&to = *recorded, first = client::MirrorChanges()](
                            const client::MirrorChanges& changes) mutable {
      const std::lock_guard lock(to.mu);
      if (!to.mirror) {
        for (const auto& [key, entry] : changes) first[key] = entry;
        std::erase_if(first, [](const auto& change) { return !change.second; });
      }
      to.updates.push_back(
          {{"changes", ToJson(changes)},
           {"entries", to.mirror ? EntriesOf(*to.mirror)["entries"] : ToJson(first)}});
    };
  }
  auto opened = client::Mirror::Open(session.client, BytesOf(request, "prefix"), options);
  if (!opened.ok()) return opened.error();
  const std::lock_guard lock(recorded->mu);
  recorded->mirror = *std::move(opened);
  session.mirror = recorded;
  return Json::object();
}

Driver::Answer Driver::Scan(client::ScanIterator scan, const Json& request) {
  const bool is_summary = request.value("summary", false);
  const uint64_t take = request.value("take", UINT64_MAX);
  Json entries = Json::array();
  uint64_t count = 0;
  uint64_t bytes = 0;
  while (count < take) {
    const auto next = scan.Next();
    if (!next.ok()) return next.error();
    if (!*next) break;
    const client::ScanEntry& entry = **next;
    bytes += entry.value.size();
    if (!is_summary) {
      entries.push_back(ToJson(entry.key, {entry.value, entry.version, entry.has_parts}));
    }
    PassGate(request, ++count);
  }
  if (is_summary) return Json{{"count", count}, {"bytes", bytes}};
  return Json{{"entries", entries}};
}

void Driver::PassGate(const Json& request, uint64_t count) {
  if (count != request.value("gate_after", UINT64_MAX)) return;
  Write(request, "note", {{"delivered", count}});
  AwaitSignal(request);
}

Driver::Answer Driver::KeepSnapshot(const Client& client, const Json& request) {
  std::vector<client::KeyRange> ranges;
  for (const Json& range : request.at("ranges")) ranges.push_back(RangeOf(range));
  auto taken = client.Snapshot(ranges, {TimeoutOf(request)});
  if (!taken.ok()) return taken.error();
  std::unique_lock lock(mu_);
  client::Snapshot& snapshot =
      snapshots_.emplace(request.at("id").get<int64_t>(), *std::move(taken)).first->second;
  lock.unlock();
  Write(request, "note", {{"open", true}});
  AwaitSignal(request);
  snapshot.Release();
  return Json::object();
}

Driver::Answer Driver::ReadSnapshot(const Json& request) {
  std::unique_lock lock(mu_);
  const client::Snapshot& snapshot = snapshots_.at(request.at("snapshot"));
  lock.unlock();
  const client::KeyRange range = RangeOf(request);
  const uint64_t limit = request.value("limit", UINT64_MAX);
  if (request.at("op") == "count") {
    return AsField("count", snapshot.Count(range, {TimeoutOf(request)}));
  }
  if (request.at("op") == "scan_page") {
    return ToJson(snapshot.List(range, limit, ScanOptionsOf(request)));
  }
  return Scan(snapshot.Iterate(range, ScanOptionsOf(request), limit), request);
}

Driver::Answer Driver::KeepKeys(const Client& client, const Json& request) {
  const auto tell = [&](const char* what) {
    return [this, &request, what](const std::string& key) {
      Write(request, "note", {{what, absl::Base64Escape(key)}});
    };
  };
  auto opened =
      client::Session::Open(client, {.ttl = milliseconds(request.at("ttl_ms").get<int64_t>()),
                                     .on_dropped = tell("dropped"),
                                     .on_restored = tell("restored")});
  if (!opened.ok()) return opened.error();
  std::unique_lock lock(mu_);
  client::Session& session =
      key_sessions_.emplace(request.at("id").get<int64_t>(), *std::move(opened)).first->second;
  lock.unlock();
  Write(request, "note", {{"open", true}});
  AwaitSignal(request);
  const auto closed = session.Close();
  if (!closed.ok()) return closed.error();
  return Json::object();
}

Driver::Answer Driver::WriteKeptKey(const Json& request) {
  std::unique_lock lock(mu_);
  const client::Session& session = key_sessions_.at(request.at("target"));
  lock.unlock();
  const std::string key = BytesOf(request, "key");
  if (request.at("op") == "session_delete") {
    return AsField("deleted", session.Delete(key, {TimeoutOf(request)}));
  }
  const std::string value = BytesOf(request, "value");
  if (!request.value("if_exists", true)) {
    return AsField("written", session.PutIfAbsent(key, value, {TimeoutOf(request)}));
  }
  const auto put = session.Put(key, value, {TimeoutOf(request)});
  if (!put.ok()) return put.error();
  return Json{{"written", true}};
}

Driver::Answer Driver::Settle(const Client& client, const Json& request) {
  std::unique_lock lock(mu_);
  const client::Error unknown = failed_transfers_.at(request.at("target"));
  lock.unlock();
  return AsField("committed", client.Settle(unknown, {TimeoutOf(request)}));
}

Driver::Answer Driver::Watch(const Client& client, const Json& request) {
  client::WatchedKeys keys{.prefix = BytesOf(request, "prefix")};
  if (request.contains("key")) keys.key = BytesOf(request, "key");
  client::Watcher watcher(client, keys,
                          {.from_now = request.value("from_now", false),
                           .resume = BytesOf(request, "resume"),
                           .strict = request.value("strict", false),
                           .atomic = request.value("atomic", false),
                           .restarts = request.value("restarts", false),
                           .same_history = request.value("same_history", false)});
  while (!IsCancelled(request)) {
    const auto update = watcher.NextWithin(milliseconds(50));
    if (!update.ok() && !IsOutage(update.error())) return update.error();
    if (update.ok() && *update) Write(request, "note", ToJson(**update));
  }
  return Json::object();
}

Driver::Answer Driver::Follow(const Client& client, const Json& request) {
  client::EventFollower follower(client, BytesOf(request, "key"),
                                 {.after = PositionOf(request, "after")});
  for (uint64_t count = 0; !IsCancelled(request);) {
    const auto event = follower.NextWithin(milliseconds(50));
    if (!event.ok() && !IsOutage(event.error())) return event.error();
    if (!event.ok() || !*event) continue;
    Write(request, "note", ToJson(**event));
    PassGate(request, ++count);
  }
  return Json::object();
}

Driver::Answer Driver::Hold(const Client& client, const Json& request) {
  const auto on_lost = [&](const std::string&) { Write(request, "note", {{"lost", true}}); };
  auto taken = client::Lock::Acquire(client, BytesOf(request, "key"),
                                     {.ttl = milliseconds(request.at("ttl_ms").get<int64_t>()),
                                      .wait = milliseconds(request.at("wait_ms").get<int64_t>()),
                                      .on_lost = on_lost});
  if (!taken.ok()) return taken.error();
  if (!*taken) return Json{{"acquired", false}};
  std::unique_lock lock(mu_);
  client::Lock& held =
      locks_.emplace(request.at("id").get<int64_t>(), **std::move(taken)).first->second;
  lock.unlock();
  Write(request, "note", {{"token", std::to_string(held.token())}});
  AwaitSignal(request);
  const auto released = held.Release();
  if (!released.ok()) return released.error();
  return Json{{"acquired", true}};
}

const client::Lock& Driver::LockOf(const Json& id) {
  const std::lock_guard lock(mu_);
  return locks_.at(id);
}

std::shared_ptr<Driver::Session> Driver::SessionOf(const Json& request) {
  const std::lock_guard lock(mu_);
  return sessions_.at(request.at("client"));
}

bool Driver::IsCancelled(const Json& request) {
  const std::lock_guard lock(mu_);
  return cancelled_.contains(request.at("id").get<int64_t>());
}

void Driver::AwaitSignal(const Json& request) {
  std::unique_lock lock(mu_);
  signal_.wait(lock, [&] { return signalled_.contains(request.at("id").get<int64_t>()); });
}

void Driver::Write(const Json& request, const char* field, const Json& content) {
  const std::string line = Json{{"id", request.at("id")}, {field, content}}.dump();
  const std::lock_guard lock(output_mu_);
  std::cout << line << std::endl;
}

}  // namespace kvd::conformance
