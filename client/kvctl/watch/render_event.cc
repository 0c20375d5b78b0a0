#include "client/kvctl/watch/render_event.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "client/formats/encoding.h"
#include "client/kvctl/cli/render_entry.h"

namespace kvd::kvctl {
namespace {

using EventKind = client::WatchEvent::Kind;

// The bounds share one `encoding`, as a key and its value do.
nlohmann::ordered_json RestartFields(const client::WatchEvent& event) {
  const nlohmann::ordered_json bounds = KeyObject(event.key, event.end);
  return {{"from", bounds["key"]}, {"to", bounds["value"]}, {"encoding", bounds["encoding"]}};
}

nlohmann::ordered_json ChangeFields(const client::WatchEvent& event, bool has_value) {
  nlohmann::ordered_json fields =
      has_value ? KeyObject(event.key, event.value) : KeyObject(event.key);
  if (event.has_parts) fields = LargeCollectionObject(event.key, event.root);
  fields["version"] = event.version;
  if (event.expires_at_ms != 0) fields["expires_at_ms"] = event.expires_at_ms;
  fields["catching_up"] = event.catching_up;
  if (event.renewal) fields["renewal"] = true;
  return fields;
}

std::string EventJson(const client::WatchEvent& event, bool has_value) {
  nlohmann::ordered_json object{{"event", EventKindName(event.kind)}};
  object.update(event.kind == EventKind::kRestart ? RestartFields(event)
                                                  : ChangeFields(event, has_value));
  object["partition"] = event.partition.value;
  return object.dump() + "\n";
}

}  // namespace

std::string_view EventKindName(client::WatchEvent::Kind kind) {
  switch (kind) {
    case EventKind::kPut:
      return "put";
    case EventKind::kDeleted:
      return "deleted";
    case EventKind::kExpired:
      return "expired";
    case EventKind::kRestart:
      return "restart";
  }
  return "restart";
}

std::string EventLine(const client::WatchEvent& event, const EventStyle& style) {
  const auto& [format, keys_only, on_terminal] = style;
  const bool has_value = event.kind == EventKind::kPut && !keys_only;
  if (format == Format::kJson) return EventJson(event, has_value);
  const std::string key = KeyInLine(event.key, format, on_terminal);
  if (event.kind == EventKind::kRestart) {
    return fmt::format("restart\t{}\t{}\t{}\n", event.partition.value, key,
                       KeyInLine(event.end, format, on_terminal));
  }
  if (!has_value) return fmt::format("{}\t{}\n", EventKindName(event.kind), key);
  if (event.has_parts) return fmt::format("put\t{}\t{}\n", key, LargeCollectionInLine(event.root));
  return fmt::format("put\t{}\t{}\n", key, ValueInLine(event.value, format, on_terminal));
}

std::string CaughtUpJson() {
  return nlohmann::ordered_json{{"event", "caught_up"}}.dump() + "\n";
}

std::string EndOfUpdateLine(const EventStyle& style) {
  return style.format == Format::kJson ? R"({"event":"update"})"
                                         "\n"
                                       : "update\n";
}

std::vector<std::string> EventVariables(const client::WatchEvent& event) {
  const bool in_hex = (event.key + event.end).find('\0') != std::string::npos;
  const auto encoded = [&](const std::string& key) { return in_hex ? formats::ToHex(key) : key; };
  const bool expires = event.expires_at_ms != 0;
  return {fmt::format("KVCTL_WATCH_EVENT={}", EventKindName(event.kind)),
          "KVCTL_WATCH_KEY=" + encoded(event.key),
          "KVCTL_WATCH_END=" + encoded(event.end),
          fmt::format("KVCTL_WATCH_ENCODING={}", in_hex ? "hex" : ""),
          fmt::format("KVCTL_WATCH_VERSION={}", event.version),
          "KVCTL_WATCH_EXPIRES_AT_MS=" + (expires ? std::to_string(event.expires_at_ms) : ""),
          fmt::format("KVCTL_WATCH_PARTITION={}", event.partition.value),
          fmt::format("KVCTL_WATCH_HAS_PARTS={}", event.has_parts ? "1" : "")};
}

}  // namespace kvd::kvctl
