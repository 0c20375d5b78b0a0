#include "client/kvctl/import_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bitset>
#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "client/client.h"
#include "client/kvctl/arguments.h"
#include "client/kvctl/encoding.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

constexpr auto kRecordFields = std::to_array<std::string_view>(
    {"key", "value", "encoding", "expires_at_ms", "ttl_ms",
     // Reads print these, and an import ignores them.
     "expires_in_ms", "version", "partition", "owner", "staleness_ms", "default"});

Status BadRecord(const std::string& why) {
  return MakeStatus(StatusCode::kInvalidArgument, why);
}

// Watches the parser. After the first offence it keeps nothing, however much the line nests.
class RecordShape {
 public:
  using Event = nlohmann::json::parse_event_t;

  bool Keeps(int depth, Event event, const nlohmann::json& parsed) {
    if (!offence_.empty()) return false;
    if (event == Event::key) OnField(parsed.get_ref<const std::string&>());
    if (depth > 0 && (event == Event::object_start || event == Event::array_start)) {
      offence_ = "a field holds an object or an array; write it as a string";
    }
    return offence_.empty();
  }

  [[nodiscard]] const std::string& offence() const { return offence_; }

 private:
  void OnField(const std::string& name) {
    const auto at =
        static_cast<size_t>(std::ranges::find(kRecordFields, name) - kRecordFields.begin());
    if (at == kRecordFields.size()) {
      offence_ = fmt::format("field {} is not one of key, value, encoding, expires_at_ms, ttl_ms",
                             Quoted(name));
      return;
    }
    if (seen_[at]) offence_ = fmt::format("field {} is there twice", Quoted(name));
    seen_[at] = true;
  }

  std::bitset<kRecordFields.size()> seen_;
  std::string offence_;
};

Status ParseRecordObject(std::string_view line, nlohmann::json& object) {
  if (const size_t first = line.find_first_not_of(" \t\r");
      first != std::string_view::npos && line[first] == '[') {
    return BadRecord("begins an array; write one object per line, as jq -c '.[]' does");
  }
  RecordShape shape;
  const auto keeps = [&](int depth, RecordShape::Event event, const nlohmann::json& parsed) {
    return shape.Keeps(depth, event, parsed);
  };
  object = nlohmann::json::parse(line, keeps, /*allow_exceptions=*/false);
  if (!shape.offence().empty()) return BadRecord(shape.offence());
  if (object.is_object()) return OkStatus();
  if (!IsUtf8(line)) return BadRecord("is not UTF-8; save the file as UTF-8");
  return BadRecord(R"(is not one complete JSON object such as {"key":"a","value":"1"})");
}

// Null if the field is absent or null.
nlohmann::json* RecordField(nlohmann::json& object, const char* name) {
  const auto field = object.find(name);
  return field == object.end() || field->is_null() ? nullptr : &*field;
}

Status TakeRecordBytes(nlohmann::json& object, const char* name, bool base64, size_t max_bytes,
                       std::string& bytes) {
  nlohmann::json* field = RecordField(object, name);
  if (field == nullptr) return BadRecord(fmt::format("has no \"{}\"", name));
  if (!field->is_string())
    return BadRecord(fmt::format("\"{}\" is no string; put it in quotes", name));
  bytes = std::move(field->get_ref<std::string&>());
  if (base64) {
    auto decoded = FromBase64(bytes);
    if (!decoded.ok()) return BadRecord(fmt::format("{} {}", name, Message(decoded.status())));
    bytes = *std::move(decoded);
  }
  if (bytes.size() <= max_bytes) return OkStatus();
  return BadRecord(fmt::format("\"{}\" is larger than {}, which no cluster takes", name,
                               FormatBytes(max_bytes)));
}

// Some programs write whole numbers as 1000.0.
bool IsWholeBetween(const nlohmann::json& field, int64_t least, int64_t most) {
  if (!field.is_number()) return false;
  const auto number = field.get<double>();
  return number >= static_cast<double>(least) && number <= static_cast<double>(most) &&
         number == std::floor(number);
}

Status TakeRecordExpiry(nlohmann::json& object, UnixMillis now, ImportRecord& record) {
  const nlohmann::json* end = RecordField(object, "expires_at_ms");
  if (const nlohmann::json* ttl = RecordField(object, "ttl_ms")) {
    if (end != nullptr) return BadRecord(R"(has both "ttl_ms" and "expires_at_ms"; give one)");
    if (!IsWholeBetween(*ttl, 1, client::kMaxTtl.count())) {
      return BadRecord(R"("ttl_ms" is not a whole number of 1 ms to 100 years)");
    }
    record.expiry = client::Expiry::Ttl(std::chrono::milliseconds(ttl->get<int64_t>()));
    return OkStatus();
  }
  if (end == nullptr) {
    if (RecordField(object, "expires_in_ms") == nullptr) return OkStatus();
    return BadRecord(R"("expires_in_ms" sets no end; give "ttl_ms" or "expires_at_ms")");
  }
  const auto latest = static_cast<int64_t>(now) + client::kMaxTtl.count();
  if (!IsWholeBetween(*end, 1, latest)) {
    return BadRecord(
        R"("expires_at_ms" is not a number of milliseconds since 1970, at most 100 years ahead)");
  }
  record.expires_at = end->get<UnixMillis>();
  record.expiry = client::Expiry::At(record.expires_at);
  return OkStatus();
}

}  // namespace

StatusOr<ImportRecord> ParseImportRecord(std::string_view line, UnixMillis now) {
  nlohmann::json object;
  KVD_RETURN_IF_ERROR(ParseRecordObject(line, object));
  const nlohmann::json* encoding = RecordField(object, "encoding");
  const bool base64 = encoding != nullptr && *encoding != "utf-8";
  if (base64 && *encoding != "base64")
    return BadRecord(R"("encoding" is not one of utf-8, base64)");
  ImportRecord record;
  KVD_RETURN_IF_ERROR(TakeRecordBytes(object, "key", base64, kMaxKeyBytes, record.key));
  if (record.key.empty()) return BadRecord(R"("key" is empty; a key has at least 1 byte)");
  KVD_RETURN_IF_ERROR(
      TakeRecordBytes(object, "value", base64, client::kMaxValueBytes, record.value));
  KVD_RETURN_IF_ERROR(TakeRecordExpiry(object, now, record));
  return record;
}

}  // namespace kvd::kvctl
