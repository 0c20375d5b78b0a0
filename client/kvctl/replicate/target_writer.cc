#include "client/kvctl/replicate/target_writer.h"

#include <fmt/format.h>

#include <chrono>
#include <deque>
#include <future>
#include <utility>
#include <vector>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/watch/patient_watch.h"

namespace kvd::kvctl {
namespace {

// With more writes than the pipeline takes, submitting would block, and nothing would be reported.
constexpr size_t kWritesPerRound = client::PipelineOptions{}.max_underway;

// A round that takes longer counts as an outage, which is then reported before its writes time out.
constexpr Duration kSlowRound = std::chrono::seconds(2);

struct TargetWrite {
  const KeyChanges::value_type* change = nullptr;
  std::optional<client::RequestId> request_id{};  // Of an earlier attempt that may be applied.
};

using WriteError = std::future<std::optional<client::Error>>;

WriteError SendToTarget(client::Pipeline& pipeline, const TargetWrite& write, Duration timeout) {
  const auto& [key, change] = *write.change;
  std::promise<std::optional<client::Error>> promise;
  WriteError error = promise.get_future();
  auto done = [promise = std::move(promise)](const auto& answer) mutable {
    promise.set_value(answer.ok() ? std::nullopt : std::optional(answer.error()));
  };
  client::WriteOptions options{.timeout = timeout, .request_id = write.request_id};
  if (!change.value) {
    pipeline.Delete(key, std::move(done), options);
    return error;
  }
  if (change.expires_at_ms != 0) options.expiry = client::Expiry::At(change.expires_at_ms);
  pipeline.Put(key, *change.value, std::move(done), options);
  return error;
}

class TargetWriter {
 public:
  TargetWriter(CopyMonitor& monitor, const KeyChanges& changes) : monitor_(monitor) {
    for (const auto& change : changes) {
      if (!change.second.has_parts) left_.push_back({.change = &change});
    }
  }

  [[nodiscard]] bool is_done() const { return left_.empty(); }

  // Sends some of the writes, and waits for their results. Those that fail are left.
  Result<> WriteRound() {
    KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline,
                         monitor_.target().session.OpenPipeline());
    const Stopwatch round;
    std::vector<std::pair<TargetWrite, WriteError>> sent;
    for (; !left_.empty() && sent.size() < kWritesPerRound; left_.pop_front()) {
      sent.emplace_back(left_.front(),
                        SendToTarget(*pipeline, left_.front(), monitor_.CallTimeout()));
    }
    std::optional<client::Error> worst;
    for (auto& [write, result] : sent) {
      KVD_ASSIGN_OR_RETURN(const std::optional<client::Error> error, Await(result, round));
      if (!error) {
        monitor_.CountWrite(/*is_deletion=*/!write.change->second.value);
        continue;
      }
      left_.push_front({write.change, client::IdForRetry(*error, write.request_id)});
      if (!worst || IsFinalRefusal(*error)) worst = WithKeyAndAdvice(*error, write.change->first);
    }
    if (worst) return monitor_.OnError(monitor_.target(), *worst);
    monitor_.target().outage.OnAnswer();
    return monitor_.Tick();
  }

 private:
  Result<std::optional<client::Error>> Await(WriteError& result, const Stopwatch& round) {
    OutageNotes& outage = monitor_.target().outage;
    while (result.wait_for(kWatchTick) != std::future_status::ready) {
      if (!outage.is_out() && round.Elapsed() > kSlowRound) {
        outage.OnError({.kind = client::ErrorKind::kTimedOut, .message = "writes get no answer"});
      }
      KVD_RETURN_IF_ERROR(monitor_.Tick());
    }
    return result.get();
  }

  CopyMonitor& monitor_;
  std::deque<TargetWrite> left_;
};

}  // namespace

client::Error WithKeyAndAdvice(client::Error error, const std::string& key) {
  error.message = fmt::format("key {}: {}", ShowKey(key), error.message);
  if (error.reason == Reason::kValueTooLarge || error.reason == Reason::kKeyTooLarge) {
    error.message += ". Copying has stopped: give the target the limits of the source";
  }
  return error;
}

Result<> CheckTargetLevel(CopyMonitor& monitor, const std::string& key, const std::string& value) {
  CopySide& target = monitor.target();
  while (auto error = target.level.Refuse(value, target.session, monitor.AskTimeout())) {
    KVD_RETURN_IF_ERROR(monitor.OnError(target, WithKeyAndAdvice(*std::move(error), key)));
  }
  return Ok();
}

Result<> WriteToTarget(CopyMonitor& monitor, CopyClaimKeeper& claim, const KeyChanges& changes) {
  for (const auto& [key, change] : changes) {
    if (change.value) KVD_RETURN_IF_ERROR(CheckTargetLevel(monitor, key, *change.value));
  }
  TargetWriter writer(monitor, changes);
  while (!writer.is_done()) {
    KVD_RETURN_IF_ERROR(claim.AwaitTurn());
    KVD_RETURN_IF_ERROR(writer.WriteRound());
  }
  return Ok();
}

}  // namespace kvd::kvctl
