#include "client/kvctl/replicate/comparer.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/replicate/second_cluster.h"
#include "client/kvctl/term/layout.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "client/kvctl/watch/outage_notes.h"
#include "client/scan.h"
#include "common/database_prefix.h"

namespace kvd::kvctl {
namespace {

// With this many suspects, or bytes of their keys, the scans pause until those are read again.
constexpr size_t kMostSuspects = 20'000;
constexpr size_t kMostSuspectBytes = size_t{4} << 20U;

// With this many differences the result is certain, and a pause for each further batch of suspects
// would only make the count more exact.
constexpr uint64_t kEnoughDifferences = 1000;

constexpr size_t kKeysPerReread = 250;
constexpr size_t kBytesPerReread = size_t{4} << 20U;
constexpr Duration kComparePause = std::chrono::milliseconds(100);

using RereadEntries = std::vector<std::optional<client::ScanEntry>>;

// One of the two clusters, and its place in the scan.
class ComparedCluster {
 public:
  ComparedCluster(Session& command, Session& own, const char* name, const std::string& prefix)
      : command_(command), own_(own), outage_(command, name), prefix_(prefix) {}

  [[nodiscard]] const EntryPage& page() const { return page_; }
  [[nodiscard]] UnixMillis Now() const { return clock_.Now(); }

  Result<> Open() {
    DiscoverNodes(own_);
    scan_.emplace(
        own_.cluster(), client::KeyRange{.prefix = prefix_},
        client::ScanOptions{
            .timeout = PageTimeout(command_), .limit = client::kMaxPageEntries, .atomic = false});
    return ReadClock();
  }

  Result<> ReadClock() {
    const auto ask = [&] { return own_.cluster().GetStatus({.timeout = PageTimeout(command_)}); };
    KVD_ASSIGN_OR_RETURN(const auto status, Fetch(ask));
    clock_ = ClusterClock(status);
    return Ok();
  }

  // Drops the entries up to the key `behind`, and takes the next page if none is left.
  Result<> Advance(const std::string& behind) {
    std::erase_if(page_.entries, [&](const client::ScanEntry& each) { return each.key <= behind; });
    while (page_.entries.empty() && !page_.is_last) {
      KVD_ASSIGN_OR_RETURN(auto next, Fetch([&] { return scan_->NextPage(); }));
      page_.is_last = !next;
      if (next) page_.entries = std::move(next->entries);
      std::erase_if(page_.entries,
                    [&](const auto& each) { return !PrefixCovers(prefix_, each.key); });
    }
    return Ok();
  }

  Result<RereadEntries> Reread(const std::vector<std::string>& keys) {
    return Fetch([&] { return GetAll(keys); });
  }

  Result<std::optional<client::ScanEntry>> ReadHashed(const std::string& key) {
    const auto on_page = [&] {
      outage_.OnSuccess();
      return command_.IsOutOfTime() ? NotDoneInTime() : Ok();
    };
    return WholeKeyReader(own_, NewRetrier(), on_page).ReadHashed(key);
  }

 private:
  [[nodiscard]] client::Result<RereadEntries> GetAll(const std::vector<std::string>& keys) const {
    auto answers =
        own_.cluster().GetMany(keys, {.timeout = PageTimeout(command_), .atomic = false});
    RereadEntries entries(keys.size());
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!answers[i].ok()) return answers[i].error();
      client::GetAnswer answer = *std::move(answers[i]);
      if (!answer.entry) continue;
      entries[i] = {.key = keys[i],
                    .value = std::move(answer.entry->value),
                    .version = answer.entry->version,
                    .expires = answer.expires,
                    .has_parts = answer.entry->has_parts,
                    .root = std::move(answer.entry->root)};
    }
    return entries;
  }

  template <typename Call>
  auto Fetch(const Call& call) -> decltype(std::declval<Retrier>().Run(call)) {
    auto answer = NewRetrier().Run(call);
    if (answer.ok()) outage_.OnSuccess();
    return answer;
  }

  Retrier NewRetrier() {
    const auto on_error = [this](const client::Error& error) {
      outage_.OnError(error);
      outage_.WarnIfDue();
      return Ok();
    };
    const auto describe = [this](const client::Error& error) {
      return WithPrefix(outage_.subject() + ": ", BulkFailure(command_, error));
    };
    return {command_, kBulkPolicy, {.on_error = on_error, .describe = describe}};
  }

  Session& command_;
  Session& own_;
  OutageNotes outage_;
  const std::string prefix_;
  std::optional<client::ScanIterator> scan_;
  EntryPage page_{.is_last = false};
  ClusterClock clock_;
};

class Comparer {
 public:
  Comparer(Session& source, Session& target, const std::string& prefix, Duration lag)
      : session_(source),
        source_(source, source, "the source", prefix),
        target_(source, target, "the target", prefix),
        lag_(lag) {}

  Result<Comparison> Run() {
    KVD_RETURN_IF_ERROR(source_.Open());
    KVD_RETURN_IF_ERROR(target_.Open());
    for (std::optional<std::string> behind = ""; behind;) {
      KVD_RETURN_IF_ERROR(source_.Advance(*behind));
      KVD_RETURN_IF_ERROR(target_.Advance(*behind));
      MergedPages merged = MergePages(source_.page(), target_.page());
      found_.AddEqual(merged.equal);
      for (const EntryPair& pair : merged.unequal) KVD_RETURN_IF_ERROR(OnUnequal(pair));
      for (const EntryPair& pair : merged.undecided) KVD_RETURN_IF_ERROR(CompareParts(pair.key()));
      behind = std::move(merged.behind);
      KVD_RETURN_IF_ERROR(Tick());
    }
    KVD_RETURN_IF_ERROR(JudgeSuspects());
    WarnOfClocks();
    return found_;
  }

 private:
  [[nodiscard]] ClusterTimes Now() const { return {source_.Now(), target_.Now()}; }

  Result<> Tick() {
    progress_.Show(found_.keys() + suspects_.size(), 0, 0);
    return session_.IsOutOfTime() ? NotDoneInTime() : Ok();
  }

  Result<> CompareParts(const std::string& key) {
    KVD_ASSIGN_OR_RETURN(const auto in_source, source_.ReadHashed(key));
    KVD_ASSIGN_OR_RETURN(const auto in_target, target_.ReadHashed(key));
    const EntryPair pair = PairOf(in_source, in_target);
    if (!pair.is_equal()) return OnUnequal(pair);
    found_.AddEqual(1);
    return Tick();
  }

  Result<> OnUnequal(const EntryPair& pair) {
    if (found_.different() >= kEnoughDifferences) {
      found_.Add(pair.key(), JudgeKey(pair, Now()));
      return Ok();
    }
    suspects_.push_back(SuspectOf(pair));
    suspect_bytes_ += pair.key().size();
    since_suspect_ = {};
    const bool is_full = suspects_.size() >= kMostSuspects || suspect_bytes_ >= kMostSuspectBytes;
    return is_full ? JudgeSuspects() : Ok();
  }

  Result<> JudgeSuspects() {
    if (suspects_.empty()) return Ok();
    while (since_suspect_.Elapsed() < lag_) {
      Rest(session_, kComparePause);
      KVD_RETURN_IF_ERROR(Tick());
    }
    KVD_RETURN_IF_ERROR(source_.ReadClock());
    KVD_RETURN_IF_ERROR(target_.ReadClock());
    while (!suspects_.empty()) {
      KVD_RETURN_IF_ERROR(JudgeFirstSuspects());
      KVD_RETURN_IF_ERROR(Tick());
    }
    suspect_bytes_ = 0;
    return Ok();
  }

  Result<> JudgeFirstSuspects() {
    std::vector<std::string> keys;
    size_t bytes = 0;
    for (const SuspectKey& suspect : suspects_) {
      if (keys.size() == kKeysPerReread || bytes >= kBytesPerReread) break;
      keys.push_back(suspect.key);
      bytes += suspect.value_bytes;
    }
    KVD_ASSIGN_OR_RETURN(RereadEntries of_source, source_.Reread(keys));
    KVD_ASSIGN_OR_RETURN(RereadEntries of_target, target_.Reread(keys));
    for (size_t i = 0; i < keys.size(); ++i, suspects_.pop_front()) {
      if (of_source[i] && of_source[i]->has_parts &&
          PairOf(of_source[i], of_target[i]).is_equal()) {
        KVD_ASSIGN_OR_RETURN(of_source[i], source_.ReadHashed(keys[i]));
        KVD_ASSIGN_OR_RETURN(of_target[i], target_.ReadHashed(keys[i]));
      }
      const EntryPair pair = PairOf(of_source[i], of_target[i]);
      found_.Add(keys[i], JudgeSuspect(suspects_.front(), pair, Now()));
    }
    return Ok();
  }

  // Names a likely cause of differences.
  void WarnOfClocks() {
    const ClusterTimes now = Now();
    const Duration apart = std::chrono::milliseconds(std::max(now.source, now.target) -
                                                     std::min(now.source, now.target));
    if (found_.different() == 0 || apart <= kClockTolerance) return;
    progress_.Erase();
    session_.Warn(
        "CLOCKS_APART",
        fmt::format("the clock of the {} is {} ahead, so keys expire that much earlier there; "
                    "correct the clocks",
                    now.target > now.source ? "target" : "source", FormatAge(apart)));
  }

  Session& session_;
  ComparedCluster source_;
  ComparedCluster target_;
  const Duration lag_;
  BulkProgress progress_{session_, "comparing"};
  Comparison found_;
  std::deque<SuspectKey> suspects_;
  size_t suspect_bytes_ = 0;
  Stopwatch since_suspect_;
};

}  // namespace

Result<Comparison> CompareClusters(Session& source, Session& target, const std::string& prefix,
                                   Duration lag) {
  return Comparer(source, target, prefix, lag).Run();
}

}  // namespace kvd::kvctl
