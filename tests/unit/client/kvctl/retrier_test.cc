#include "client/kvctl/cli/retrier.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

class RetrierTest : public ::testing::Test {
 protected:
  static constexpr Duration kMoment = std::chrono::milliseconds(1);
  static constexpr Duration kHour = std::chrono::hours(1);

  static client::Error Refusal(Reason reason, std::string message = "refused") {
    return {.kind = client::ErrorKind::kRefused, .reason = reason, .message = std::move(message)};
  }

  Session SessionWith(Duration timeout, bool is_given) {
    Settings settings;
    settings.client.timeout = timeout;
    settings.timeout_given = is_given;
    return {settings, console_};
  }

  // How many calls it makes if the first two fail with `error`.
  int CountCalls(RetryOn retry_on, const client::Error& error) {
    int calls = 0;
    (void)Retrier(endless_, {.retry_on = retry_on}).Run([&]() -> client::Result<int> {
      if (++calls <= 2) return error;
      return calls;
    });
    return calls;
  }

  MemoryConsole console_;
  const Session endless_ = SessionWith(Duration::zero(), /*is_given=*/false);
  const client::Error outage_ = Refusal(Reason::kNoMajority);
};

TEST_F(RetrierTest, ThePolicySaysWhichErrorsAreRepeated) {
  EXPECT_EQ(CountCalls(RetryOn::kTransient, outage_), 3);
  EXPECT_EQ(CountCalls(RetryOn::kTransient, Refusal(Reason::kDiskFull)), 3);
  EXPECT_EQ(CountCalls(RetryOn::kTransient, Refusal(Reason::kKeyTooLarge)), 1);
  EXPECT_EQ(CountCalls(RetryOn::kTransient, Refusal(Reason::kDataDamaged)), 1);
  EXPECT_EQ(CountCalls(RetryOn::kAllButPermanent, Refusal(Reason::kDataDamaged)), 3);
  EXPECT_EQ(CountCalls(RetryOn::kAllButPermanent, Refusal(Reason::kNodeTooOld)), 1);
  const client::Error unknown{.kind = client::ErrorKind::kOutcomeUnknown,
                              .reason = Reason::kNoMajority};
  EXPECT_EQ(CountCalls(RetryOn::kTransient, unknown), 1);
  EXPECT_EQ(CountCalls(RetryOn::kAllButPermanent, unknown), 3);
}

TEST_F(RetrierTest, TheUsersTimeoutReplacesTheLimitOfThePolicy) {
  const RetryPolicy policy{.pause = kMoment, .give_up_after = Duration::zero()};
  Retrier by_default(endless_, policy);
  EXPECT_EQ(by_default.PauseAfter(outage_).exit_code(), ExitCode::kRefused);
  EXPECT_TRUE(by_default.ran_out_of_time());
  const Session given = SessionWith(kHour, /*is_given=*/true);
  EXPECT_TRUE(Retrier(given, policy).PauseAfter(outage_).ok());
}

TEST_F(RetrierTest, APollThatTheDeadlineCutsShortDoesNotHideTheObstacle) {
  Session session = SessionWith(std::chrono::milliseconds(200), /*is_given=*/true);
  Retrier retrier(session, {.pause = kHour});
  int polls = 0;
  const Result<> ended = retrier.Await([&](Duration /*timeout*/) -> PollResult {
    if (++polls > 1) return client::Error{.kind = client::ErrorKind::kTimedOut};
    session.StartClock();
    return PollResult::NotYet(NotDoneInTime("n2 is down"));
  });
  EXPECT_EQ(ended.status().message, "n2 is down");
  EXPECT_TRUE(retrier.ran_out_of_time());
}

TEST_F(RetrierTest, OnlyAnUnbrokenSilenceEndsAWait) {
  const client::Error silence{.kind = client::ErrorKind::kUnreachable};
  Retrier retrier(endless_, {.max_unreachable = kMoment});
  EXPECT_TRUE(retrier.CheckRetryable(silence).ok());
  std::this_thread::sleep_for(kMoment);
  EXPECT_TRUE(retrier.CheckRetryable(outage_).ok());
  EXPECT_TRUE(retrier.CheckRetryable(silence).ok());
  std::this_thread::sleep_for(kMoment);
  EXPECT_EQ(retrier.CheckRetryable(silence).exit_code(), ExitCode::kUnreachable);
  EXPECT_FALSE(retrier.ran_out_of_time());
}

TEST_F(RetrierTest, ACallbackEndsALongPauseThatOutlastsTheTimeout) {
  const Session late = SessionWith(kMoment, /*is_given=*/true);
  std::this_thread::sleep_for(kMoment);
  std::vector<std::string> causes;
  const auto on_wait = [&](std::string_view cause, Duration /*waited*/) {
    causes.emplace_back(cause);
    return ExitWith(causes.size() < 2 ? ExitCode::kDone : ExitCode::kError);
  };
  Retrier retrier(late, {.pause = kHour, .outlasts_timeout = true}, {.on_wait = on_wait});
  EXPECT_EQ(retrier.PauseAfter(outage_).exit_code(), ExitCode::kError);
  EXPECT_EQ(causes, std::vector<std::string>(2, "refused"));
}

TEST_F(RetrierTest, ACallGetsWhatIsLeftWithinTheBoundsOfThePolicy) {
  const RetryPolicy policy{.call_timeout = kHour, .min_call_timeout = std::chrono::seconds(1)};
  EXPECT_EQ(CallTimeout(endless_, policy), kHour);
  EXPECT_EQ(CallTimeout(SessionWith(kMoment, /*is_given=*/true), policy), std::chrono::seconds(1));
  EXPECT_LE(CallTimeout(SessionWith(kHour / 2, /*is_given=*/true), policy), kHour / 2);
}

}  // namespace
}  // namespace kvd::kvctl
