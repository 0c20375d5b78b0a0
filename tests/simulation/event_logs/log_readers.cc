#include "tests/simulation/event_logs/log_readers.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <variant>

#include "common/bytes.h"

namespace kvd::simulation {

void LogReaders::Fail(const std::string& log, const std::string& what) {
  around_.world.Fail(FailureKind::kWrong, fmt::format("a reader of {} {}", Quoted(log), what));
}

bool LogReaders::WasSince(Index arrival, const std::string& key,
                          const std::function<bool(const KeyState&)>& fits) const {
  const PartitionId partition = PartitionOfLogs(around_);
  return around_.truth.Was(partition, key, arrival, around_.truth.applied(partition), fits);
}

// Some positions are beyond the end of the log, or are reached only during the call.
void LogReaders::ReadAnyPage(const std::string& log, const Then& then) {
  const uint64_t last = LastPositionOf(around_, log);
  node::EventLogRead read{
      .log = log,
      .limit = static_cast<uint32_t>(random_.Below(8)),
      .max_bytes = static_cast<uint32_t>(random_.Below(4) == 0 ? random_.Below(200) : 0)};
  const uint64_t dice = random_.Below(4);
  if (dice == 1) read.after = last + random_.Below(3);
  if (dice > 1) read.after = random_.Below(last + 1);
  ReadPage(read, then, [then](Progress /*progress*/) { then(true); });
}

void LogReaders::ReadPage(const node::EventLogRead& read, const Then& failed,
                          const std::function<void(Progress)>& done) {
  const Index arrival = around_.truth.applied(PartitionOfLogs(around_));
  calls_.Call(read, [this, read, arrival, failed, done](const node::Result& result) {
    const auto* refusal = std::get_if<Refusal>(&result);
    if (refusal != nullptr && refusal->reason != Reason::kHistoryLost) return failed(false);
    const auto told = [&](const char* name) -> uint64_t {
      return std::strtoull(refusal->metadata.at(name).c_str(), nullptr, 10);
    };
    const node::EventLogPage page =
        refusal != nullptr ? node::EventLogPage{{}, told("next_position"), told("last_position")}
                           : std::get<node::EventLogPage>(result);
    std::string wrong = JudgeStart(read, arrival, page.first, page.last);
    const bool continues = read.after.value_or(page.first - 1) == page.first - 1;
    if (continues == (refusal != nullptr)) {
      wrong = fmt::format("after position {} is told to go on at {}, {} an error",
                          read.after.value_or(0), page.first, continues ? "with" : "without");
    }
    const uint64_t position = page.first - 1 + page.values.size();
    if (position > page.last) wrong = "gets events beyond the counter";
    if (refusal == nullptr && page.values.empty() && position < page.last) {
      wrong = "gets an empty page before the end";
    }
    if (!wrong.empty()) return Fail(read.log, wrong);
    for (size_t i = 0; i < page.values.size(); ++i)
      OnEvent(read.log, page.first + i, page.values[i]);
    done({position, page.last});
  });
}

std::string LogReaders::JudgeStart(const node::EventLogRead& read, Index arrival, uint64_t first,
                                   uint64_t last) const {
  const auto is_last = [&](const KeyState& counter) {
    return std::strtoull(counter.value.c_str(), nullptr, 10) == last;
  };
  if (!WasSince(arrival, read.log, is_last)) {
    return fmt::format("is told the counter {}, which it was not during the call", last);
  }
  const uint64_t after = std::min(read.after.value_or(0), last);
  if (first <= after || first > last + 1) {
    return fmt::format("is told to go on at {}, which is not in ({}, {}]", first, after, last + 1);
  }
  const KeyStates& present = around_.truth.present(PartitionOfLogs(around_));
  for (uint64_t position = after + 1; position < first; ++position) {
    if (present.contains(KeyOfEvent(read.log, position))) {
      return fmt::format("is told that event {} is gone, but it exists", position);
    }
  }
  const auto exists = [](const KeyState& event) { return event.version != 0; };
  if (first > last || WasSince(arrival, KeyOfEvent(read.log, first), exists)) return "";
  return fmt::format("is told to go on at {}, which was gone before the call", first);
}

void LogReaders::OnEvent(const std::string& log, uint64_t position, const std::string& value) {
  ++events_;
  const std::string event = KeyOfEvent(log, position);
  const auto is_so = [&](const KeyState& state) {
    return state.version != 0 && state.value == value;
  };
  if (!WasSince(0, event, is_so)) return Fail(log, fmt::format("gets a wrong event {}", position));
  const LogWrite& write = history_.writes.at(std::strtoull(value.c_str(), nullptr, 10));
  const bool is_recent = position + 4 > LastPositionOf(around_, log);
  if (write.keys.empty() || !is_recent || random_.Below(3) != 0) return;
  const std::string key =
      *std::next(write.keys.begin(), static_cast<ptrdiff_t>(random_.Below(write.keys.size())));
  calls_.Call(node::Get{key}, [this, event, value, key](const node::Result& result) {
    if (std::holds_alternative<Refusal>(result)) return;
    const auto* found = std::get_if<node::Found>(&result);
    history_.views.push_back({{event, value}, {key, found != nullptr ? found->value : ""}});
  });
}

void LogReaders::Trim(const std::string& log, const Then& then) {
  const uint64_t through = random_.Below(LastPositionOf(around_, log) + 1);
  for (uint64_t position = 1; position <= through; ++position) {
    history_.deletable.insert(KeyOfEvent(log, position));
  }
  TrimOn({.log = log, .through = through}, then);
}

void LogReaders::TrimOn(const node::EventLogTrim& trim, const Then& then) {
  calls_.Call(trim, [this, trim, then](const node::Result& result) {
    const auto* trimmed = std::get_if<node::EventLogTrimmed>(&result);
    if (trimmed == nullptr) return then(false);
    if (trimmed->next != 0) {
      return TrimOn({.log = trim.log, .through = trim.through, .from = trimmed->next}, then);
    }
    const KeyStates& present = around_.truth.present(PartitionOfLogs(around_));
    for (uint64_t position = 1; position <= trim.through; ++position) {
      if (!present.contains(KeyOfEvent(trim.log, position))) continue;
      Fail(trim.log, fmt::format("has trimmed through {}, but {} is left", trim.through, position));
    }
    then(true);
  });
}

// Without the counter, only the keys of events that do not exist yet keep an append waiting.
void LogReaders::ReadAtomically(const std::string& log, const Then& then) {
  std::vector<std::string> keys;
  const uint64_t last = LastPositionOf(around_, log);
  if (random_.Below(3) == 0) keys.push_back(log);
  for (uint64_t ahead = 0; ahead < 8; ++ahead) keys.push_back(KeyOfEvent(log, last + ahead));
  for (const char* key : kSharedKeys) {
    if (random_.Below(2) == 0) keys.emplace_back(key);
  }
  calls_.Call(node::AtomicRead{keys}, [this, keys, then](const node::Result& result) {
    const auto* read = std::get_if<node::Values>(&result);
    if (read == nullptr) return then(false);
    LogView& view = history_.views.emplace_back();
    for (size_t i = 0; i < keys.size(); ++i) view[keys[i]] = read->values[i].value;
    then(true);
  });
}

void LogReaders::BrowseSnapshot(const std::string& log, const Then& then) {
  std::vector<KeyRange> ranges = {EventsFrom(log, LastPositionOf(around_, log)),
                                  KeyRange::OfPrefix(kSharedPrefix)};
  if (random_.Below(3) == 0) ranges.push_back({log, log + '\0'});
  snapshots_.Browse(ranges, then);
}

void LogReaders::ReadCut(const Then& then) {
  calls_.Call(node::Cut{}, [this, then](const node::Result& result) {
    const auto* cut = std::get_if<node::CutTokens>(&result);
    if (cut == nullptr) return then(false);
    LogView view;
    for (const char* key : kSharedKeys) view[key];
    for (const char* log : kLogNames) {
      view[log];
      for (uint64_t position = LastPositionOf(around_, log); position > 0; --position) {
        view[KeyOfEvent(log, position)];
      }
    }
    ReadCutOn(cut->tokens, 0, "", view, then);
  });
}

void LogReaders::ReadCutOn(const std::vector<std::string>& tokens, uint32_t partition,
                           const std::string& after, const LogView& view, const Then& then) {
  if (partition == tokens.size()) {
    history_.views.push_back(view);
    return then(true);
  }
  const node::ScanRequest request{.prefix = kLogsPrefix,
                                  .after = after,
                                  .partition = PartitionId{partition},
                                  .backup = node::BackupQuery{},
                                  .cut = tokens[partition]};
  calls_.Call(std::get<node::Scan>(node::MakeScan(request)),
              [this, tokens, partition, view, then](const node::Result& result) {
                const auto* page = std::get_if<node::ScanPage>(&result);
                if (page == nullptr) return then(false);
                LogView more = view;
                for (const node::ScanEntry& entry : page->entries) more[entry.key] = entry.value;
                ReadCutOn(tokens, partition + (page->next.empty() ? 1 : 0), page->next, more, then);
              });
}

}  // namespace kvd::simulation
