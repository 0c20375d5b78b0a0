// batch, txn: several writes and checks, all or none.

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "client/formats/encoding.h"
#include "client/formats/gzip.h"
#include "client/formats/words.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/keys/commands.h"
#include "client/kvctl/keys/lock_guard.h"
#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

CommandSpec ItemCommand(std::string_view name, std::string_view usage, size_t max_arguments,
                        std::vector<OptionSpec> options) {
  options.insert(options.end(), {kIfAbsent, kIfExists, kIfVersion, kIfValue, kKeyEncoding});
  return {.name = name,
          .usage = usage,
          .min_arguments = 1,
          .max_arguments = max_arguments,
          .takes_numbers = true,
          .options = std::move(options)};
}

CommandSpec CheckItemCommand() {
  CommandSpec check = ItemCommand("check", "KEY CONDITION", 1, {kKeyPrefix, {"if-empty"}});
  check.instead_of_arguments = "prefix";
  return check;
}

std::span<const CommandSpec> BatchItemCommands() {
  static const std::vector<CommandSpec> commands = {
      ItemCommand("put", "KEY VALUE", 2,
                  {{"file", 0, "FILE"}, {"empty"}, kTtl, kTtlIfNew, kKeepTtl, kExpiresAt}),
      ItemCommand("del", "KEY", 1, {}),
      ItemCommand("incr", "KEY [BY]", 2, {kTtl, kTtlIfNew, kKeepTtl, kExpiresAt}),
      ItemCommand("ttl", "KEY --set TTL", 1, {kSetTtl, kExpiresAt, kClearTtl, kIfEnd}),
      CheckItemCommand(),
      ItemCommand("append", "LOG VALUE", 2, {{"file", 0, "FILE"}, {"empty"}, kTtl, kExpiresAt}),
  };
  return commands;
}

Result<CommandLine> ParseItem(const std::vector<std::string>& words) {
  const CommandSpec* aliased = FindCommand(words[0]);
  const std::string_view name = aliased != nullptr ? aliased->name : std::string_view(words[0]);
  const auto commands = BatchItemCommands();
  const auto command = std::ranges::find(commands, name, &CommandSpec::name);
  if (command == commands.end()) {
    return UsageFailure(fmt::format("{} is not one of put, del, incr, ttl, check, append",
                                    config::InQuotes(words[0])));
  }
  if (words.size() == 1) {
    return UsageFailure(fmt::format("no key; an item is one line or one quoted argument: \"{} {}\"",
                                    name, command->usage));
  }
  return ParseItemLine(words, *command);
}

// Reads one batch item. Shell operators and $ are ordinary characters in it. A word that begins
// with # starts a comment if the item is already complete.
std::optional<formats::Command> ReadItem(formats::Cursor& in) {
  constexpr size_t kMaxItemWords = 32;
  const auto classify_hash = [](const formats::Words& words) {
    const auto parsed = ParseItem(words);
    return !parsed.ok() || LacksValue(*parsed) ? formats::Hash::kWord : formats::Hash::kComment;
  };
  while (auto item = formats::ReadCommand(
             in, {.max_words = kMaxItemWords, .classify_hash = classify_hash})) {
    if (item->flaw || !item->words.empty()) return item;
  }
  return std::nullopt;
}

Result<> TakeItemValue(const CommandLine& line, client::BatchItem& item) {
  if (line.arguments.size() + line.options.count("file") + line.options.count("empty") != 2) {
    return UsageFailure(fmt::format("{}: give one of VALUE, --file, --empty", line.command->name));
  }
  item.value = line.arguments.size() == 2 ? line.arguments[1] : "";
  const std::string* file = line.Value("file");
  if (file == nullptr) return Ok();
  KVD_ASSIGN_OR_RETURN(item.value, FromLocal(ReadFile(*file, client::kMaxBatchBytes)));
  return Ok();
}

// Sets the action of `item` from `line`. REQUIRES: the conditions of `item` are already set.
Result<> TakeItemAction(const CommandLine& line, client::BatchItem& item) {
  const std::string_view name = line.command->name;
  if (name == "append") item.action = client::BatchItem::Action::kAppend;
  if (name == "put" || name == "append") return TakeItemValue(line, item);
  if (name == "incr") {
    item.action = client::BatchItem::Action::kIncrement;
    KVD_ASSIGN_OR_RETURN(item.by, SummandOf(line));
  }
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
  return Ok();
}

class BatchReader {
 public:
  BatchReader(const CommandLine& batch, std::string home) : batch_(batch), home_(std::move(home)) {}

  Result<> ReadArguments() {
    for (size_t i = 0; i < batch_.arguments.size(); ++i) {
      KVD_RETURN_IF_ERROR(Placed(fmt::format("item {}", i + 1), AddArgument(batch_.arguments[i])));
    }
    return Ok();
  }

  Result<> ReadLines(Console& console, const std::string& file) {
    formats::Cursor in(formats::SavedText(OpenInput(console, file)));
    while (true) {
      const auto item = ReadItem(in);
      if (in.status().code() == StatusCode::kDataLoss) {
        const std::string place = fmt::format("{}: {}, line {}", batch_.command->name,
                                              NameOfInput(file), in.place().line);
        return LocalFailure(Annotate(in.status(), place));
      }
      if (!in.status().ok()) return LocalFailure(in.status());
      if (!item) return Ok();
      if (item->flaw) return Unreadable(file, *item);
      const std::string place = fmt::format("{}, line {}", NameOfInput(file), item->line);
      KVD_RETURN_IF_ERROR(Placed(place, CheckWordsAreUtf8(item->words)));
      KVD_RETURN_IF_ERROR(Placed(place, AddWords(item->words)));
    }
  }

  [[nodiscard]] const std::vector<client::BatchItem>& items() const { return items_; }

 private:
  [[nodiscard]] Result<> Placed(const std::string& place, const Result<>& added) const {
    if (added.ok()) return Ok();
    return WithPrefix(fmt::format("{}: {}: ", batch_.command->name, place), added.status());
  }

  [[nodiscard]] Failure Unreadable(const std::string& file, const formats::Command& item) const {
    const std::string message =
        fmt::format("{}: {}, {}", batch_.command->name, NameOfInput(file), item.flaw->ToString());
    return item.is_no_line ? Failure{.reason = "LOCAL_FILE", .message = message}
                           : UsageFailure(message);
  }

  Result<> AddArgument(const std::string& text) {
    formats::Cursor in(formats::SourceOf(text));
    const auto item = ReadItem(in);
    if (!item) return Ok();
    if (item->flaw) return UsageFailure(item->flaw->why);
    if (ReadItem(in)) {
      return UsageFailure("has several lines; give each item as an argument of its own");
    }
    return AddWords(item->words);
  }

  Result<> AddWords(const formats::Words& words) {
    KVD_ASSIGN_OR_RETURN(CommandLine line, ParseItem(words));
    for (const char* option : {"key-encoding", "db"}) {
      if (const std::string* value = batch_.Value(option)) line.options.emplace(option, *value);
    }
    KVD_RETURN_IF_ERROR(ResolvePaths(line, home_));
    return AddItem(line);
  }

  Result<> AddRangeCheck(const CommandLine& line) {
    if (batch_.command->name != "txn") return UsageFailure("only kvctl txn can check a prefix");
    const size_t others = line.options.count("key-encoding") + line.options.count("db");
    if (!line.arguments.empty() || !line.Has("if-empty") || line.options.size() != 2 + others) {
      return UsageFailure("check: for a prefix, give only --prefix PREFIX --if-empty");
    }
    KVD_ASSIGN_OR_RETURN(const RangeQuery query, RangeQueryOf(line, client::Want::kKeys));
    items_.push_back({.if_empty = query.range});
    return Ok();
  }

  Result<> AddItem(const CommandLine& line) {
    if (line.Has("prefix") || line.Has("if-empty")) return AddRangeCheck(line);
    KVD_ASSIGN_OR_RETURN(const std::string key, KeyOf(line.arguments[0], line));
    KVD_ASSIGN_OR_RETURN(const client::WriteOptions write, WriteOptionsOf(line, std::nullopt));
    client::BatchItem item = ItemOf(key, write);
    KVD_RETURN_IF_ERROR(TakeItemAction(line, item));
    if (item.if_value && item.if_value->size() > client::kMaxIfValueBytes) {
      return UsageFailure(fmt::format("--if-value takes {} at most; use --if-version",
                                      FormatBytes(client::kMaxIfValueBytes)));
    }
    bytes_ += item.key.size() + (item.value ? item.value->size() : 0);
    if (++keys_ > client::kMaxBatchItems || bytes_ > client::kMaxBatchBytes) {
      return Failure{
          .exit_code = ExitCode::kLimit,
          .reason = "BATCH_TOO_LARGE",
          .message = fmt::format("a {} has at most {} items and {}; split it, or use import",
                                 batch_.command->name, client::kMaxBatchItems,
                                 FormatBytes(client::kMaxBatchBytes))};
    }
    items_.push_back(std::move(item));
    return Ok();
  }

  const CommandLine& batch_;
  const std::string home_;
  std::vector<client::BatchItem> items_;
  size_t keys_ = 0;
  uint64_t bytes_ = 0;
};

Result<> ReadBatch(Session& session, const CommandLine& line, BatchReader& reader) {
  const std::string* file = line.Value("file");
  const bool dash = std::ranges::find(line.arguments, "-") != line.arguments.end();
  if (file == nullptr && !dash) return reader.ReadArguments();
  if (dash || *file == "-") session.TakeInput();
  if (line.arguments.size() + line.options.count("file") > 1) {
    return UsageFailure(fmt::format(
        "{}: give the items in one way: as arguments, -, or --file FILE", line.command->name));
  }
  return reader.ReadLines(session.console(), file != nullptr ? *file : "-");
}

Failure WithFailedKey(Failure failure, const std::string& key) {
  failure.metadata["failed_key"] = IsUtf8(key) ? key : formats::ToBase64(key);
  failure.metadata["encoding"] = IsUtf8(key) ? "utf-8" : "base64";
  return failure;
}

Failure PrefixNotEmpty(const std::string& prefix) {
  return WithFailedKey({.exit_code = ExitCode::kNotWritten,
                        .reason = "CONDITION_FAILED",
                        .message = fmt::format("not written: prefix {} has keys", ShowKey(prefix))},
                       prefix);
}

Failure FailedItem(const std::vector<client::BatchItem>& items, const std::string& key,
                   Version actual) {
  client::WriteOptions wanted;
  const auto item = std::ranges::find(items, key, &client::BatchItem::key);
  if (item != items.end()) {
    wanted = {.if_version = item->if_version, .if_value = item->if_value, .if_end = item->if_end};
  }
  return WithFailedKey(NotWritten("written", key, wanted, actual), key);
}

void AddEventPositions(nlohmann::ordered_json& object, const client::EventPositions& positions) {
  for (const auto& [log, position] : positions) {
    nlohmann::ordered_json of_log = EventLogObject(log);
    of_log["position"] = position;
    object["positions"].push_back(std::move(of_log));
  }
}

Result<> ReportItems(Session& session, const CommandLine& line, size_t items,
                     const client::BatchAnswer& answer) {
  const std::string done = fmt::format("the batch was written (version {})", answer.version);
  if (session.json()) {
    nlohmann::ordered_json object{{"written", true}, {"items", items}, {"version", answer.version}};
    AddEventPositions(object, answer.positions);
    AddServed(object, answer.served);
    return session.Print(object.dump() + "\n", done);
  }
  if (line.Has("print-version")) return session.Print(fmt::format("{}\n", answer.version), done);
  return session.PrintUnlessQuiet("OK\n", done);
}

Result<> ReportItems(Session& session, const CommandLine& /*line*/, size_t items,
                     const client::TransactAnswer& answer) {
  const std::string done = "the transaction was written";
  if (!session.json()) return session.PrintUnlessQuiet("OK\n", done);
  nlohmann::ordered_json object{{"written", true}, {"items", items}};
  AddEventPositions(object, answer.positions);
  if (!answer.served.owner.empty()) AddServed(object, answer.served);
  return session.Print(object.dump() + "\n", done);
}

template <typename Answer>
using SendItems = client::Result<Answer> (client::Client::*)(const std::vector<client::BatchItem>&,
                                                             const client::RepeatOptions&) const;

template <typename Answer, SendItems<Answer> kSend>
Result<> WriteItems(Session& session, const CommandLine& line) {
  BatchReader reader(line, session.settings().home);
  KVD_RETURN_IF_ERROR(ReadBatch(session, line, reader));
  std::vector<client::BatchItem> items = reader.items();
  if (items.empty()) {
    return UsageFailure(
        fmt::format("{}: no items; give them as arguments, or - for standard input, or --file FILE",
                    line.command->name));
  }
  KVD_ASSIGN_OR_RETURN(const auto guard, GuardOf(session.settings(), line));
  if (guard) items.push_back(*guard);
  session.StartClock();
  KVD_ASSIGN_OR_RETURN(const client::WriteOptions write, PrepareWrite(session, line));
  const auto answer = SendWrite([&] {
    return (session.cluster().*kSend)(items,
                                      {.timeout = write.timeout, .request_id = write.request_id});
  });
  if (!answer.ok()) return answer.error();
  session.Trace(line.command->name, answer->served);
  if constexpr (requires { answer->range_failed; }) {
    if (answer->range_failed) return PrefixNotEmpty(answer->failed_key);
  }
  if (guard && answer->failed_key == guard->key) return GuardFailed(*guard);
  if (!answer->written()) return FailedItem(items, answer->failed_key, *answer->actual_version);
  return ReportItems(session, line, reader.items().size(), *answer);
}

constexpr std::string_view kBatchHelpText =
    "Applies either all of the items or none of them. Each argument, or each line of\n"
    "the file or of standard input (-), is one item:\n"
    "  put KEY VALUE       also takes --file, --empty, and the expiry options of put\n"
    "  del KEY             succeeds even if the key does not exist\n"
    "  incr KEY [BY]       works like kvctl incr, but does not print the sum\n"
    "  ttl KEY --set TTL   also takes --expires-at or --clear; the key must exist\n"
    "  check KEY           writes nothing, and only tests its conditions\n"
    "  append LOG VALUE    appends an event; its conditions test the log's counter\n"
    "\n"
    "An item can have the conditions --if-absent, --if-exists, --if-version N and\n"
    "--if-value TEXT. If a condition is not met, nothing is written, and the exit\n"
    "code is 4. Quotes and comments within an item work as in a shell.\n"
    "\n"
    "A batch can have up to 1000 different keys, which must all be in one partition.\n"
    "Keys are in the same partition if they contain the same tag in braces, such as\n"
    "{u7}. For keys in different partitions, use kvctl txn.";

constexpr std::string_view kTxnHelpText =
    "Applies the items as one transaction, so either all of them take effect or none\n"
    "does. The items are the same as for kvctl batch: put, del, incr, ttl, check and\n"
    "append. A transaction can have up to 1000 different keys, in any partitions.\n"
    "\n"
    "If a condition is not met, nothing is written, and the exit code is 4. To get\n"
    "the values or versions for the conditions, use kvctl get --with-meta, which\n"
    "reads several keys atomically.\n"
    "\n"
    "All event logs that a transaction appends to must have the same tag. With\n"
    "-o json, the output includes the positions of the new events.\n"
    "\n"
    "Up to 16 additional items can require that a prefix has no keys before the\n"
    "writes are applied:\n"
    "  check --prefix PREFIX --if-empty";

}  // namespace

CommandSpec BatchCommand() {
  return {.name = "batch",
          .run = WriteItems<client::BatchAnswer, &client::Client::Batch>,
          .usage = "ITEM... | - | --file FILE",
          .text = "atomically write several keys of one partition",
          .more = kBatchHelpText,
          .examples = {"kvctl batch \"put {u7}:cart book\" \"put {u7}:total 12\"",
                       "kvctl batch \"check {u7}:state --if-value paid\" \"del {u7}:cart\"",
                       R"(kvctl batch "put {u7}:cart '{\"item\": \"book\"}'")",
                       "kvctl batch --file order.txt"},
          .max_arguments = CommandSpec::kAnyNumber,
          .options = {{"file", 0, "FILE", "", "read the items from FILE, or from stdin if -"},
                      {"print-version", 0, "", "", "print the new version instead of OK"},
                      kIfLockHeld,
                      kRequestId,
                      kKeyEncoding}};
}

CommandSpec TxnCommand() {
  return {.name = "txn",
          .run = WriteItems<client::TransactAnswer, &client::Client::Transact>,
          .usage = "ITEM... | - | --file FILE",
          .text = "atomically write several keys of any partitions",
          .more = kTxnHelpText,
          .examples = {"kvctl txn \"put alice 70\" \"put bob 30\"",
                       "kvctl txn \"put alice 60 --if-value 70\" \"put bob 40 --if-value 30\"",
                       "kvctl txn \"put order:7 book\" \"incr orders\"",
                       "kvctl txn \"put order:8 pen\" \"append {orders}/events 'placed 8'\"",
                       "kvctl txn --file order.txt"},
          .max_arguments = CommandSpec::kAnyNumber,
          .options = {{"file", 0, "FILE", "", "read the items from FILE, or from stdin if -"},
                      kIfLockHeld,
                      kRequestId,
                      kKeyEncoding}};
}

}  // namespace kvd::kvctl
