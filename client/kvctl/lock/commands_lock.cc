#include "client/kvctl/lock/commands_lock.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "client/files/file.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/lock/supervised_command.h"
#include "client/kvctl/term/interrupt.h"
#include "client/lock.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// What the command line asks for.
struct LockRequest {
  std::string key{};
  client::LockOptions options{};
  std::string_view limit{};  // The option that ends the wait; empty: it does not wait.
  ExitCode if_held = ExitCode::kNotWritten;
};

std::optional<Failure> TakeLockTtl(const CommandLine& line, LockRequest& request) {
  const std::string* text = line.Value("ttl");
  if (text == nullptr) return std::nullopt;
  const auto ttl = ParseTtl(*text);
  if (!ttl.ok()) return UsageFailure("--ttl: " + Message(ttl.status()));
  if (*ttl < std::chrono::milliseconds(100)) {
    return UsageFailure(fmt::format("--ttl: {} is too short to renew a lock; give 100ms or more",
                                    config::InQuotes(*text)));
  }
  request.options.ttl = *ttl;
  return std::nullopt;
}

std::optional<Failure> TakeLockWait(const CommandLine& line, LockRequest& request) {
  if (line.Has("wait")) {
    request.options.wait = Duration::max();
    request.limit = "--timeout";
  }
  const std::string* text = line.Value("wait-timeout");
  if (text == nullptr) return std::nullopt;
  const auto wait = config::ParseDuration(*text);
  if (!wait.ok()) return UsageFailure("--wait-timeout: " + Message(wait.status()));
  request.options.wait = *wait;
  request.limit = "--wait-timeout";
  return std::nullopt;
}

std::optional<Failure> TakeConflictCode(const CommandLine& line, LockRequest& request) {
  const std::string* text = line.Value("conflict-exit-code");
  if (text == nullptr) return std::nullopt;
  const auto code = config::ParseNumber(*text);
  if (!code.ok() || *code > UINT8_MAX) {
    return UsageFailure(
        fmt::format("--conflict-exit-code: {} is not 0 to 255", config::InQuotes(*text)));
  }
  request.if_held = static_cast<ExitCode>(*code);
  return std::nullopt;
}

std::variant<LockRequest, Failure> LockRequestOf(const Session& session, const CommandLine& line) {
  auto key = KeyOf(line.arguments[0], line);
  if (auto* failure = std::get_if<Failure>(&key)) return std::move(*failure);
  LockRequest request{.key = std::get<std::string>(std::move(key))};
  request.options.holder = fmt::format("{} pid {}", session.settings().asked_by, getpid());
  for (auto* take : {&TakeLockTtl, &TakeLockWait, &TakeConflictCode}) {
    if (auto failure = take(line, request)) return *std::move(failure);
  }
  return request;
}

struct Holder {
  std::string text;  // 'lock "job" is held by ...'
  bool is_plain_key = false;
};

Holder FindHolder(const client::Client& cluster, const std::string& key) {
  const auto get = cluster.Get(key, {.timeout = std::chrono::seconds(1)});
  const std::string held = fmt::format("lock {} is held by ", ShowKey(key));
  if (!get.ok() || !get->entry) return {held + "somebody else"};
  if (get->expires) return {held + ShowKey(get->entry->value)};
  return {held + "a key that never expires; choose another name", /*is_plain_key=*/true};
}

ExitCode ReportHeld(Session& session, const LockRequest& request) {
  if (request.if_held == ExitCode::kDone && session.settings().quiet) return ExitCode::kDone;
  auto [message, is_plain_key] = FindHolder(*session.Cluster(), request.key);
  if (!is_plain_key) {
    const std::string_view limit = session.IsOutOfTime() ? "--timeout" : request.limit;
    message +=
        request.limit.empty() ? "; --wait waits for it" : fmt::format(", and {} is over", limit);
  }
  return session.Fail({.exit_code = request.if_held, .reason = "LOCK_HELD", .message = message});
}

// Says what a wait is for once it has lasted a second, and again when that changes.
class WaitReporter {
 public:
  WaitReporter(Session& session, const std::string& key) : session_(session), key_(key) {}

  void operator()(const std::optional<client::Error>& outage) {
    if (waited_.Elapsed() < std::chrono::seconds(1) || is_outage_ == outage.has_value()) return;
    is_outage_ = outage.has_value();
    session_.Note(outage ? "waiting for the cluster: " + outage->message
                         : "waiting: " + FindHolder(*session_.Cluster(), key_).text);
  }

 private:
  Session& session_;
  const std::string& key_;
  Stopwatch waited_;
  std::optional<bool> is_outage_;  // As it was told.
};

// With the exit codes of shells.
Failure CannotRun(const std::string& program, int error) {
  return {.exit_code = static_cast<ExitCode>(error == ENOENT ? 127 : 126),
          .reason = "CANNOT_RUN",
          .message = fmt::format("run {}: {}", program, Message(files::ErrnoStatus(error)))};
}

// A lock counts as lost with a tenth of its TTL left. That leaves time to end the command before
// the next holder begins.
SupervisedCommand LockedCommand(const Session& session, const CommandLine& line, Version token,
                                Duration ttl) {
  return {.words = {line.arguments.begin() + 1, line.arguments.end()},
          .variable = fmt::format("KVCTL_LOCK_TOKEN={}", token),
          .reads_input = !session.in_script(),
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

// `lost` is read only after the lock and its thread are gone.
ExitCode RunAndRelease(Session& session, const CommandLine& line, std::optional<client::Lock>& lock,
                       Duration ttl, const std::string& lost) {
  const auto time_to_run = [&] {
    return session.IsOutOfTime() ? Duration::zero() : std::min(lock->time_left(), ttl / 2);
  };
  const auto [end, is_interrupted] =
      RunSupervised(LockedCommand(session, line, lock->token(), ttl), time_to_run);
  const bool was_held = lock->held();
  const auto released = lock->Release();
  lock.reset();
  if (is_interrupted) EndBySignal(SIGINT);

  if (end.kind == CommandEnd::Kind::kNotStarted) {
    return session.Fail(CannotRun(line.arguments[1], end.number));
  }
  const bool was_ended = end.kind == CommandEnd::Kind::kEnded;
  if (!was_held || (released.ok() && !*released)) return session.Fail(LockIsLost(lost, was_ended));
  if (!released.ok()) session.Note("the lock stays until it expires: " + released.error().message);
  if (end.kind == CommandEnd::Kind::kKilled) return static_cast<ExitCode>(128 + end.number);
  if (!was_ended) return static_cast<ExitCode>(end.number);
  if (!session.IsOutOfTime()) {
    return session.Fail(LockIsLost(lost + ": kvctl was suspended", was_ended));
  }
  Failure late = NotDoneInTime();
  late.message += "; the command was ended";
  return session.Fail(late);
}

ExitCode AcquireAndRun(Session& session, const CommandLine& line, const LockRequest& request) {
  client::LockOptions options = request.options;
  options.on_wait = WaitReporter(session, request.key);
  const Stopwatch looking;
  LookAround(session);
  if (options.wait > Duration::zero()) {
    // A wait of less than a second would leave the first call its whole timeout.
    const Duration least = std::min<Duration>(options.wait, std::chrono::seconds(1));
    options.wait = std::min(std::max(options.wait - looking.Elapsed(), least),
                            session.TimeLeft().value_or(Duration::max()));
  }
  std::string lost = fmt::format("the lock {} is lost", ShowKey(request.key));
  options.on_lost = [&](const std::string& why) { lost = why; };
  auto lock = client::Lock::Acquire(*session.Cluster(), request.key, options);
  if (!lock.ok()) return session.Fail(NotAcquired(lock.error()));
  if (!*lock) return ReportHeld(session, request);
  return RunAndRelease(session, line, *lock, options.ttl, lost);
}

}  // namespace

ExitCode RunLocked(Session& session, const CommandLine& line) {
  // The timeout of the environment or a context is meant for requests, not for the user's command.
  if (!line.Has("timeout")) session.LiftTimeout();
  const auto request = LockRequestOf(session, line);
  if (const auto* failure = std::get_if<Failure>(&request)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  return AcquireAndRun(session, line, std::get<LockRequest>(request));
}

}  // namespace kvd::kvctl
