#include "tests/clients/cpp/wire.h"

#include <chrono>
#include <map>

#include "absl/strings/escaping.h"
#include "common/check.h"

namespace kvd::conformance {
namespace {

using client::Expiry;
using std::chrono::milliseconds;

std::string Decode(const Json& text) {
  std::string bytes;
  KVD_CHECK(absl::Base64Unescape(text.get<std::string>(), &bytes), "bytes are in base64");
  return bytes;
}

Expiry ExpiryOf(const Json& request) {
  const auto time = [&](const char* field) { return milliseconds(request[field].get<int64_t>()); };
  if (request.contains("ttl_ms")) return Expiry::Ttl(time("ttl_ms"));
  if (request.contains("ttl_if_new_ms")) return Expiry::TtlIfNew(time("ttl_if_new_ms"));
  if (request.contains("expires_at_ms")) return Expiry::At(request["expires_at_ms"]);
  return request.value("keep_ttl", false) ? Expiry::Keep() : Expiry();
}

// `version`: nullopt or 0 if the write has none.
Json Written(bool written, std::optional<Version> version, std::optional<Version> actual_version) {
  Json out = {{"written", written}};
  if (version.value_or(0) != 0) out["version"] = std::to_string(*version);
  if (actual_version) out["actual_version"] = std::to_string(*actual_version);
  return out;
}

void AddPositions(const client::EventPositions& positions, Json& out) {
  for (const auto& [log, position] : positions) {
    out["positions"].push_back(
        {{"key", absl::Base64Escape(log)}, {"position", std::to_string(position)}});
  }
}

}  // namespace

std::string BytesOf(const Json& request, const char* field) {
  return request.contains(field) ? Decode(request[field]) : "";
}

std::vector<std::string> KeysOf(const Json& request) {
  std::vector<std::string> keys;
  for (const Json& key : request.at("keys")) keys.push_back(Decode(key));
  return keys;
}

std::optional<Duration> TimeoutOf(const Json& request) {
  if (!request.contains("timeout_ms")) return std::nullopt;
  return milliseconds(request["timeout_ms"].get<int64_t>());
}

std::optional<uint64_t> PositionOf(const Json& request, const char* field) {
  if (!request.contains(field)) return std::nullopt;
  return std::stoull(request[field].get<std::string>());
}

client::Options OptionsOf(const Json& request) {
  client::Options options{.endpoints = request.at("endpoints").get<std::vector<std::string>>()};
  options.timeout = TimeoutOf(request).value_or(options.timeout);
  options.cluster_id = Uuid::Parse(request.value("cluster_id", ""));
  options.accepts_parts = request.value("accepts_parts", false);
  options.insecure = request.value("insecure", false);
  if (request.contains("ca_file") || request.contains("cert_file")) {
    options.tls = {.ca_file = request.value("ca_file", ""),
                   .cert_file = request.value("cert_file", ""),
                   .key_file = request.value("key_file", "")};
  }
  return options;
}

client::KeyRange RangeOf(const Json& request) {
  return {.prefix = BytesOf(request, "prefix"),
          .start = BytesOf(request, "start"),
          .end = BytesOf(request, "end")};
}

std::optional<bool> AtomicOf(const Json& request) {
  if (!request.contains("atomic")) return std::nullopt;
  return request.at("atomic").get<bool>();
}

client::ScanOptions ScanOptionsOf(const Json& request) {
  return {.timeout = TimeoutOf(request),
          .after = BytesOf(request, "cursor"),
          .reverse = request.value("reverse", false),
          .atomic = AtomicOf(request)};
}

client::WriteOptions WriteOptionsOf(const Json& request) {
  using client::IfEnd;
  const std::map<std::string, IfEnd> ends = {{"", IfEnd::kAny},
                                             {"none", IfEnd::kNone},
                                             {"set", IfEnd::kSet},
                                             {"before", IfEnd::kBefore},
                                             {"after", IfEnd::kAfter}};
  client::WriteOptions options{
      .timeout = TimeoutOf(request),
      .request_id = client::RequestId::Parse(request.value("request_id", "")),
      .expiry = ExpiryOf(request),
      .if_end = ends.at(request.value("if_end", ""))};
  if (request.contains("if_version")) {
    options.if_version = std::stoull(request["if_version"].get<std::string>());
  }
  if (request.contains("if_value")) options.if_value = BytesOf(request, "if_value");
  if (request.contains("if_exists")) options.if_exists = request["if_exists"].get<bool>();
  return options;
}

std::vector<client::BatchItem> ItemsOf(const Json& request) {
  using Action = client::BatchItem::Action;
  const std::map<std::string, Action> actions = {
      {"put", Action::kWrite},   {"delete", Action::kWrite},  {"touch", Action::kTouch},
      {"check", Action::kCheck}, {"append", Action::kAppend}, {"increment", Action::kIncrement}};
  std::vector<client::BatchItem> items;
  for (const Json& item : request.at("items")) {
    const client::WriteOptions options = WriteOptionsOf(item);
    const std::string action = item.at("action");
    if (action == "empty") {
      items.push_back({.if_empty = RangeOf(item)});
      continue;
    }
    items.push_back({.key = BytesOf(item, "key"),
                     .if_version = options.if_version,
                     .if_value = options.if_value,
                     .if_exists = options.if_exists,
                     .expiry = options.expiry,
                     .if_end = options.if_end,
                     .action = actions.at(action)});
    if (item.contains("by")) items.back().by = std::stoll(item["by"].get<std::string>());
    if (action == "put" || action == "append") items.back().value = BytesOf(item, "value");
  }
  return items;
}

Json ToJson(const std::string& key, const client::Entry& entry) {
  return {{"key", absl::Base64Escape(key)},
          {"value", absl::Base64Escape(entry.value)},
          {"has_parts", entry.has_parts},
          {"version", std::to_string(entry.version)}};
}

Json ToJson(const client::GetAnswer& answer) {
  if (!answer.entry) return {{"found", false}};
  Json out = {{"found", true},
              {"value", absl::Base64Escape(answer.entry->value)},
              {"has_parts", answer.entry->has_parts},
              {"version", std::to_string(answer.entry->version)}};
  if (answer.expires) out["expires_in_ms"] = answer.expires->in.count();
  return out;
}

Json ToJson(const std::vector<client::GetAnswer>& answers) {
  Json entries = Json::array();
  for (const client::GetAnswer& answer : answers) entries.push_back(ToJson(answer));
  return {{"entries", entries}};
}

Json ToJson(const client::PutAnswer& answer) {
  return Written(answer.written(), answer.version, answer.actual_version);
}

Json ToJson(const client::DeleteAnswer& answer) {
  return Written(answer.version.has_value(), answer.version, answer.actual_version);
}

Json ToJson(const client::TouchAnswer& answer) {
  return Written(answer.version.has_value(), answer.version, answer.actual_version);
}

Json ToJson(const client::IncrementAnswer& answer) {
  Json out = Written(answer.written(), answer.version, answer.actual_version);
  if (answer.written()) out["sum"] = std::to_string(answer.value);
  return out;
}

Json ToJson(const client::AppendAnswer& answer) {
  return {{"position", std::to_string(answer.position)}};
}

Json ToJson(const client::Event& event) {
  return {{"position", std::to_string(event.position)}, {"value", absl::Base64Escape(event.value)}};
}

Json ToJson(const client::BatchAnswer& answer) {
  Json out = Written(answer.written(), answer.version, answer.actual_version);
  AddPositions(answer.positions, out);
  if (!answer.written()) out["failed_key"] = absl::Base64Escape(answer.failed_key);
  return out;
}

Json ToJson(const client::TransactAnswer& answer) {
  Json out = Written(answer.written(), std::nullopt, answer.actual_version);
  AddPositions(answer.positions, out);
  if (!answer.written()) out["range_failed"] = answer.range_failed;
  if (!answer.written()) out["failed_key"] = absl::Base64Escape(answer.failed_key);
  return out;
}

Json ToJson(const client::ScanPage& page) {
  Json out = {{"entries", Json::array()}};
  for (const client::ScanEntry& entry : page.entries) {
    out["entries"].push_back(ToJson(entry.key, {entry.value, entry.version, entry.has_parts}));
  }
  if (!page.next.empty()) out["cursor"] = absl::Base64Escape(page.next);
  return out;
}

Json ToJson(const client::MirrorChanges& changes) {
  Json out = Json::array();
  for (const auto& [key, entry] : changes) {
    out.push_back(entry ? ToJson(key, *entry) : Json{{"key", absl::Base64Escape(key)}});
  }
  return out;
}

Json ToJson(const client::AttemptInfo& attempt) {
  return {{"operation", attempt.operation},
          {"endpoint", attempt.endpoint},
          {"number", attempt.number},
          {"failed", attempt.error.has_value()}};
}

Json ToJson(const client::WatchUpdate& update) {
  using Kind = client::WatchEvent::Kind;
  const std::map<Kind, std::string> kinds = {{Kind::kPut, "put"},
                                             {Kind::kDeleted, "deleted"},
                                             {Kind::kExpired, "expired"},
                                             {Kind::kRestart, "restart"}};
  Json events = Json::array();
  for (const client::WatchEvent& event : update.events) {
    events.push_back(ToJson(event.key, {event.value, event.version, event.has_parts}));
    events.back()["kind"] = kinds.at(event.kind);
    events.back()["catching_up"] = event.catching_up;
    events.back()["renewal"] = event.renewal;
  }
  return {{"events", events},
          {"caught_up", update.caught_up},
          {"resume", absl::Base64Escape(update.token)}};
}

Json ToJson(const client::Error& error) {
  using Kind = client::ErrorKind;
  const std::map<Kind, std::string> kinds = {
      {Kind::kBadRequest, "bad_input"},   {Kind::kUnreachable, "unreachable"},
      {Kind::kRefused, "refused"},        {Kind::kTimedOut, "timed_out"},
      {Kind::kOutcomeUnknown, "unknown"}, {Kind::kFault, "fault"}};
  if (IsLockLost(error)) return {{"kind", "lock_lost"}, {"message", error.message}};
  Json out = {{"kind", kinds.at(error.kind)}, {"message", error.message}};
  if (error.reason) out["reason"] = ReasonName(*error.reason);
  if (error.metadata.contains("request_id")) out["request_id"] = error.metadata.at("request_id");
  if (const auto next = NextPosition(error)) out["next_position"] = std::to_string(*next);
  return out;
}

}  // namespace kvd::conformance
