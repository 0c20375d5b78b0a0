// How keys and values look on standard output.
//
// Pure. Threading: values.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "client/answers.h"
#include "client/kvctl/cli/settings.h"

namespace kvd::kvctl {

// Text and raw are the bytes themselves; text gets a newline if `as_line`. Hex and base64 always
// end in a newline.
[[nodiscard]] std::string RenderValue(std::string_view value, Format format, bool as_line);

// The fields of an entry, a line each. The value is left out if it is nullopt.
struct EntryView {
  std::string_view key;
  std::optional<std::string_view> value;
  std::optional<Version> version;  // nullopt: the key is absent, the value a default.
  std::optional<Duration> stale_by;
  const client::Served& served;
  std::optional<client::Expires> expires{};
};
[[nodiscard]] std::string RenderMeta(const EntryView& entry, Format format);

// {"key":...,"value":...,"encoding":...,"version":...,"partition":...,"owner":...}
[[nodiscard]] std::string EntryJson(const EntryView& entry);

// The answer of an operation on one key, as a line: the key and its encoding, `fields`, the expiry
// time, the partition and its owner.
[[nodiscard]] std::string KeyJson(std::string_view key, const nlohmann::ordered_json& fields,
                                  const client::Served& served,
                                  const std::optional<client::Expires>& expires = {});

// {FLAG:true,"version":...}, or {FLAG:false} without a version.
[[nodiscard]] nlohmann::ordered_json FlagAndVersion(std::string_view flag,
                                                    std::optional<Version> version);

// {"key":...,"value":...,"encoding":...}. Key and value are both base64 unless both are UTF-8.
[[nodiscard]] nlohmann::ordered_json KeyObject(std::string_view key,
                                               std::optional<std::string_view> value = {});
void AddExpires(nlohmann::ordered_json& object, const std::optional<client::Expires>& expires);
void AddServed(nlohmann::ordered_json& object, const client::Served& served);

// A key for a labelled field: unchanged if it is printable, else quoted and escaped.
[[nodiscard]] std::string KeyInField(std::string_view key);

// A key for a message: always quoted, and escaped if it is not printable.
[[nodiscard]] std::string ShowKey(std::string_view key);

}  // namespace kvd::kvctl
