// How keys and values look on standard output.
//
// Pure. Threading: no shared state.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "client/answers.h"
#include "client/kvctl/cli/settings.h"

namespace kvd::kvctl {

// Formats a value for output. The formats text and raw give the unchanged bytes, and text adds a
// newline if `as_line`. Hex and base64 always end in a newline.
[[nodiscard]] std::string RenderValue(std::string_view value, Format format, bool as_line);

// A collection of the Redis port for a terminal: its type and size, and a line for each element,
// without a final newline. nullopt if the value is no valid collection.
[[nodiscard]] std::optional<std::string> RenderCollection(std::string_view value);

// What stands for the value of a key with parts: "(large list, 5000 elements)".
[[nodiscard]] std::string DescribeLargeCollection(std::string_view root);

// The same in place of ValueInLine(), with a further field, so that no value looks like it.
[[nodiscard]] std::string LargeCollectionInLine(std::string_view root);

// KeyObject() of a key with parts. It has no "value".
[[nodiscard]] nlohmann::ordered_json LargeCollectionObject(std::string_view key,
                                                           std::string_view root);

// A key or a value as a field of a line whose fields are separated by tabs. Only the format raw can
// break the line.
[[nodiscard]] std::string KeyInLine(std::string_view key, Format format, bool on_terminal);
[[nodiscard]] std::string ValueInLine(std::string_view value, Format format, bool on_terminal);

// A key with its value and metadata. RenderMeta() prints one line for each field that is set.
struct EntryView {
  std::string_view key;
  std::optional<std::string_view> value;
  std::optional<Version> version;  // nullopt: the key is absent, and `value` is a default.
  std::optional<Duration> stale_by;
  const client::Served& served;
  std::optional<client::Expires> expires{};
  std::optional<std::string_view> root{};  // Set instead of `value` if the key has parts.
};
[[nodiscard]] std::string RenderMeta(const EntryView& entry, Format format);

[[nodiscard]] std::string EntryJson(const EntryView& entry);

// The result of an operation on one key as a line of JSON: the key and its encoding, `fields`, the
// expiry time, the partition and its owner node.
[[nodiscard]] std::string KeyJson(std::string_view key, const nlohmann::ordered_json& fields,
                                  const client::Served& served,
                                  const std::optional<client::Expires>& expires = {});

// Returns {`flag`:true,"version":...}, or {`flag`:false} if `version` is nullopt.
[[nodiscard]] nlohmann::ordered_json FlagAndVersion(std::string_view flag,
                                                    std::optional<Version> version);

// {"key":...,"value":...,"encoding":...}. Key and value are both base64 unless both are UTF-8.
[[nodiscard]] nlohmann::ordered_json KeyObject(std::string_view key,
                                               std::optional<std::string_view> value = {});

// {"log":...,"encoding":...}, for the name of an event log.
[[nodiscard]] nlohmann::ordered_json EventLogObject(std::string_view log);

void AddExpires(nlohmann::ordered_json& object, const std::optional<client::Expires>& expires);
void AddServed(nlohmann::ordered_json& object, const client::Served& served);

// Formats a key for a line such as "key  NAME": unchanged if printable, else quoted and escaped.
[[nodiscard]] std::string KeyInField(std::string_view key);

// A key for a message: always quoted, and escaped if it is not printable.
[[nodiscard]] std::string ShowKey(std::string_view key);

}  // namespace kvd::kvctl
