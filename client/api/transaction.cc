#include "client/transaction.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <thread>
#include <utility>

#include "client/engine/core.h"
#include "common/bytes.h"
#include "common/random.h"

namespace kvd::client {
namespace {

using std::chrono::steady_clock;

// After a conflict, the pause is up to 1, 2, 4, ... times as long as the run took.
constexpr int kMostPauseDoublings = 3;
constexpr Duration kLongestConflictPause = std::chrono::milliseconds(500);

Version VersionOf(const std::optional<Entry>& entry) {
  return entry ? entry->version : 0;
}

Error TooManyConflicts(const std::string& key, int runs) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kOverloaded,
          .message = fmt::format("the transaction ran {} times, and each time another write came "
                                 "first, last of key {}; not written; allow it more time",
                                 runs, Quoted(key)),
          .metadata = {{"conflicts", std::to_string(runs)}},
          .timed_out = true};
}

}  // namespace

Result<TransactAnswer> Client::Transact(const std::function<void(Transaction&)>& function,
                                        CallOptions options) const {
  const Duration timeout = options.timeout.value_or(core_->timeout());
  const auto begun = steady_clock::now();
  const auto deadline =
      timeout == Duration::zero() ? Transaction::Deadline::max() : begun + timeout;
  Random random(static_cast<uint64_t>(begun.time_since_epoch().count()));
  for (int runs = 1;; ++runs) {
    const auto run_begun = steady_clock::now();
    Transaction transaction(*this, deadline);
    function(transaction);
    Result<TransactAnswer> answer = transaction.Commit();
    if (!answer.ok() || answer->written()) return answer;
    const Duration took = steady_clock::now() - run_begun;
    const Duration longest =
        std::min(took * (1 << std::min(runs - 1, kMostPauseDoublings)), kLongestConflictPause);
    const Duration pause(
        static_cast<int64_t>(random.Between(0, static_cast<uint64_t>(longest.count()))));
    // A commit that is cut short would have an unknown outcome.
    if (steady_clock::now() + pause + 2 * took + Retry::kLeastTime >= deadline) {
      return TooManyConflicts(answer->failed_key, runs);
    }
    std::this_thread::sleep_for(pause);
  }
}

Result<std::optional<std::string>> Transaction::Get(std::string_view key) {
  auto values = GetMany({std::string(key)});
  if (!values.ok()) return values.error();
  return std::move(values->front());
}

Result<std::vector<std::optional<std::string>>> Transaction::GetMany(
    const std::vector<std::string>& keys) {
  std::set<std::string> unknown;
  for (const std::string& key : keys) {
    if (!written_.contains(key) && !read_.contains(key)) unknown.insert(key);
  }
  if (!error_ && !unknown.empty()) error_ = Fetch({unknown.begin(), unknown.end()});
  if (error_) return *error_;
  std::vector<std::optional<std::string>> values;
  for (const std::string& key : keys) {
    if (const auto own = written_.find(key); own != written_.end()) {
      values.push_back(own->second.value);
    } else {
      const std::optional<Entry>& entry = read_.at(key);
      values.push_back(entry ? std::optional(entry->value) : std::nullopt);
    }
  }
  return values;
}

std::optional<Error> Transaction::Fetch(const std::vector<std::string>& keys) {
  auto answers = client_.Read(keys, {TimeLeft()});
  if (!answers.ok()) return answers.error();
  ++moments_;
  for (size_t i = 0; i < keys.size(); ++i) read_.emplace(keys[i], std::move((*answers)[i].entry));
  return std::nullopt;
}

void Transaction::Put(std::string_view key, std::string_view value, Expiry expiry) {
  written_[std::string(key)] = {
      .key = std::string(key), .value = std::string(value), .expiry = expiry};
}

void Transaction::Delete(std::string_view key) {
  written_[std::string(key)] = {.key = std::string(key)};
}

Result<TransactAnswer> Transaction::Commit() const {
  if (error_) return *error_;
  if (written_.empty()) return ConfirmReads();
  if (steady_clock::now() >= deadline_) {
    return Error{.kind = ErrorKind::kTimedOut,
                 .message =
                     "the time of the transaction was up before its function returned; not "
                     "written; allow it more time",
                 .timed_out = true};
  }
  std::vector<BatchItem> items;
  for (const auto& [key, item] : written_) {
    items.push_back(item);
    const auto read = read_.find(key);
    if (read != read_.end()) items.back().if_version = VersionOf(read->second);
  }
  for (const auto& [key, entry] : read_) {
    if (written_.contains(key)) continue;
    items.push_back(
        {.key = key, .if_version = VersionOf(entry), .action = BatchItem::Action::kCheck});
  }
  return client_.Transact(items, {.timeout = TimeLeft()});
}

// Reports a key that has changed as a failed condition.
Result<TransactAnswer> Transaction::ConfirmReads() const {
  if (moments_ <= 1) return TransactAnswer{};
  std::vector<std::string> keys;
  for (const auto& [key, entry] : read_) keys.push_back(key);
  const auto now = client_.core_->Execute<std::vector<GetAnswer>>(
      Op::Read(keys, /*omit_values=*/true, {TimeLeft()}));
  if (!now.ok()) return now.error();
  for (size_t i = 0; i < keys.size(); ++i) {
    const Version version = VersionOf((*now)[i].entry);
    if (version != VersionOf(read_.at(keys[i]))) return TransactAnswer{version, keys[i], {}};
  }
  return TransactAnswer{};
}

// Zero would mean no limit.
Duration Transaction::TimeLeft() const {
  if (deadline_ == Deadline::max()) return Duration::zero();
  return std::max<Duration>(deadline_ - steady_clock::now(), Retry::kLeastTime);
}

}  // namespace kvd::client
