#include "server/resp/info/census.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "server/resp/commands/key_names.h"

namespace kvd::resp {
namespace {

constexpr uint32_t kCensusPageKeys = 2000;

// A page delays the next scan by this many times its duration, which counts up to a limit, because
// waiting for a failover is no work. Some unused time is saved up.
constexpr int kCensusRestFactor = 50;
constexpr Duration kSlowestCensusPage = std::chrono::milliseconds(100);
constexpr Duration kMostSavedRest = std::chrono::seconds(10);

std::optional<uint32_t> DatabaseOfKey(std::string_view key) {
  for (uint32_t database = 0; database < kMaxDatabases; ++database) {
    if (NameIn(database, key)) return database;
  }
  return std::nullopt;
}

// The first place from `key` on that can be in another database. Empty if there is none.
std::string SkipDatabase(uint32_t database, std::string key) {
  if (key.empty() || !NameIn(database, key) || key == kKeyOfEmptyName) return key;
  if (database != 0) return KeyRange::OfPrefix(DatabasePrefix(database)).end;
  return std::string(key < kReservedPrefix ? kReservedPrefix : "");
}

}  // namespace

void Census::Refresh(absl::AnyInvocable<void()> then) {
  const Instant now = backend_.Now();
  const bool begins = !running_ && now >= due_at_;
  if (!begins && waiting_.empty()) return then();
  waiting_.push_back(std::move(then));
  if (!begins) return;
  due_at_ = std::max(due_at_, now - kMostSavedRest);
  running_ = Tally();
  backend_.After(kLongestWait, [this, scan = ++scans_] {
    if (scan == scans_) Release();
  });
  Fetch("");
}

void Census::Fetch(std::string start) {
  auto scan = node::MakeScan(
      {.start = std::move(start), .limit = kCensusPageKeys, .want = node::ScanWant::kHeads});
  backend_.Ask(std::nullopt, std::get<node::Scan>(std::move(scan)),
               [this, asked_at = backend_.Now()](const node::Result& result) {
                 due_at_ +=
                     kCensusRestFactor * std::min(backend_.Now() - asked_at, kSlowestCensusPage);
                 if (const auto* page = std::get_if<node::ScanPage>(&result)) return OnPage(*page);
                 running_.reset();
                 Release();
               });
}

void Census::OnPage(const node::ScanPage& page) {
  for (const node::ScanEntry& entry : page.entries) {
    const auto database = DatabaseOfKey(entry.key);
    if (!database) continue;
    Count& count = running_->counts.at(*database);
    if (++count.keys > kLargeDatabase && !running_->large) running_->large = database;
    if (entry.expires_at == 0) continue;
    const auto ttl_ms = static_cast<double>(entry.expires_in_ms);
    count.mean_ttl_ms += (ttl_ms - count.mean_ttl_ms) / static_cast<double>(++count.expiring);
  }
  std::string next = node::KeyOfScanToken(page.next);
  if (running_->large) next = SkipDatabase(*running_->large, std::move(next));
  if (!next.empty()) return Fetch(std::move(next));
  last_ = std::exchange(running_, std::nullopt);
  Release();
}

void Census::Release() {
  for (auto& then : std::exchange(waiting_, {})) then();
}

Census::Counts Census::counts() const {
  Counts counts = last_.value_or(running_.value_or(Tally())).counts;
  if (last_ && !last_->large) return counts;
  Count& large =
      last_ ? counts.at(*last_->large) : *std::ranges::max_element(counts, {}, &Count::keys);
  uint64_t rest = total_;
  for (const Count& count : counts) {
    if (&count != &large) rest -= std::min(rest, count.keys);
  }
  large.expiring = large.expiring * rest / std::max<uint64_t>(large.keys, 1);
  large.keys = rest;
  return counts;
}

}  // namespace kvd::resp
