#include "client/kvctl/replicate/target_writer.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/replicate/log_order.h"

namespace kvd::kvctl {
namespace {

// A write that takes longer counts as an outage, which is then reported before the write times out.
constexpr Duration kSlowWrite = std::chrono::seconds(2);

}  // namespace

KeyChange ChangeOfEvent(client::WatchEvent& event) {
  if (event.kind != client::WatchEvent::Kind::kPut) return {};
  return {.value = std::move(event.value),
          .expires_at_ms = event.expires_at_ms,
          .has_parts = event.has_parts};
}

client::Error WithKeyAndAdvice(client::Error error, const std::string& key) {
  error.message = fmt::format("key {}: {}", ShowKey(key), error.message);
  if (error.reason == Reason::kValueTooLarge || error.reason == Reason::kKeyTooLarge) {
    error.message += ". Copying has stopped: give the target the limits of the source";
  }
  return error;
}

Result<> TargetWriter::Write(const KeyChanges& changes) {
  const WriteOrder order = OrderOfWrites(changes);
  for (const auto* change : order.unordered) {
    KVD_RETURN_IF_ERROR(Add("", change->first, change->second));
  }
  for (const auto& [log, of_log] : order.logs) {
    const std::string name(log);
    for (const auto* change : of_log) KVD_RETURN_IF_ERROR(Add(name, change->first, change->second));
  }
  KVD_RETURN_IF_ERROR(writer_.AwaitAll());
  if (!order.unordered.empty() || !order.logs.empty()) monitor_.target().outage.OnAnswer();
  return monitor_.Tick();
}

Result<> TargetWriter::Add(const std::string& log, const std::string& key,
                           const KeyChange& change) {
  const auto count = [this, is_deletion = !change.value](const std::string&, bool) {
    monitor_.CountWrite(is_deletion);
  };
  if (!change.value) return writer_.DeleteInOrder(log, key, {}, count);
  return writer_.PutInOrder(log, RecordOfKey(key, *change.value, change.expires_at_ms), count);
}

Result<Duration> TargetWriter::AwaitTurn() {
  if (const auto error = std::exchange(worst_, std::nullopt)) {
    KVD_RETURN_IF_ERROR(monitor_.RetrierOf(monitor_.target()).PauseAfter(*error));
  }
  KVD_RETURN_IF_ERROR(claim_.AwaitTurn());
  return monitor_.CallTimeout();
}

Result<> TargetWriter::OnWait(Duration waited) {
  OutageNotes& outage = monitor_.target().outage;
  if (!outage.is_out() && waited > kSlowWrite) {
    outage.OnError({.kind = client::ErrorKind::kTimedOut, .message = "writes get no answer"});
  }
  return monitor_.Tick();
}

void TargetWriter::OnError(const client::Error& error, const std::string& key) {
  if (!worst_ || IsPermanent(error)) worst_ = WithKeyAndAdvice(error, key);
}

}  // namespace kvd::kvctl
