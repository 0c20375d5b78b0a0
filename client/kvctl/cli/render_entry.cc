#include "client/kvctl/cli/render_entry.h"

#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>

#include "absl/strings/str_replace.h"
#include "client/formats/encoding.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/collection_format.h"
#include "common/unicode/characters.h"

namespace kvd::kvctl {
namespace {

using nlohmann::ordered_json;

int64_t MillisecondsRoundedUp(Duration duration) {
  return std::chrono::ceil<std::chrono::milliseconds>(duration).count();
}

// Formats a value for RenderMeta(). Later lines are indented, so that none looks like a field.
std::string ShowValue(std::string_view value, Format format) {
  if (format == Format::kHex) return formats::ToHex(value);
  if (format == Format::kBase64) return formats::ToBase64(value);
  if (!IsUtf8(value)) return formats::ToBase64(value) + " (base64)";
  return absl::StrReplaceAll(TextOnTerminal(value), {{"\n", "\n           "}});
}

std::string FieldInLine(std::string_view bytes, Format format,
                        std::string (*escape)(std::string_view)) {
  if (format == Format::kHex) return formats::ToHex(bytes);
  if (format == Format::kBase64) return formats::ToBase64(bytes);
  return format == Format::kRaw ? std::string(bytes) : escape(bytes);
}

std::string LineOnTerminal(std::string_view value) {
  return TextOnTerminal(EscapedKey(value));
}

std::string TypeAndSize(collection::Type type, uint64_t elements) {
  return fmt::format("{}, {}", collection::NameOf(type),
                     Plural(elements, type == collection::Type::kHash ? "field" : "element"));
}

}  // namespace

std::string KeyInLine(std::string_view key, Format format, bool on_terminal) {
  return FieldInLine(key, format, on_terminal ? KeyOnTerminal : EscapedKey);
}

std::string ValueInLine(std::string_view value, Format format, bool on_terminal) {
  return FieldInLine(value, format, on_terminal ? LineOnTerminal : EscapedKey);
}

ordered_json KeyObject(std::string_view key, std::optional<std::string_view> value) {
  const bool text = IsUtf8(key) && IsUtf8(value.value_or(""));
  ordered_json object;
  object["key"] = text ? std::string(key) : formats::ToBase64(key);
  if (value) object["value"] = text ? std::string(*value) : formats::ToBase64(*value);
  object["encoding"] = text ? "utf-8" : "base64";
  return object;
}

ordered_json EventLogObject(std::string_view log) {
  const ordered_json key = KeyObject(log);
  return {{"log", key["key"]}, {"encoding", key["encoding"]}};
}

void AddExpires(ordered_json& object, const std::optional<client::Expires>& expires) {
  if (!expires) return;
  object["expires_in_ms"] = expires->in.count();
  object["expires_at_ms"] = expires->at;
}

void AddServed(ordered_json& object, const client::Served& served) {
  object["partition"] = served.partition.value;
  object["owner"] = Visible(served.owner);
}

std::string RenderValue(std::string_view value, Format format, bool as_line) {
  if (format == Format::kHex) return formats::ToHex(value) + "\n";
  if (format == Format::kBase64) return formats::ToBase64(value) + "\n";
  std::string out(value);
  if (format != Format::kRaw && as_line) out += '\n';
  return out;
}

std::optional<std::string> RenderCollection(std::string_view value) {
  if (!collection::IsMarked(value)) return std::nullopt;
  const auto root = collection::DecodeRoot(value);
  if (!root.ok()) return std::nullopt;
  const auto rows = collection::RowsOf(*root);
  std::string out = fmt::format("({})", TypeAndSize(root->type, rows.size()));
  for (const std::vector<std::string>& row : rows) {
    for (size_t i = 0; i < row.size(); ++i)
      out.append(i == 0 ? "\n" : "\t").append(KeyOnTerminal(row[i]));
  }
  return out;
}

std::string DescribeLargeCollection(std::string_view root) {
  if (const auto length = collection::LengthOfLargeString(root)) {
    return fmt::format("(large string, {})", FormatBytes(*length));
  }
  const auto head = collection::PagedHeadOf(root);
  return fmt::format("(large {})", head ? TypeAndSize(head->type, head->elements) : "collection");
}

std::string LargeCollectionInLine(std::string_view root) {
  return DescribeLargeCollection(root) + "\thas_parts";
}

ordered_json LargeCollectionObject(std::string_view key, std::string_view root) {
  ordered_json object = KeyObject(key);
  object["has_parts"] = true;
  if (const auto head = collection::PagedHeadOf(root)) {
    object["type"] = collection::NameOf(head->type);
    const auto length = collection::LengthOfLargeString(root);
    object[length ? "bytes" : "elements"] = length.value_or(head->elements);
  }
  return object;
}

std::string RenderMeta(const EntryView& entry, Format format) {
  std::string out = fmt::format("key        {}\n", KeyInField(entry.key));
  if (entry.value) out += fmt::format("value      {}\n", ShowValue(*entry.value, format));
  if (entry.root) out += fmt::format("holds      {}\n", DescribeLargeCollection(*entry.root));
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
  ordered_json object = entry.root ? LargeCollectionObject(entry.key, *entry.root)
                                   : KeyObject(entry.key, entry.value);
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

ordered_json FlagAndVersion(std::string_view flag, std::optional<Version> version) {
  ordered_json fields{{std::string(flag), version.has_value()}};
  if (version) fields["version"] = *version;
  return fields;
}

std::string KeyJson(std::string_view key, const ordered_json& fields, const client::Served& served,
                    const std::optional<client::Expires>& expires) {
  ordered_json object = KeyObject(key);
  object.update(fields);
  AddExpires(object, expires);
  AddServed(object, served);
  return object.dump() + "\n";
}

std::string KeyInField(std::string_view key) {
  const bool plain = KeyOnTerminal(key) == key && !key.starts_with('"');
  return plain ? std::string(key) : Quoted(key, key.size());
}

std::string ShowKey(std::string_view key) {
  const bool plain = KeyOnTerminal(key) == key && key.find('"') == std::string_view::npos &&
                     CountCharacters(key) <= 64;
  if (!plain) return Quoted(key);
  // A backslash must be escaped, or the key a\n would look like a key with a line break.
  return fmt::format("\"{}\"", absl::StrReplaceAll(std::string(key), {{"\\", "\\\\"}}));
}

}  // namespace kvd::kvctl
