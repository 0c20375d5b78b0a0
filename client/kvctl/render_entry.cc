#include "client/kvctl/render_entry.h"

#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>

#include "client/kvctl/encoding.h"
#include "client/kvctl/layout.h"
#include "client/kvctl/ttl.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

using nlohmann::ordered_json;

// One encoding for all byte strings of an object: as they are if all are text, else base64.
std::string Encode(std::string_view bytes, bool text) {
  return text ? std::string(bytes) : ToBase64(bytes);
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

std::string ShowValue(std::string_view value, Format format) {
  if (format == Format::kHex) return ToHex(value);
  if (format == Format::kBase64) return ToBase64(value);
  return IsUtf8(value) ? std::string(value) : ToBase64(value) + " (base64)";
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

std::string ScanField(std::string_view bytes, Format format) {
  if (format == Format::kHex) return ToHex(bytes);
  if (format == Format::kBase64) return ToBase64(bytes);
  return format == Format::kRaw ? std::string(bytes) : Visible(bytes);
}

}  // namespace

std::string RenderValue(std::string_view value, Format format, bool as_line) {
  if (format == Format::kHex) return ToHex(value) + "\n";
  if (format == Format::kBase64) return ToBase64(value) + "\n";
  std::string out(value);
  if (format != Format::kRaw && as_line) out += '\n';
  return out;
}

std::string RenderMeta(const EntryView& entry, Format format) {
  const bool plain = IsUtf8(entry.key) && Visible(entry.key) == entry.key;
  std::string out =
      fmt::format("key        {}\n", plain ? std::string(entry.key) : Quoted(entry.key));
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

std::string ScanLine(const client::ScanEntry& entry, Format format, bool keys_only) {
  if (format != Format::kJson) {
    if (keys_only) return ScanField(entry.key, format) + "\n";
    return ScanField(entry.key, format) + "\t" + ScanField(entry.value, format) + "\n";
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

std::string ShowKey(std::string_view key) {
  const bool plain = IsUtf8(key) && Visible(key) == key &&
                     key.find('"') == std::string_view::npos && DisplayWidth(key) <= 64;
  return plain ? fmt::format("\"{}\"", key) : Quoted(key);
}

}  // namespace kvd::kvctl
