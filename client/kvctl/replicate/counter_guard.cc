#include "client/kvctl/replicate/counter_guard.h"

#include <cstddef>
#include <set>
#include <string_view>

#include "client/kvctl/replicate/log_order.h"
#include "client/kvctl/replicate/page_merge.h"
#include "client/kvctl/replicate/target_writer.h"
#include "common/event_log.h"
#include "common/key_placement.h"

namespace kvd::kvctl {
namespace {

// A counter that is absent or broken stands for no event.
uint64_t CounterIn(const client::GetAnswer& got) {
  return got.entry ? ParseEventCounter(got.entry->value).value_or(0) : 0;
}

// Returns the highest position up to `counter` whose event `changes` do not put, or 0.
uint64_t LastEventNotPut(const KeyChanges& changes, const std::string& log, uint64_t counter) {
  for (; counter > 0; --counter) {
    const auto event = changes.find(EventKey(log, counter));
    if (event == changes.end() || !event->second.value) break;
  }
  return counter;
}

}  // namespace

Result<> CounterGuard::Prepare(KeyChanges& changes, bool may_lack_events) {
  KVD_ASSIGN_OR_RETURN(const auto logs, FindCounters(changes, may_lack_events));
  KVD_ASSIGN_OR_RETURN(const auto in_target, ReadKeys(monitor_.target(), logs));
  std::vector<std::string> lowered;
  std::vector<uint64_t> lowered_from;
  for (size_t i = 0; i < logs.size(); ++i) {
    const uint64_t before = CounterIn(in_target[i]);
    const uint64_t after = *CounterOf(changes.at(logs[i]));
    if (after < before) {
      lowered.push_back(logs[i]);
      lowered_from.push_back(before);
    } else if (const uint64_t last = LastEventNotPut(changes, logs[i], after); last > before) {
      KVD_ASSIGN_OR_RETURN(const uint64_t first, FirstMissingInTarget(logs[i], before + 1, last));
      if (first <= last) KVD_RETURN_IF_ERROR(CopyEvents(logs[i], first, last));
    }
  }
  // If the source has a higher counter by now, the watch is going to report it.
  KVD_ASSIGN_OR_RETURN(const auto in_source, ReadKeys(monitor_.source(), lowered));
  for (size_t i = 0; i < lowered.size(); ++i) {
    if (CounterIn(in_source[i]) >= lowered_from[i]) changes.erase(lowered[i]);
  }
  return Ok();
}

// A number that comes without events is a counter if the source has the event that it names.
Result<std::vector<std::string>> CounterGuard::FindCounters(const KeyChanges& changes,
                                                            bool may_lack_events) {
  std::set<std::string_view> with_events;
  for (const auto& [key, change] : changes) {
    if (const auto log = LogOfEventKey(key)) with_events.insert(*log);
  }
  std::vector<std::string> counters;
  std::vector<std::string> last_events;
  for (const auto& [key, change] : changes) {
    const auto counter = KeyTagOf(key) ? CounterOf(change) : std::nullopt;
    if (!counter) continue;
    if (with_events.contains(key)) {
      counters.push_back(key);
    } else if (may_lack_events && *counter > 0) {
      last_events.push_back(EventKey(key, *counter));
    }
  }
  KVD_ASSIGN_OR_RETURN(const auto found, ReadKeys(monitor_.source(), last_events));
  for (size_t i = 0; i < found.size(); ++i) {
    if (found[i].entry) counters.emplace_back(*LogOfEventKey(last_events[i]));
  }
  return counters;
}

// A key that is too long for the cluster is absent from it.
Result<std::vector<client::GetAnswer>> CounterGuard::ReadKeys(
    CopySide& side, const std::vector<std::string>& keys) {
  using Answers = std::vector<client::GetAnswer>;
  if (keys.empty()) return Answers();
  const auto read = [&]() -> client::Result<Answers> {
    Answers answers;
    for (auto& got : side.session.cluster().GetMany(
             keys, {.timeout = monitor_.CallTimeout(), .atomic = false})) {
      if (!got.ok() && got.error().reason != Reason::kKeyTooLarge) return got.error();
      answers.push_back(got.ok() ? *std::move(got) : client::GetAnswer{});
    }
    return answers;
  };
  return monitor_.RetrierOf(side).Run(read);
}

// Moves `options` to the next page.
Result<client::ScanPage> CounterGuard::ReadPage(CopySide& side, const std::string& log,
                                                const KeyRange& range,
                                                client::ScanOptions& options) {
  KVD_RETURN_IF_ERROR(monitor_.Tick());
  const auto scan = [&] {
    options.timeout = monitor_.CallTimeout();
    return side.session.cluster().Scan(
        {.prefix = log + "/", .start = range.start, .end = range.end}, options);
  };
  KVD_ASSIGN_OR_RETURN(client::ScanPage page, monitor_.RetrierOf(side).Run(scan));
  options.after = page.next;
  return page;
}

// Returns `last` + 1 if the target has all these events, because earlier changes have brought them.
Result<uint64_t> CounterGuard::FirstMissingInTarget(const std::string& log, uint64_t first,
                                                    uint64_t last) {
  const KeyRange range = EventRange(log, first, last);
  client::ScanOptions options{
      .want = client::Want::kKeys, .limit = kMostGatheredKeys, .atomic = false};
  do {
    KVD_ASSIGN_OR_RETURN(const auto page, ReadPage(monitor_.target(), log, range, options));
    for (const client::ScanEntry& entry : page.entries) {
      const auto position = EventPositionOf(entry.key, log);
      if (position && *position != first) return first;
      if (position) ++first;
    }
  } while (!options.after.empty());
  return first;
}

// The watch reports these events later too, and their deletions, so the copy still converges.
Result<> CounterGuard::CopyEvents(const std::string& log, uint64_t first, uint64_t last) {
  const KeyRange range = EventRange(log, first, last);
  client::ScanOptions options{.limit = kMostGatheredKeys, .atomic = false};
  do {
    KVD_ASSIGN_OR_RETURN(auto page, ReadPage(monitor_.source(), log, range, options));
    KeyChanges events;
    for (client::ScanEntry& entry : page.entries) {
      if (!EventPositionOf(entry.key, log) || entry.has_parts) continue;
      events[entry.key] = {std::move(entry.value), ExpiryTimeOf(entry)};
    }
    KVD_RETURN_IF_ERROR(write_(events));
  } while (!options.after.empty());
  return Ok();
}

}  // namespace kvd::kvctl
