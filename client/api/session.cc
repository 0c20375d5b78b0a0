#include "client/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "client/api/boot_time.h"
#include "client/api/session_partition.h"
#include "client/api/time_limit.h"
#include "client/codec/from_proto.h"
#include "client/codec/own_errors.h"
#include "client/core/core.h"
#include "client/net/fork.h"

namespace kvd::client {
namespace {

Error SessionIsClosed() {
  return BadRequest("the session is closed; open a new one");
}

Error SessionIsFull() {
  return BadRequest(fmt::format(
      "a session has at most {} keys and 4 MiB; not written; open another", kMaxBatchItems));
}

Error SessionIsBehind(const std::optional<Error>& cause) {
  return {.kind = ErrorKind::kTimedOut,
          .message = fmt::format("an earlier write of the session has no answer yet{}; not written",
                                 cause ? " (" + cause->message + ")" : ""),
          .timed_out = true};
}

}  // namespace

// Sends the requests that each SessionPartition asks for. None of them waits for another partition.
class SessionKeeper {
 public:
  SessionKeeper(std::shared_ptr<Core> core, SessionOptions options)
      : core_(std::move(core)), options_(std::move(options)), thread_([this] { Run(); }) {}

  ~SessionKeeper() { (void)Close({}); }

  Result<bool> Write(const SessionPartition::Write& write, CallOptions options) {
    if (IsForkedChild()) return ForkError();
    if (const auto op = Op::Put(write.key, write.value.value_or(""), {}); !op.ok())
      return op.error();
    const TimeLimit limit(options.timeout.value_or(core_->timeout()));
    Guard guard(mu_);
    if (closing_) return SessionIsClosed();
    if (!placement_ && !write.value) return false;
    const auto partition = PartitionOf(guard, write.key, limit);
    if (!partition.ok()) return partition.error();
    Lane& lane = lanes_.try_emplace(*partition, Lane{SessionPartition(options_.ttl)}).first->second;
    if (!Await(guard, limit, [&] { return !lane.is_taken; })) return SessionIsBehind(lane.error);
    lane.is_taken = true;
    auto written = WriteIn(guard, lane, write, limit);
    lane.is_taken = false;
    Wake();
    return written;
  }

  Result<std::monostate> Close(CallOptions options) {
    if (IsForkedChild()) return ForkError();
    Guard guard(mu_);
    if (closing_) return std::monostate();
    // After one TTL the keys are gone anyway.
    const Duration ttl = options_.ttl;
    const Duration timeout = options.timeout.value_or(core_->timeout());
    const TimeLimit limit(timeout == Duration::zero() ? ttl : std::min(timeout, ttl));
    closing_ = limit;
    for (auto& [partition, lane] : lanes_) lane.keys.Close();
    Wake();
    const auto has_work = [](const Lane& lane) { return lane.keys.due_at() != Duration::max(); };
    Await(guard, limit, [&] { return Find(has_work) == nullptr; });
    is_stopped_ = true;
    Wake();
    guard.unlock();
    thread_.join();
    guard.lock();
    changed_.wait(guard, [&] { return Find(&Lane::is_busy) == nullptr; });
    const Lane* left = Find(has_work);
    if (left == nullptr) return std::monostate();
    Error error = left->error.value_or(SessionIsBehind({}));
    error.message += "; keys of the session may stay until their TTL is over";
    return error;
  }

 private:
  using Guard = std::unique_lock<std::mutex>;

  struct Lane {
    SessionPartition keys;
    bool is_taken = false;  // By a write of the program, which also does a renewal that is due.
    bool is_busy = false;   // A request is in flight.

    // The result of the last request.
    bool is_written = false;
    std::optional<Error> error{};
  };

  // A put must not overtake an unsettled write of its partition, so that must be known first.
  Result<PartitionId> PartitionOf(Guard& guard, const std::string& key, const TimeLimit& limit) {
    if (placement_) return placement_->PartitionOf(key);
    guard.unlock();
    const auto reply =
        core_->Call(&v1::Cluster::Stub::GetRing, {}, {.persistent = true, .timeout = limit.left()});
    guard.lock();
    if (!reply.ok()) return reply.error();
    const auto ring = FromProto(reply->response);
    if (!ring) return Nonsense("a ring", reply->answered.endpoint);
    return placement_.emplace(ring->key_placement()).PartitionOf(key);
  }

  Result<bool> WriteIn(Guard& guard, Lane& lane, const SessionPartition::Write& write,
                       const TimeLimit& limit) {
    if (!Await(guard, limit, [&] { return !lane.is_busy; })) return SessionIsBehind(lane.error);
    bool may_renew = true;
    while (!closing_) {
      // The thread cannot renew while one write after the other takes the lane.
      if (lane.keys.is_settled() && std::exchange(may_renew, false) && Renew(guard, lane, limit)) {
        if (lane.error && IsOutage(*lane.error)) return SessionIsBehind(lane.error);
        continue;
      }
      const bool is_own = lane.keys.is_settled();
      if (is_own && !write.value && !lane.keys.Has(write.key)) return false;
      if (is_own && write.value && !Fits(lane, write.key, *write.value)) return SessionIsFull();
      Send(guard, lane, lane.keys.Next(TimeSinceBoot(), write), limit.left());
      changed_.wait(guard, [&] { return !lane.is_busy; });
      if (is_own && lane.error) return *lane.error;
      if (is_own) return lane.is_written;
      if (lane.error && (IsOutage(*lane.error) || !lane.keys.is_settled())) {
        return SessionIsBehind(lane.error);
      }
    }
    return SessionIsClosed();
  }

  // Sends the renewal if it is due, and waits for its result. Returns whether it was due.
  bool Renew(Guard& guard, Lane& lane, const TimeLimit& limit) {
    const Duration now = TimeSinceBoot();
    if (lane.keys.due_at() > now) return false;
    Send(guard, lane, lane.keys.Next(now), limit.left());
    changed_.wait(guard, [&] { return !lane.is_busy; });
    if (lane.error) untold_error_ = lane.error;
    return true;
  }

  // One batch must be able to renew or restore all keys.
  [[nodiscard]] bool Fits(const Lane& own, const std::string& key, const std::string& value) const {
    size_t keys = own.keys.Has(key) ? 0 : 1;
    uint64_t bytes = key.size() + value.size();
    for (const auto& [partition, lane] : lanes_) {
      keys += lane.keys.size();
      bytes += lane.keys.BytesWithout(key);
    }
    return keys <= kMaxBatchItems && bytes <= kMaxBatchBytes;
  }

  // Submit() may block, or call back at once, so it runs without the lock.
  void Send(Guard& guard, Lane& lane, const SessionPartition::Request& request, Duration timeout) {
    lane.is_busy = true;
    guard.unlock();
    if (!request.versions_of.empty()) {
      core_->Submit<std::vector<GetAnswer>>(
          Op::Read(request.versions_of, /*omit_values=*/true, {timeout}),
          [this, &lane](const auto& read) { OnResult(lane, read); });
    } else if (request.items.empty()) {
      core_->Submit<GetAnswer>(
          AcceptingParts(Op::Get(request.key, /*omit_value=*/false, {timeout})),
          [this, &lane](const auto& get) { OnResult(lane, get); });
    } else {
      core_->Submit<BatchAnswer>(Op::Batch(request.items, {timeout, request.id}),
                                 [this, &lane](const auto& batch) { OnResult(lane, batch); });
    }
    guard.lock();
  }

  template <typename Answer>
  void OnResult(Lane& lane, const Result<Answer>& result) {
    const Guard guard(mu_);
    lane.is_busy = lane.is_written = false;
    lane.error.reset();
    constexpr bool kHasVersions = std::is_same_v<Answer, std::vector<GetAnswer>>;
    if (!result.ok()) {
      lane.keys.OnError(result.error(), TimeSinceBoot());
      lane.error = result.error();
      lane.error->metadata.erase("request_id");  // Only the session can repeat its batch.
      // The session does without a read of versions that is refused.
      if (!lane.is_taken && (!kHasVersions || IsOutage(*lane.error))) untold_error_ = lane.error;
    } else if constexpr (kHasVersions) {
      std::vector<Version> versions;
      for (const GetAnswer& get : *result) versions.push_back(get.entry ? get.entry->version : 0);
      lane.keys.OnVersions(versions, TimeSinceBoot());
    } else if constexpr (std::is_same_v<Answer, GetAnswer>) {
      // The session's own keys expire, and have no parts.
      const bool may_be_own = result->entry && result->expires && !result->entry->has_parts;
      lane.keys.OnRead(may_be_own ? result->entry : std::nullopt);
    } else {
      lane.keys.OnAnswer(*result, TimeSinceBoot());
      lane.is_written = result->written();
    }
    Wake();
  }

  void Run() {
    constexpr Duration kAttemptFor = std::chrono::seconds(2);
    const auto learning = core_->KeepLearning();
    Guard guard(mu_);
    while (!is_stopped_) {
      has_news_ = false;
      // The clock of timed waits may stand still while the machine is suspended.
      Duration nap = std::chrono::milliseconds(250);
      for (auto& [partition, lane] : lanes_) {
        if (lane.is_taken || lane.is_busy || is_stopped_) continue;
        const Duration now = TimeSinceBoot();
        if (lane.keys.due_at() > now) {
          nap = std::min(nap, lane.keys.due_at() - now);
        } else {
          Send(guard, lane, lane.keys.Next(now),
               closing_ ? std::min(closing_->left(), kAttemptFor) : kAttemptFor);
        }
      }
      if (!closing_) Tell(guard);
      changed_.wait_for(guard, nap, [&] { return has_news_; });
    }
  }

  void Tell(Guard& guard) {
    std::vector<SessionPartition::Notice> notices;
    for (auto& [partition, lane] : lanes_) {
      for (auto& notice : lane.keys.TakeNotices()) notices.push_back(std::move(notice));
    }
    const std::optional<Error> error = std::exchange(untold_error_, std::nullopt);
    guard.unlock();
    if (error && options_.on_error) options_.on_error(*error);
    for (const auto& [key, is_restored] : notices) {
      const auto& callback = is_restored ? options_.on_restored : options_.on_dropped;
      if (callback) callback(key);
    }
    guard.lock();
  }

  void Wake() {
    has_news_ = true;
    changed_.notify_all();
  }

  // Returns false if the time is up first.
  bool Await(Guard& guard, const TimeLimit& limit, const std::function<bool()>& holds) {
    while (!holds() && limit.Allows(Duration::zero())) changed_.wait_for(guard, Retry::kLeastTime);
    return holds();
  }

  [[nodiscard]] const Lane* Find(const std::function<bool(const Lane&)>& matches) const {
    for (const auto& [partition, lane] : lanes_) {
      if (matches(lane)) return &lane;
    }
    return nullptr;
  }

  const std::shared_ptr<Core> core_;
  const SessionOptions options_;

  std::mutex mu_;  // Guards the members below.
  std::condition_variable changed_;
  std::optional<KeyPlacement> placement_;
  std::map<PartitionId, Lane> lanes_;  // None is ever removed.
  std::optional<Error> untold_error_;
  std::optional<TimeLimit> closing_;
  bool has_news_ = false;
  bool is_stopped_ = false;
  std::thread thread_;
};

Session::Session(std::unique_ptr<SessionKeeper> keeper) : keeper_(std::move(keeper)) {}
Session::Session(Session&&) noexcept = default;
Session& Session::operator=(Session&&) noexcept = default;
Session::~Session() {
  LeakInForkedChild(keeper_);  // Its thread and its keys are the parent's.
}

Result<Session> Session::Open(const Client& client, SessionOptions options) {
  if (IsForkedChild()) return ForkError();
  if (const auto put = Op::Put("key", "", {.expiry = Expiry::Ttl(options.ttl)}); !put.ok()) {
    return put.error();
  }
  return Session(std::make_unique<SessionKeeper>(client.core_, std::move(options)));
}

Result<std::monostate> Session::Put(std::string_view key, std::string_view value,
                                    CallOptions options) const {
  const auto written = keeper_->Write({std::string(key), std::string(value)}, options);
  if (!written.ok()) return written.error();
  return std::monostate();
}

Result<bool> Session::PutIfAbsent(std::string_view key, std::string_view value,
                                  CallOptions options) const {
  return keeper_->Write({std::string(key), std::string(value), /*is_claim=*/true}, options);
}

Result<bool> Session::Delete(std::string_view key, CallOptions options) const {
  return keeper_->Write({std::string(key)}, options);
}

Result<std::monostate> Session::Close(CallOptions options) {
  return keeper_->Close(options);
}

}  // namespace kvd::client
