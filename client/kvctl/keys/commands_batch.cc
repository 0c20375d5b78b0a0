#include "client/kvctl/keys/commands_batch.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/formats/encoding.h"
#include "client/formats/gzip.h"
#include "client/formats/words.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/grammar_data.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/keys/commands_data.h"
#include "client/kvctl/term/interrupt.h"
#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

std::variant<CommandLine, Failure> ParseItem(const std::vector<std::string>& words) {
  const CommandSpec* aliased = FindCommand(words[0]);
  const std::string_view name = aliased != nullptr ? aliased->name : std::string_view(words[0]);
  const auto commands = BatchItemCommands();
  const auto command = std::ranges::find(commands, name, &CommandSpec::name);
  if (command == commands.end()) {
    return UsageFailure(
        fmt::format("{} is not one of put, del, ttl, check", config::InQuotes(words[0])));
  }
  if (words.size() == 1) {
    return UsageFailure(fmt::format("no key; an item is one line or one quoted argument: \"{} {}\"",
                                    name, command->usage));
  }
  return ParseItemLine(words, *command);
}

// An item has no operators and no variables. A word that begins with # is a word if it is needed.
std::optional<formats::Command> ReadItem(formats::Cursor& in) {
  constexpr size_t kMaxItemWords = 32;
  const auto classify_hash = [](const formats::Words& words) {
    const auto parsed = ParseItem(words);
    const auto* line = std::get_if<CommandLine>(&parsed);
    return line == nullptr || LacksValue(*line) ? formats::Hash::kWord : formats::Hash::kComment;
  };
  while (auto item = formats::ReadCommand(
             in, {.max_words = kMaxItemWords, .classify_hash = classify_hash})) {
    if (item->flaw || !item->words.empty()) return item;
  }
  return std::nullopt;
}

std::optional<Failure> TakeItemValue(const CommandLine& line, client::BatchItem& item) {
  if (line.arguments.size() + line.options.count("file") + line.options.count("empty") != 2) {
    return UsageFailure("put: give one of VALUE, --file, --empty");
  }
  item.value = line.arguments.size() == 2 ? line.arguments[1] : "";
  const std::string* file = line.Value("file");
  if (file == nullptr) return std::nullopt;
  auto value = ReadFile(*file, client::kMaxBatchBytes);
  if (!value.ok()) return LocalFailure(value.status());
  item.value = *std::move(value);
  return std::nullopt;
}

// REQUIRES: the item has its conditions.
std::optional<Failure> TakeItemAction(const CommandLine& line, client::BatchItem& item) {
  const std::string_view name = line.command->name;
  if (name == "put") return TakeItemValue(line, item);
  if (name == "ttl") {
    item.action = client::BatchItem::Action::kTouch;
    if (!HasExpiryOption(line)) return UsageFailure("ttl: give --set, --expires-at or --clear");
  }
  if (name == "check") {
    item.action = client::BatchItem::Action::kCheck;
    if (!item.if_version && !item.if_value && !item.if_exists) {
      return UsageFailure("check: give --if-absent, --if-exists, --if-version or --if-value");
    }
  }
  return std::nullopt;
}

// Collects the items of a batch, and stops at the first one that is wrong or exceeds a limit.
class BatchReader {
 public:
  BatchReader(const CommandLine& batch, std::string home) : batch_(batch), home_(std::move(home)) {}

  std::optional<Failure> ReadArguments() {
    for (size_t i = 0; i < batch_.arguments.size(); ++i) {
      if (auto failure = AddArgument(batch_.arguments[i])) {
        return Placed(fmt::format("item {}", i + 1), *std::move(failure));
      }
    }
    return std::nullopt;
  }

  std::optional<Failure> ReadLines(Console& console, const std::string& file) {
    formats::Cursor in(formats::SavedText(OpenInput(console, file)));
    while (true) {
      const auto item = ReadItem(in);
      if (!in.status().ok()) return LocalFailure(in.status());
      if (!item) return std::nullopt;
      if (item->flaw) return Unreadable(file, *item);
      if (auto failure = AddWords(item->words)) {
        return Placed(fmt::format("{}, line {}", NameOfInput(file), item->line),
                      *std::move(failure));
      }
    }
  }

  [[nodiscard]] const std::vector<client::BatchItem>& items() const { return items_; }

 private:
  static Failure Placed(const std::string& place, Failure failure) {
    failure.message = fmt::format("batch: {}: {}", place, failure.message);
    return failure;
  }

  static Failure Unreadable(const std::string& file, const formats::Command& item) {
    const std::string message =
        fmt::format("batch: {}, {}", NameOfInput(file), item.flaw->ToString());
    return item.is_no_line ? Failure{.reason = "LOCAL_FILE", .message = message}
                           : UsageFailure(message);
  }

  std::optional<Failure> AddArgument(const std::string& text) {
    formats::Cursor in(formats::SourceOf(text));
    const auto item = ReadItem(in);
    if (!item) return std::nullopt;
    if (item->flaw) return UsageFailure(item->flaw->why);
    if (ReadItem(in)) {
      return UsageFailure("has several lines; give each item as an argument of its own");
    }
    return AddWords(item->words);
  }

  std::optional<Failure> AddWords(const formats::Words& words) {
    auto parsed = ParseItem(words);
    if (auto* failure = std::get_if<Failure>(&parsed)) return std::move(*failure);
    auto& line = std::get<CommandLine>(parsed);
    if (const std::string* encoding = batch_.Value("key-encoding")) {
      line.options.emplace("key-encoding", *encoding);
    }
    if (auto failure = ResolvePaths(line, home_)) return failure;
    return AddItem(line);
  }

  std::optional<Failure> AddItem(const CommandLine& line) {
    const auto key = KeyOf(line.arguments[0], line);
    if (const auto* failure = std::get_if<Failure>(&key)) return *failure;
    const auto options = WriteOptionsOf(line, std::nullopt);
    if (const auto* failure = std::get_if<Failure>(&options)) return *failure;
    const auto& write = std::get<client::WriteOptions>(options);
    client::BatchItem item{.key = std::get<std::string>(key),
                           .if_version = write.if_version,
                           .if_value = write.if_value,
                           .if_exists = write.if_exists,
                           .expiry = write.expiry,
                           .if_end = write.if_end};
    if (auto failure = TakeItemAction(line, item)) return failure;
    if (item.if_value && item.if_value->size() > client::kMaxIfValueBytes) {
      return UsageFailure(fmt::format("--if-value takes {} at most; use --if-version",
                                      FormatBytes(client::kMaxIfValueBytes)));
    }
    bytes_ += item.key.size() + (item.value ? item.value->size() : 0);
    if (items_.size() == client::kMaxBatchItems || bytes_ > client::kMaxBatchBytes) {
      return Failure{
          .exit_code = ExitCode::kLimit,
          .reason = "BATCH_TOO_LARGE",
          .message = fmt::format("a batch has at most {} items and {}; split it, or use import",
                                 client::kMaxBatchItems, FormatBytes(client::kMaxBatchBytes))};
    }
    items_.push_back(std::move(item));
    return std::nullopt;
  }

  const CommandLine& batch_;
  const std::string home_;
  std::vector<client::BatchItem> items_;
  uint64_t bytes_ = 0;
};

std::optional<Failure> ReadBatch(Session& session, const CommandLine& line, BatchReader& reader) {
  const std::string* file = line.Value("file");
  const bool dash = std::ranges::find(line.arguments, "-") != line.arguments.end();
  if (file == nullptr && !dash) return reader.ReadArguments();
  if (dash || *file == "-") session.TakeInput();
  if (line.arguments.size() + line.options.count("file") > 1) {
    return UsageFailure("batch: give the items in one way: as arguments, -, or --file FILE");
  }
  return reader.ReadLines(session.console(), file != nullptr ? *file : "-");
}

ExitCode ReportBatch(Session& session, const CommandLine& line,
                     const std::vector<client::BatchItem>& items,
                     const client::BatchAnswer& answer) {
  session.Trace("batch", answer.served);
  if (!answer.written()) {
    client::WriteOptions wanted;
    const auto item = std::ranges::find(items, answer.failed_key, &client::BatchItem::key);
    if (item != items.end()) {
      wanted = {.if_version = item->if_version, .if_value = item->if_value, .if_end = item->if_end};
    }
    Failure failure = NotWritten("written", answer.failed_key, wanted, *answer.actual_version);
    const bool is_text = IsUtf8(answer.failed_key);
    failure.metadata["failed_key"] =
        is_text ? answer.failed_key : formats::ToBase64(answer.failed_key);
    failure.metadata["encoding"] = is_text ? "utf-8" : "base64";
    return session.Fail(failure);
  }
  const std::string done = fmt::format("the batch was written (version {})", answer.version);
  if (session.json()) return session.Print(BatchJson(items.size(), answer), done);
  if (line.Has("print-version")) return session.Print(fmt::format("{}\n", answer.version), done);
  return session.settings().quiet ? ExitCode::kDone : session.Print("OK\n", done);
}

}  // namespace

ExitCode Batch(Session& session, const CommandLine& line) {
  BatchReader reader(line, session.settings().home);
  if (const auto failure = ReadBatch(session, line, reader)) return session.Fail(*failure);
  if (reader.items().empty()) {
    return session.Fail(UsageFailure(
        "batch: no items; give them as arguments, or - for standard input, or --file FILE"));
  }
  session.StartClock();
  const auto prepared = PrepareWrite(session, line);
  if (const auto* code = std::get_if<ExitCode>(&prepared)) return *code;
  const auto& write = std::get<client::WriteOptions>(prepared);

  const auto answer = [&] {
    const LastWords words(kInterrupted);
    return session.Cluster()->Batch(reader.items(),
                                    {.timeout = write.timeout, .request_id = write.request_id});
  }();
  if (!answer.ok()) return session.Fail(answer.error());
  return ReportBatch(session, line, reader.items(), *answer);
}

}  // namespace kvd::kvctl
