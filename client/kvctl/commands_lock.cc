#include "client/kvctl/commands_lock.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <string>
#include <variant>

#include "client/files/file.h"
#include "client/kvctl/arguments.h"
#include "client/kvctl/follow.h"
#include "client/kvctl/render_entry.h"
#include "client/kvctl/supervised_command.h"
#include "client/kvctl/ttl.h"
#include "client/lock.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

std::variant<client::LockOptions, Failure> LockOptionsOf(const Session& session,
                                                         const CommandLine& line) {
  client::LockOptions options;
  options.holder = fmt::format("{} pid {}", session.settings().asked_by, getpid());
  if (const std::string* text = line.Value("ttl")) {
    const auto ttl = ParseTtl(*text);
    if (!ttl.ok()) return UsageFailure("--ttl: " + Message(ttl.status()));
    if (*ttl < std::chrono::milliseconds(100)) {
      return UsageFailure(fmt::format("--ttl: {} is too short to renew a lock; give 100ms or more",
                                      config::InQuotes(*text)));
    }
    options.ttl = *ttl;
  }
  return options;
}

Failure LockIsHeld(const client::Client& cluster, const std::string& key, bool has_waited) {
  const auto get = cluster.Get(key, {.timeout = std::chrono::seconds(1)});
  const bool is_known = get.ok() && get->entry;
  std::string message =
      fmt::format("lock {} is held by {}{}", ShowKey(key),
                  is_known ? ShowKey(get->entry->value) : "somebody else",
                  has_waited ? ", and --timeout is over" : "; --wait waits for it");
  if (is_known && !get->expires) {
    message = fmt::format("lock {} is held by a key that never expires; choose another name",
                          ShowKey(key));
  }
  return {.exit_code = ExitCode::kNotWritten, .reason = "LOCK_HELD", .message = message};
}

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
          .grace = ttl / 20};
}

Failure LockIsLost(const std::string& what, bool was_ended) {
  return {
      .exit_code = ExitCode::kDegraded,
      .reason = "LOCK_LOST",
      .message = what + (was_ended ? "; the command was ended" : "; the command ran to its end")};
}

ExitCode AcquireAndRun(Session& session, const CommandLine& line, const std::string& key,
                       client::LockOptions options) {
  LookAround(session);
  if (line.Has("wait")) options.wait = session.TimeLeft().value_or(Duration::max());
  // Read only after the lock and its thread are gone.
  std::string lost = fmt::format("the lock {} is lost", ShowKey(key));
  options.on_lost = [&](const std::string& why) { lost = why; };
  auto acquired = client::Lock::Acquire(*session.Cluster(), key, options);
  if (!acquired.ok()) {
    Failure failure = FromError(acquired.error());
    if (failure.exit_code == ExitCode::kOutcomeUnknown) {
      failure.message =
          acquired.error().message + ". The command was not run; try again with --wait";
    }
    return session.Fail(failure);
  }
  std::optional<client::Lock>& lock = *acquired;
  if (!lock) return session.Fail(LockIsHeld(*session.Cluster(), key, line.Has("wait")));

  const auto time_to_run = [&] {
    if (session.IsOutOfTime()) return Duration::zero();
    return std::min(lock->time_left(), Duration(options.ttl) / 2);
  };
  const CommandEnd end =
      RunSupervised(LockedCommand(session, line, lock->token(), options.ttl), time_to_run);
  const bool was_held = lock->held();
  const auto released = lock->Release();
  lock.reset();

  if (end.kind == CommandEnd::Kind::kNotStarted) {
    return session.Fail(CannotRun(line.arguments[1], end.number));
  }
  const bool was_ended = end.kind == CommandEnd::Kind::kEnded;
  if (!was_held || (released.ok() && !*released)) {
    return session.Fail(LockIsLost(lost, was_ended));
  }
  if (!released.ok()) session.Note("the lock stays until it expires: " + released.error().message);
  if (!was_ended) return static_cast<ExitCode>(end.number);
  if (!session.IsOutOfTime())
    return session.Fail(LockIsLost(lost + ": kvctl was suspended", was_ended));
  Failure late = NotDoneInTime();
  late.message += "; the command was ended";
  return session.Fail(late);
}

}  // namespace

ExitCode RunLocked(Session& session, const CommandLine& line) {
  // The timeout of the environment or a context is meant for requests, not for the user's command.
  if (!line.Has("timeout")) session.LiftTimeout();
  const auto key = KeyOf(line.arguments[0], line);
  if (const auto* failure = std::get_if<Failure>(&key)) return session.Fail(*failure);
  const auto options = LockOptionsOf(session, line);
  if (const auto* failure = std::get_if<Failure>(&options)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  return AcquireAndRun(session, line, std::get<std::string>(key),
                       std::get<client::LockOptions>(options));
}

}  // namespace kvd::kvctl
