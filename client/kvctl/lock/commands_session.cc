// session: keeps keys alive while a command runs, or until a signal comes.

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/lock/commands.h"
#include "client/kvctl/lock/supervised_command.h"
#include "client/kvctl/term/interrupt.h"
#include "client/session.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

struct SessionRequest {
  std::map<std::string, std::string> values{};
  std::vector<std::string> command{};
  std::chrono::milliseconds ttl = client::SessionOptions().ttl;
};

Result<SessionRequest> SessionRequestOf(const CommandLine& line) {
  SessionRequest request;
  for (size_t i = 0; i < line.arguments.size(); ++i) {
    const std::string& word = line.arguments[i];
    if (i >= line.arguments_before_dashes.value_or(SIZE_MAX)) {
      request.command.push_back(word);
      continue;
    }
    const size_t equals = word.find('=');
    if (equals == 0 || equals == std::string::npos) {
      return UsageFailure(fmt::format("session: {} is not KEY=VALUE; a command goes after --",
                                      config::InQuotes(word)));
    }
    KVD_ASSIGN_OR_RETURN(const std::string key, KeyOf(word.substr(0, equals), line));
    request.values[key] = word.substr(equals + 1);
  }
  if (request.values.empty()) return UsageFailure("session: no key; give KEY=VALUE before --");
  if (line.arguments_before_dashes && request.command.empty()) {
    return UsageFailure("session: no command after --; give one, or leave -- out");
  }
  KVD_RETURN_IF_ERROR(TakeOption(line, "ttl", ParseTtl, request.ttl));
  if (request.ttl >= std::chrono::milliseconds(100)) return request;
  return UsageFailure("--ttl is too short to renew the keys; give 100ms or more");
}

// Takes the reports of the renewal thread, for the main thread to print.
class SessionWarnings {
 public:
  client::SessionOptions OptionsWith(std::chrono::milliseconds ttl) {
    return {.ttl = ttl,
            .on_dropped =
                [this](const std::string& key) {
                  Warn(kDropped, "somebody else has written or deleted the key " + ShowKey(key) +
                                     ", so it is not renewed any more");
                },
            .on_restored =
                [this](const std::string& key) {
                  Warn("KEY_RESTORED", "the key " + ShowKey(key) + " had expired, and is back");
                },
            .on_error =
                [this](const client::Error& error) {
                  if (since_outage_ && since_outage_->Elapsed() < std::chrono::minutes(1)) return;
                  since_outage_.emplace();
                  Warn("OUTAGE", "the keys are not being renewed: " + error.message);
                }};
  }

  void Print(Session& session) {
    const absl::MutexLock lock(&mu_);
    for (const auto& [reason, message] : std::exchange(untold_, {})) {
      session.Warn(reason, message);
      if (reason == kDropped) ++dropped_;
    }
  }

  [[nodiscard]] size_t dropped() const { return dropped_; }

 private:
  static constexpr std::string_view kDropped = "KEY_DROPPED";

  void Warn(std::string_view reason, std::string message) {
    const absl::MutexLock lock(&mu_);
    untold_.emplace_back(reason, std::move(message));
  }

  absl::Mutex mu_;
  std::vector<std::pair<std::string_view, std::string>> untold_ ABSL_GUARDED_BY(mu_);
  std::optional<Stopwatch> since_outage_;  // Only for the renewal thread.
  size_t dropped_ = 0;
};

class SessionRun {
 public:
  SessionRun(Session& session, SessionRequest request)
      : session_(session), request_(std::move(request)) {}

  Result<> Run() {
    auto keys = client::Session::Open(session_.cluster(), warnings_.OptionsWith(request_.ttl));
    if (!keys.ok()) return keys.error();
    Result<> ended = PutAndHold(*keys);
    const auto closed = keys->Close();
    warnings_.Print(session_);
    if (!closed.ok()) session_.Note(closed.error().message);
    if (is_interrupted_) EndBySignal(SIGINT);
    if (interruption_.asked()) interruption_.EndProcess();
    return ended;
  }

 private:
  Result<> PutAndHold(const client::Session& keys) {
    for (const auto& [key, value] : request_.values) {
      const auto put = keys.Put(key, value, {.timeout = session_.TimeLeft()});
      if (!put.ok()) return WithSuffix(FromError(put.error()), "; the session has ended");
      if (interruption_.asked()) return Ok();
    }
    return request_.command.empty() ? Hold() : RunCommand();
  }

  Result<> Hold() {
    session_.Note("the keys are written, and stay until kvctl ends");
    while (!interruption_.asked() && !session_.IsOutOfTime()) {
      Rest(session_, std::chrono::milliseconds(100));
      warnings_.Print(session_);
      if (warnings_.dropped() < request_.values.size()) continue;
      return Failure{.exit_code = ExitCode::kDegraded,
                     .reason = "KEY_DROPPED",
                     .message = "the session has no key left; check who else writes these keys"};
    }
    return Ok();
  }

  Result<> RunCommand() {
    const auto time_to_run = [&] {
      warnings_.Print(session_);
      const Duration unlimited = std::chrono::hours(24) * 365;
      return session_.IsOutOfTime() ? Duration::zero() : session_.TimeLeft().value_or(unlimited);
    };
    const SupervisedEnd ran =
        RunSupervised({.words = request_.command,
                       .input = session_.in_script() ? std::nullopt : std::optional(STDIN_FILENO),
                       .grace = std::chrono::seconds(1)},
                      time_to_run);
    is_interrupted_ = ran.is_interrupted;
    return ResultOfEnd(request_.command[0], ran.end);
  }

  Session& session_;
  const SessionRequest request_;
  SessionWarnings warnings_;
  const Interruption interruption_;
  bool is_interrupted_ = false;  // Ctrl-C has ended the command.
};

Result<> HoldSession(Session& session, const CommandLine& line) {
  // A timeout from an environment variable or a context is for RPCs, not for the user's command.
  if (!line.Has("timeout")) session.LiftTimeout();
  KVD_ASSIGN_OR_RETURN(SessionRequest request, SessionRequestOf(line));
  KVD_RETURN_IF_ERROR(session.Connect());
  return SessionRun(session, std::move(request)).Run();
}

}  // namespace

CommandSpec SessionCommand() {
  return {.name = "session",
          .run = HoldSession,
          .usage = "KEY=VALUE... [--ttl TTL] [-- COMMAND [ARGUMENT...]]",
          .text = "keep keys alive while a command runs",
          .more =
              "Writes the keys, renews their TTL while COMMAND runs, and deletes them\n"
              "afterwards. Use it, for example, to register a service for as long as it runs.\n"
              "In each argument, the first = separates the key from the value.\n"
              "\n"
              "Keys that expire during an outage are written again automatically. If another\n"
              "client writes or deletes one of the keys, kvctl warns and stops renewing it.\n"
              "\n"
              "Signals are forwarded to COMMAND as in kvctl lock. kvctl exits with the exit\n"
              "code of COMMAND, or with code 12 if --timeout stops COMMAND. Without COMMAND,\n"
              "kvctl keeps the keys until it gets a signal or --timeout expires, and exits\n"
              "with code 12 if it has lost all of them. KVCTL_TIMEOUT does not end a session.",
          .examples = {"kvctl session workers/w1=10.0.0.5:80 --ttl 30s -- ./report.sh"},
          .min_arguments = 1,
          .max_arguments = CommandSpec::kAnyNumber,
          .choices = "VALUE",
          .options = {{"ttl", 0, "TTL", "", "keys' lifetime if kvctl dies (default 10s)"},
                      kKeyEncoding}};
}

}  // namespace kvd::kvctl
