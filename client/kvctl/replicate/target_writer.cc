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
  std::optional<client::RequestId> request_id{};       // Of an earlier attempt that may be applied.
  std::optional<UndoRecorder::Condition> condition{};  // nullopt: the key is not saved yet.
};

using TargetAnswer = client::Result<client::PutAnswer>;

std::future<TargetAnswer> SendToTarget(client::Pipeline& pipeline, const TargetWrite& write,
                                       Duration timeout) {
  const auto& [key, change] = *write.change;
  return SendKeyState(
      pipeline, key, change.value, change.expires_at_ms,
      {.timeout = timeout, .if_version = *write.condition, .request_id = write.request_id});
}

class TargetWriter {
 public:
  TargetWriter(CopyMonitor& monitor, UndoRecorder& recorder, const KeyChanges& changes)
      : monitor_(monitor), recorder_(recorder) {
    for (const auto& change : changes) {
      if (!change.second.has_parts) left_.push_back({.change = &change});
    }
  }

  [[nodiscard]] bool is_done() const { return left_.empty(); }

  // Has the recorder save the keys of the next round.
  Result<> SaveRound() {
    std::vector<TargetWrite*> unsaved;
    std::vector<PlannedChange> changes;
    size_t taken = 0;
    for (TargetWrite& write : left_) {
      if (taken++ == kWritesPerRound) break;
      if (write.condition) continue;
      const auto& [key, change] = *write.change;
      unsaved.push_back(&write);
      changes.push_back({.key = key});
      if (change.value && recorder_.is_recording()) {
        changes.back().after = KeyContent::Of(*change.value, change.expires_at_ms);
      }
    }
    KVD_ASSIGN_OR_RETURN(const auto conditions, recorder_.Save(changes));
    for (size_t at = 0; at < unsaved.size(); ++at) unsaved[at]->condition.emplace(conditions[at]);
    return Ok();
  }

  // Sends some of the writes, and waits for their results. Those that fail are left.
  Result<> WriteRound() {
    KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline,
                         monitor_.target().session.OpenPipeline());
    const Stopwatch round;
    std::vector<std::pair<TargetWrite, std::future<TargetAnswer>>> sent;
    for (; !left_.empty() && sent.size() < kWritesPerRound; left_.pop_front()) {
      sent.emplace_back(left_.front(),
                        SendToTarget(*pipeline, left_.front(), monitor_.CallTimeout()));
    }
    std::optional<client::Error> worst;
    for (auto& [write, result] : sent) {
      KVD_ASSIGN_OR_RETURN(const TargetAnswer answer, Await(result, round));
      if (answer.ok()) {
        OnAnswer(write, *answer);
        continue;
      }
      const client::Error& error = answer.error();
      write.request_id = client::IdForRetry(error, write.request_id);
      left_.push_front(write);
      if (!worst || IsFinalRefusal(error)) worst = WithKeyAndAdvice(error, write.change->first);
    }
    if (worst) return monitor_.OnError(monitor_.target(), *worst);
    monitor_.target().outage.OnAnswer();
    return monitor_.Tick();
  }

 private:
  void OnAnswer(const TargetWrite& write, const client::PutAnswer& answer) {
    recorder_.OnAnswer(write.change->first, answer);
    if (!answer.written()) return left_.push_front({.change = write.change});
    monitor_.CountWrite(/*is_deletion=*/!write.change->second.value);
  }

  Result<TargetAnswer> Await(std::future<TargetAnswer>& result, const Stopwatch& round) {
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
  UndoRecorder& recorder_;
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

Result<> WriteToTarget(CopyMonitor& monitor, UndoRecorder& recorder, CopyClaimKeeper& claim,
                       const KeyChanges& changes) {
  for (const auto& [key, change] : changes) {
    if (change.value) KVD_RETURN_IF_ERROR(CheckTargetLevel(monitor, key, *change.value));
  }
  TargetWriter writer(monitor, recorder, changes);
  while (!writer.is_done()) {
    KVD_RETURN_IF_ERROR(writer.SaveRound());
    KVD_RETURN_IF_ERROR(claim.AwaitTurn());
    KVD_RETURN_IF_ERROR(writer.WriteRound());
  }
  return Ok();
}

}  // namespace kvd::kvctl
