// Runs a transaction function until it has no conflict, and settles its unknown outcome.

#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "client/codec/own_errors.h"
#include "client/core/core.h"
#include "client/transactions/transaction_run.h"
#include "common/bytes.h"
#include "common/random.h"

namespace kvd::client {
namespace {

// Up to 1, 2, 4 and then 8 times as long as the run took.
Duration PauseAfterConflict(int runs, Duration took) {
  constexpr int kMostPauseDoublings = 3;
  constexpr Duration kLongestConflictPause = std::chrono::milliseconds(500);
  const Duration longest =
      std::min(took * (1 << std::min(runs - 1, kMostPauseDoublings)), kLongestConflictPause);
  Random random(static_cast<uint64_t>(took.count()));
  return Duration(static_cast<int64_t>(random.Between(0, static_cast<uint64_t>(longest.count()))));
}

Error TooManyConflicts(const TransactAnswer& last, int runs) {
  const std::string often = runs == 1 ? "once, and" : fmt::format("{} times, and each time", runs);
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kOverloaded,
          .message = fmt::format("the transaction ran {} another write came "
                                 "first, last {} {}; not written; allow it more time",
                                 often, last.range_failed ? "in the range from" : "of key",
                                 Quoted(last.failed_key)),
          .metadata = {{"conflicts", std::to_string(runs)}},
          .timed_out = true};
}

}  // namespace

Result<TransactAnswer> Client::Transact(const std::function<void(Transaction&)>& function,
                                        CallOptions options) const {
  const TimeLimit limit(options.timeout.value_or(core_->timeout()));
  Reservation reservation(*core_, limit);
  TransactionRun::Expected expected;
  for (int runs = 1;; ++runs) {
    const Duration began = limit.elapsed();
    TransactionRun run(*core_, limit, reservation);
    Result<TransactAnswer> answer = run.Execute(function, expected);
    if (!answer.ok() || answer->written()) return answer;

    // Reads that could not be confirmed are repeated as one read, which needs no confirmation. If
    // that does not help, the function chooses keys by what it reads, and has to reserve them.
    const bool only_rereads = !answer->range_failed && !run.has_sent_commit() && runs == 1;
    const bool reserves = answer->range_failed ? reservation.is_possible_for_ranges()
                                               : !only_rereads && reservation.is_possible();
    expected = {};
    if (reserves || !run.has_sent_commit()) expected.keys = run.ReadKeys();
    if (reserves) reservation.OnConflict(expected.keys);
    if (answer->range_failed && reserves) {
      expected.ranges = run.scanned_ranges();
      reservation.OnRangeFailed(expected.ranges);
    } else if (answer->range_failed) {
      run.Release();  // Keys do not help against a conflict in a range, so they are free meanwhile.
    }
    if (only_rereads && limit.Allows(Retry::kLeastTime)) continue;

    // A run that reserves waits for its turn at the nodes instead.
    const Duration took = limit.elapsed() - began;
    const Duration pause = reserves ? Duration::zero() : PauseAfterConflict(runs, took);
    // A commit that is cut short would have an unknown outcome.
    if (!limit.Allows(pause + 2 * took + Retry::kLeastTime)) {
      run.Release();
      return TooManyConflicts(*answer, runs);
    }
    std::this_thread::sleep_for(pause);
  }
}

Result<bool> Client::Settle(const Error& unknown, CallOptions options) const {
  if (!unknown.commit) {
    return BadRequest(
        "the error has no commit that can be sent again; only the unknown outcome of a transaction "
        "function has one, unless the cluster has forgotten it");
  }
  const Op op{.options = {options.timeout, unknown.commit->id}};
  *op.request->mutable_transact() = unknown.commit->request;
  const auto answer = core_->Execute<TransactAnswer>(op);
  if (answer.ok()) return answer->written();
  Error still_unknown = unknown;
  still_unknown.message = fmt::format(
      "the transaction's outcome is still unknown: {}; settle it again, or read its keys",
      answer.error().message);
  return still_unknown;
}

}  // namespace kvd::client
