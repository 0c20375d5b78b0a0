// The one way in which kvctl waits. A Retrier repeats a call through an outage, or polls until a
// condition holds. Its policy says how long each call and each pause take, and when to give up.
//
//   Retrier retrier(session, kPolicy, {.on_wait = show_progress});
//   auto status = retrier.Run([&](Duration timeout) { return cluster.GetStatus({timeout}); });
//   Result<> ready = retrier.Await([&](Duration timeout) -> PollResult {
//     const auto status = cluster.GetStatus({timeout});
//     if (!status.ok()) return status.error();
//     return IsReady(*status) ? PollResult::Done() : PollResult::NotYet(WhyNot(*status));
//   });
//
// Ctrl-C ends the process during a wait as at any other time, so LastWords says where it stands. A
// command that holds an Interruption ends the wait by returning a failure from `on_wait`.
//
// Threading: confined to one thread. It only reads the session's settings and clock.
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/functional/function_ref.h"
#include "client/error.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "common/clock.h"

namespace kvd::kvctl {

// Which errors are repeated. The table in exit_code.cc classifies them.
enum class RetryOn : uint8_t { kTransient, kAllButPermanent };

struct RetryPolicy {
  // The timeout of one call. It shrinks to the time that the command has left, but not below
  // `min_call_timeout`, because a call that is cut short looks like an outage.
  Duration call_timeout{};
  Duration min_call_timeout{};

  Duration pause{};  // The time between two calls.

  // How long to try if the user has not given --timeout. If this is unset, or if the user has given
  // one, the wait ends with the session's time. Session::StartClock() restarts that time.
  std::optional<Duration> give_up_after{};

  // The wait also ends when no node has been reachable for this long, whatever --timeout says.
  std::optional<Duration> max_unreachable{};

  RetryOn retry_on = RetryOn::kTransient;

  // If this is set, the session's time does not end the wait. `on_wait` must then end it.
  bool outlasts_timeout = false;
};

// The timeout for a call that is made now under `policy`.
[[nodiscard]] Duration CallTimeout(const Session& session, const RetryPolicy& policy);

// What one poll of Retrier::Await() has found.
class PollResult {
 public:
  // The condition holds.
  [[nodiscard]] static PollResult Done() { return PollResult(Ok()); }

  // The condition does not hold yet. Await() fails with `why` if its time is up.
  [[nodiscard]] static PollResult NotYet(Failure why) {
    return PollResult(Pending{std::move(why)});
  }

  // Further polls are useless, and Await() fails with `failure` at once.
  [[nodiscard]] static PollResult Fail(Failure failure) {
    return PollResult(Result<>(std::move(failure)));
  }

  // The poll's call has failed, and the policy decides whether to repeat it. Implicit, so that a
  // poll can return the error directly.
  PollResult(const client::Error& error) : held_(std::in_place_type<client::Error>, error) {}

 private:
  friend class Retrier;

  struct Pending {
    Failure why;
  };

  explicit PollResult(Result<> end) : held_(std::in_place_type<Result<>>, std::move(end)) {}
  explicit PollResult(Pending pending) : held_(std::in_place_type<Pending>, std::move(pending)) {}

  std::variant<Result<>, Pending, client::Error> held_;
};

// Each callback may be empty.
struct RetryCallbacks {
  // Called once for each error that is going to be repeated. A failure ends the wait instead.
  std::function<Result<>(const client::Error& error)> on_error{};

  // Called when a pause begins, every 100 ms during it, and when it ends. `cause` is the message of
  // the last error or NotYet(), and `waited` is the age of the wait. A failure ends the wait.
  std::function<Result<>(std::string_view cause, Duration waited)> on_wait{};

  // Turns the error that ends a wait into the command's failure. The default is FromError().
  std::function<Failure(const client::Error& error)> describe{};
};

class Retrier {
 public:
  Retrier(const Session& session, const RetryPolicy& policy, RetryCallbacks callbacks = {});

  // Calls `poll` at once, and then after each pause, until it returns Done() or the wait ends. When
  // the time is up, this fails with the last NotYet() or error. An error of the very last poll
  // counts only if there is nothing earlier, because the deadline has probably cut that poll short.
  Result<> Await(absl::FunctionRef<PollResult(Duration timeout)> poll);

  // Repeats `call` until it succeeds or the wait ends. `call` takes a timeout, or nothing if it has
  // its own, and returns a client::Result<T>. This returns a Result<T>.
  template <std::invocable<Duration> Call>
  auto Run(const Call& call) {
    using Answer = std::remove_cvref_t<decltype(*call(Duration()))>;
    std::optional<Answer> answer;
    const Result<> ended = Await([&](Duration timeout) -> PollResult {
      auto got = call(timeout);
      if (!got.ok()) return got.error();
      answer.emplace(*std::move(got));
      return PollResult::Done();
    });
    return answer ? Result<Answer>(*std::move(answer)) : Result<Answer>(ended.status());
  }
  template <std::invocable Call>
  auto Run(const Call& call) {
    return Run([&call](Duration /*timeout*/) { return call(); });
  }

  // Whether the last wait has failed because its time was up, by --timeout or `give_up_after`.
  [[nodiscard]] bool ran_out_of_time() const { return ran_out_of_time_; }

  // The rest is for callers with a loop of their own, such as one that has many calls in flight.

  // Fails if `error` ends the wait. Otherwise pauses, and the caller then repeats its call.
  Result<> PauseAfter(const client::Error& error);

  // Fails if the policy does not repeat `error`. This neither pauses nor checks the time left.
  Result<> CheckRetryable(const client::Error& error);

  // Begins a new wait. Call it after each success. Await() and Run() call it when they begin.
  void Reset();

  [[nodiscard]] Duration call_timeout() const { return CallTimeout(session_, policy_); }

 private:
  using Time = std::chrono::steady_clock::time_point;

  [[nodiscard]] bool CheckTimeIsUp();
  [[nodiscard]] Failure Describe(const PollResult& obstacle) const;
  Result<> ReportAndPause(const client::Error& error);
  Result<> Pause(std::string_view cause);

  const Session& session_;
  RetryPolicy policy_;
  RetryCallbacks callbacks_;
  Time began_at_ = std::chrono::steady_clock::now();
  std::optional<Time> unreachable_since_;
  bool ran_out_of_time_ = false;
};

}  // namespace kvd::kvctl
