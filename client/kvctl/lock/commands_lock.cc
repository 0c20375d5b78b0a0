#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <optional>
#include <string>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/keys/lock_guard.h"
#include "client/kvctl/lock/commands.h"
#include "client/kvctl/lock/supervised_command.h"
#include "client/kvctl/term/interrupt.h"
#include "client/lock.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

struct LockRequest {
  std::string key{};
  client::LockOptions options{};
  std::string_view limit{};  // The flag that bounds the wait for the lock; empty: do not wait.
  ExitCode if_held = ExitCode::kNotWritten;
};

Result<> TakeLockTtl(const CommandLine& line, LockRequest& request) {
  const std::string* text = line.Value("ttl");
  if (text == nullptr) return Ok();
  KVD_ASSIGN_OR_RETURN(const auto ttl, FromOption("ttl", ParseTtl(*text)));
  if (ttl < std::chrono::milliseconds(100)) {
    return UsageFailure(fmt::format("--ttl: {} is too short to renew a lock; give 100ms or more",
                                    config::InQuotes(*text)));
  }
  request.options.ttl = ttl;
  return Ok();
}

Result<> TakeLockWait(const CommandLine& line, LockRequest& request) {
  if (line.Has("wait")) {
    request.options.wait = Duration::max();
    request.limit = "--timeout";
  }
  if (line.Has("wait-timeout")) request.limit = "--wait-timeout";
  return TakeOption(line, "wait-timeout", config::ParseDuration, request.options.wait);
}

Result<> TakeConflictCode(const CommandLine& line, LockRequest& request) {
  const std::string* text = line.Value("conflict-exit-code");
  if (text == nullptr) return Ok();
  const auto code = config::ParseNumber(*text);
  if (!code.ok() || *code > UINT8_MAX) {
    return UsageFailure(
        fmt::format("--conflict-exit-code: {} is not 0 to 255", config::InQuotes(*text)));
  }
  request.if_held = static_cast<ExitCode>(*code);
  return Ok();
}

Result<LockRequest> LockRequestOf(const Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(std::string key, KeyOf(line.arguments[0], line));
  LockRequest request{.key = std::move(key)};
  request.options.holder = fmt::format("{} pid {}", session.settings().asked_by, getpid());
  for (auto* take : {&TakeLockTtl, &TakeLockWait, &TakeConflictCode}) {
    KVD_RETURN_IF_ERROR(take(line, request));
  }
  return request;
}

struct Holder {
  std::string text;  // A message such as 'lock "job" is held by ...'.
  bool is_plain_key = false;
};

Holder FindHolder(const client::Client& cluster, const std::string& key) {
  const auto get = cluster.Get(key, {.timeout = std::chrono::seconds(1)});
  const std::string held = fmt::format("lock {} is held by ", ShowKey(key));
  if (!get.ok() || !get->entry) return {held + "somebody else"};
  if (get->entry->has_parts) {
    return {held + "a key of the Redis port; choose another name", /*is_plain_key=*/true};
  }
  if (get->expires) return {held + ShowKey(get->entry->value)};
  return {held + "a key that never expires; choose another name", /*is_plain_key=*/true};
}

Result<> ReportHeld(Session& session, const LockRequest& request) {
  if (request.if_held == ExitCode::kDone && session.settings().quiet) return Ok();
  auto [message, is_plain_key] = FindHolder(session.cluster(), request.key);
  if (!is_plain_key) {
    const std::string_view limit = session.IsOutOfTime() ? "--timeout" : request.limit;
    message +=
        request.limit.empty() ? "; --wait waits for it" : fmt::format(", and {} is over", limit);
  }
  return Failure{.exit_code = request.if_held, .reason = "LOCK_HELD", .message = message};
}

// Prints why the lock is not acquired yet: after one second, and again when the reason changes.
// A key that loses its expiry time is such a change, since the wait may then never end.
class WaitReporter {
 public:
  WaitReporter(Session& session, const std::string& key) : session_(session), key_(key) {}

  void operator()(const std::optional<client::Error>& outage) {
    constexpr Duration kLookEvery = std::chrono::seconds(2);
    const Duration now = waited_.Elapsed();
    if (now < std::chrono::seconds(1) || session_.settings().quiet || session_.json()) return;
    const bool is_new = std::exchange(is_outage_, outage.has_value()) != outage.has_value();
    if (outage && is_new) session_.Note("waiting for the cluster: " + outage->message);
    if (outage || (!is_new && now - looked_at_ < kLookEvery)) return;
    looked_at_ = now;
    const Holder holder = FindHolder(session_.cluster(), key_);
    const bool was_plain_key = std::exchange(is_plain_key_, holder.is_plain_key);
    if (is_new || (is_plain_key_ && !was_plain_key)) session_.Note("waiting: " + holder.text);
  }

 private:
  Session& session_;
  const std::string& key_;
  Stopwatch waited_;
  Duration looked_at_{};
  bool is_plain_key_ = false;
  std::optional<bool> is_outage_;  // Whether the last note was about an outage; nullopt: none yet.
};

// Describes the user's command for the supervisor. A lock counts as lost when a tenth of its TTL is
// left. SIGKILL follows SIGTERM after half of that time, so the command is dead before another
// client can acquire the lock.
SupervisedCommand LockedCommand(const Session& session, const CommandLine& line,
                                const client::Lock& lock, Duration ttl) {
  return {
      .words = {line.arguments.begin() + 1, line.arguments.end()},
      .variables = {fmt::format("KVCTL_LOCK_TOKEN={}", lock.token()), GuardVariable(lock.guard())},
      .input = session.in_script() ? std::nullopt : std::optional(STDIN_FILENO),
      .grace = ttl / 20,
      .awaits_children = line.Has("wait-for-children")};
}

Failure LockIsLost(const std::string& what, bool was_ended) {
  return {
      .exit_code = ExitCode::kDegraded,
      .reason = "LOCK_LOST",
      .message = what + (was_ended ? "; the command was ended" : "; the command ran to its end")};
}

Failure NotAcquired(const client::Error& error) {
  Failure failure = FromError(error);
  if (failure.exit_code == ExitCode::kOutcomeUnknown) {
    failure.message = error.message + ". The command was not run; try again with --wait";
  }
  return failure;
}

// Runs the user's command, then releases the lock. `lost` is the message to show if the lock was
// lost. The lock's renewal thread writes it, so it is read only after that thread has ended.
Result<> RunAndRelease(Session& session, const CommandLine& line, std::optional<client::Lock>& lock,
                       Duration ttl, const std::string& lost) {
  const auto time_to_run = [&] {
    return session.IsOutOfTime() ? Duration::zero() : std::min(lock->time_left(), ttl / 2);
  };
  const SupervisedEnd ran = RunSupervised(LockedCommand(session, line, *lock, ttl), time_to_run);
  const bool was_held = lock->held();
  const auto released = lock->Release();
  lock.reset();
  if (ran.is_interrupted) EndBySignal(SIGINT);

  const CommandEnd& end = ran.end;
  if (end.kind == CommandEnd::Kind::kNotStarted) return ResultOfEnd(line.arguments[1], end);
  const bool was_ended = end.kind == CommandEnd::Kind::kEnded;
  if (!was_held || (released.ok() && !*released)) return LockIsLost(lost, was_ended);
  if (!released.ok()) session.Note("the lock stays until it expires: " + released.error().message);
  if (!was_ended || session.IsOutOfTime()) return ResultOfEnd(line.arguments[1], end);
  return LockIsLost(lost + ": kvctl was suspended", was_ended);
}

Result<> AcquireAndRun(Session& session, const CommandLine& line, const LockRequest& request) {
  client::LockOptions options = request.options;
  options.on_wait = WaitReporter(session, request.key);
  const Stopwatch discovery;
  DiscoverNodes(session);
  if (options.wait > Duration::zero()) {
    // Subtract the time spent on discovery from the wait, but not below one second. With a shorter
    // wait, Acquire() would give each RPC the default timeout.
    const Duration least = std::min<Duration>(options.wait, std::chrono::seconds(1));
    options.wait = std::min(std::max(options.wait - discovery.Elapsed(), least),
                            session.TimeLeft().value_or(Duration::max()));
  }
  std::string lost = fmt::format("the lock {} is lost", ShowKey(request.key));
  options.on_lost = [&](const std::string& why) { lost = why; };
  auto lock = client::Lock::Acquire(session.cluster(), request.key, options);
  if (!lock.ok()) return NotAcquired(lock.error());
  if (!*lock) return ReportHeld(session, request);
  return RunAndRelease(session, line, *lock, options.ttl, lost);
}

Result<> RunLocked(Session& session, const CommandLine& line) {
  // A timeout from an environment variable or a context is for RPCs, not for the user's command.
  if (!line.Has("timeout")) session.LiftTimeout();
  KVD_ASSIGN_OR_RETURN(const LockRequest request, LockRequestOf(session, line));
  KVD_RETURN_IF_ERROR(session.Connect());
  return AcquireAndRun(session, line, request);
}

constexpr std::string_view kLockHelpText =
    "Acquires a lock, which is stored in the key NAME, and runs COMMAND. While\n"
    "COMMAND runs, kvctl renews the lock and forwards signals to COMMAND. Afterwards\n"
    "it releases the lock by deleting the key.\n"
    "\n"
    "COMMAND gets a fencing token in KVCTL_LOCK_TOKEN. This number is higher for\n"
    "every later holder of the lock. Within COMMAND, add --if-lock-held to\n"
    "kvctl put, batch or txn, so that they write only while the lock is still held,\n"
    "and otherwise exit with code 12. They identify the lock by KVCTL_LOCK_GUARD.\n"
    "\n"
    "If the lock is lost, --timeout expires, or kvctl is killed, COMMAND and its\n"
    "children get SIGTERM, followed by SIGKILL after a twentieth of the TTL. There\n"
    "is no time limit by default, and KVCTL_TIMEOUT limits neither the wait nor\n"
    "COMMAND. After Ctrl-C, kvctl releases the lock and then terminates by SIGINT,\n"
    "so that a calling script stops too.\n"
    "\n"
    "kvctl exits with the exit code of COMMAND, or with one of these:\n"
    "  4          another process holds the lock\n"
    "  12         the lock was lost, or the time ran out\n"
    "  126, 127   COMMAND could not be started";

}  // namespace

CommandSpec LockCommand() {
  return {.name = "lock",
          .run = RunLocked,
          .usage = "NAME [--wait] [--ttl TTL] -- COMMAND [ARGUMENT...]",
          .text = "run a command while holding a lock",
          .more = kLockHelpText,
          .examples = {"kvctl lock locks/report -- ./report.sh",
                       "kvctl lock locks/deploy --wait --ttl 1m -- make deploy",
                       "kvctl lock locks/report --wait-timeout 10s -E 0 -- ./report.sh"},
          .min_arguments = 2,
          .max_arguments = CommandSpec::kAnyNumber,
          .runs_command = true,
          .choices = "KEY FILE",
          .options = {
              {"wait", 0, "", "", "wait for the lock, even during an outage"},
              {"wait-timeout", 0, "DUR", "", "like --wait, but give up after DUR"},
              {"conflict-exit-code", 'E', "N", "", "exit code if the lock is taken (default 4)"},
              {"wait-for-children", 0, "", "", "hold the lock until all children exit too"},
              {"ttl", 0, "TTL", "", "lock's lifetime if kvctl dies (default 10s)"},
              kKeyEncoding}};
}

}  // namespace kvd::kvctl
