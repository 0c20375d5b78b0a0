#include "client/kvctl/cli/render_entry.h"

#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>

#include "absl/strings/str_replace.h"
#include "client/formats/encoding.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

using nlohmann::ordered_json;

// One encoding for all byte strings of an object: as they are if all are text, else base64.
std::string Encode(std::string_view bytes, bool text) {
  return text ? std::string(bytes) : formats::ToBase64(bytes);
}

std::string_view EncodingName(bool text) {
  return text ? "utf-8" : "base64";
}

int64_t MillisecondsRoundedUp(Duration duration) {
  return std::chrono::ceil<std::chrono::milliseconds>(duration).count();
}

void AddServed(ordered_json& object, const client::Served& served) {
  object["partition"] = served.partition.value;
  object["owner"] = Visible(served.owner);
}

// Further lines are indented, so that none passes for a field.
std::string ShowValue(std::string_view value, Format format) {
  if (format == Format::kHex) return formats::ToHex(value);
  if (format == Format::kBase64) return formats::ToBase64(value);
  if (!IsUtf8(value)) return formats::ToBase64(value) + " (base64)";
  return absl::StrReplaceAll(TextOnTerminal(value), {{"\n", "\n           "}});
}

void AddExpires(ordered_json& object, const std::optional<client::Expires>& expires) {
  if (!expires) return;
  object["expires_in_ms"] = expires->in.count();
  object["expires_at_ms"] = expires->at;
}

ordered_json KeyObject(std::string_view key, std::optional<std::string_view> value = std::nullopt) {
  const bool text = IsUtf8(key) && IsUtf8(value.value_or(""));
  ordered_json object;
  object["key"] = Encode(key, text);
  if (value) object["value"] = Encode(*value, text);
  object["encoding"] = EncodingName(text);
  return object;
}

using Escape = std::string (*)(std::string_view);

std::string ScanField(std::string_view bytes, Format format, Escape escape) {
  if (format == Format::kHex) return formats::ToHex(bytes);
  if (format == Format::kBase64) return formats::ToBase64(bytes);
  return format == Format::kRaw ? std::string(bytes) : escape(bytes);
}

std::string LineOnTerminal(std::string_view value) {
  return TextOnTerminal(Visible(value));
}

}  // namespace

std::string RenderValue(std::string_view value, Format format, bool as_line) {
  if (format == Format::kHex) return formats::ToHex(value) + "\n";
  if (format == Format::kBase64) return formats::ToBase64(value) + "\n";
  std::string out(value);
  if (format != Format::kRaw && as_line) out += '\n';
  return out;
}

std::string RenderMeta(const EntryView& entry, Format format) {
  std::string out = fmt::format("key        {}\n", KeyInField(entry.key));
  if (entry.value) out += fmt::format("value      {}\n", ShowValue(*entry.value, format));
  out +=
      fmt::format("version    {}\n", entry.version ? std::to_string(*entry.version) : "- (absent)");
  out += fmt::format("partition  {}\nowner      {}\n", entry.served.partition.value,
                     Visible(entry.served.owner));
  if (entry.expires) {
    out += fmt::format("expires    in {}, at {}\n", FormatAge(entry.expires->in),
                       FormatTimestamp(entry.expires->at));
  }
  if (entry.stale_by) {
    out += fmt::format("staleness  at most {} ms\n", MillisecondsRoundedUp(*entry.stale_by));
  }
  return out;
}

std::string EntryJson(const EntryView& entry) {
  ordered_json object = KeyObject(entry.key, entry.value);
  if (entry.version) {
    object["version"] = *entry.version;
  } else {
    object["default"] = true;
  }
  if (entry.stale_by) object["staleness_ms"] = MillisecondsRoundedUp(*entry.stale_by);
  AddExpires(object, entry.expires);
  AddServed(object, entry.served);
  return object.dump() + "\n";
}

std::string KeyFactJson(const KeyFact& fact) {
  ordered_json object = KeyObject(fact.key);
  object[std::string(fact.flag)] = fact.holds;
  if (fact.version) object["version"] = *fact.version;
  AddExpires(object, fact.expires);
  AddServed(object, fact.served);
  return object.dump() + "\n";
}

std::string SumJson(std::string_view key, const client::IncrementAnswer& answer) {
  ordered_json object = KeyObject(key);
  object["value"] = answer.value;
  object["version"] = answer.version;
  AddServed(object, answer.served);
  return object.dump() + "\n";
}

std::string BatchJson(size_t items, const client::BatchAnswer& answer) {
  ordered_json object{{"written", true}, {"items", items}, {"version", answer.version}};
  AddServed(object, answer.served);
  return object.dump() + "\n";
}

std::string ScanLine(const client::ScanEntry& entry, const ScanStyle& style) {
  const auto& [format, keys_only, on_terminal, end] = style;
  if (format != Format::kJson) {
    const std::string key = ScanField(entry.key, format, on_terminal ? KeyOnTerminal : EscapedKey);
    if (keys_only) return key + end;
    return key + "\t" + ScanField(entry.value, format, on_terminal ? LineOnTerminal : Visible) +
           end;
  }
  if (keys_only) return KeyObject(entry.key).dump() + "\n";
  ordered_json object = KeyObject(entry.key, entry.value);
  object["version"] = entry.version;
  AddExpires(object, entry.expires);
  return object.dump() + "\n";
}

std::string ExportLine(const client::ScanEntry& entry) {
  ordered_json object = KeyObject(entry.key, entry.value);
  if (entry.expires) object["expires_at_ms"] = entry.expires->at;
  return object.dump() + "\n";
}

std::string KeyInField(std::string_view key) {
  const bool plain = KeyOnTerminal(key) == key && !key.starts_with('"');
  return plain ? std::string(key) : Quoted(key, key.size());
}

std::string ShowKey(std::string_view key) {
  const bool plain = KeyOnTerminal(key) == key && key.find('"') == std::string_view::npos &&
                     DisplayWidth(key) <= 64;
  return plain ? fmt::format("\"{}\"", key) : Quoted(key);
}

}  // namespace kvd::kvctl
