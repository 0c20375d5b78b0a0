#include "client/formats/record.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "absl/strings/numbers.h"
#include "client/client.h"
#include "client/formats/encoding.h"
#include "common/bytes.h"

namespace kvd::formats {
namespace {

// The earliest expiry time that import accepts, in Unix milliseconds (the year 1973). A lower
// number is probably a time in seconds, which stays below this limit until the year 5138.
constexpr int64_t kEarliestExpiry = 100'000'000'000;

constexpr auto kFields = std::to_array<std::pair<std::string_view, Field>>({
    {"key", &Fields::key},
    {"value", &Fields::value},
    {"encoding", &Fields::encoding},
    {"expires_at_ms", &Fields::expires_at_ms},
    {"ttl_ms", &Fields::ttl_ms},
    {"expires_in_ms", &Fields::expires_in_ms},
    {"version", &Fields::ignored},
    {"partition", &Fields::ignored},
    {"owner", &Fields::ignored},
    {"staleness_ms", &Fields::ignored},
    {"default", &Fields::ignored},
});

std::optional<Flaw> Decode(Cell& cell, std::string_view name, bool is_base64, size_t max_bytes) {
  if (is_base64 && !cell.is_number) {
    auto bytes = FromBase64(cell.text);
    if (!bytes.ok()) return Flaw{cell.place, fmt::format("{} {}", name, Message(bytes.status()))};
    cell.text = *std::move(bytes);
  }
  if (cell.text.size() <= max_bytes) return std::nullopt;
  return Flaw{cell.place, fmt::format("\"{}\" is larger than {}, which no cluster takes", name,
                                      FormatBytes(max_bytes))};
}

// Checks that the line of a root or a part has its two fields, and no others.
std::optional<Flaw> CheckCollectionFields(const Fields& fields) {
  const bool of_root = fields.root || fields.parts;
  const bool of_part = fields.part || fields.data;
  if (!of_root && !of_part) return std::nullopt;
  const bool has_pair = (fields.root && fields.parts) || (fields.part && fields.data);
  if (!has_pair || (of_root && of_part) || fields.value) {
    return Flaw{fields.place,
                R"(needs either "value", or "root" and "parts", or "part" and "data")"};
  }
  if (of_root || (!fields.ttl_ms && !fields.expires_at_ms)) return std::nullopt;
  return Flaw{fields.place, R"(a part cannot expire; give the expiry in the line with "root")"};
}

// Leaves the bytes of a root or a part in `fields.value`.
std::optional<Flaw> DecodeKeyAndValue(Fields& fields) {
  const bool is_base64 = fields.encoding && fields.encoding->text != "utf-8";
  if (is_base64 && fields.encoding->text != "base64") {
    return Flaw{fields.encoding->place, R"("encoding" is not one of utf-8, base64)"};
  }
  if (!fields.key) return Flaw{fields.place, R"(has no "key")"};
  std::optional<Cell>& opaque = fields.root ? fields.root : fields.data;
  if (!fields.value && !opaque) return Flaw{fields.place, R"(has no "value")"};
  if (fields.key->text.empty()) {
    return Flaw{fields.key->place, R"("key" is empty; a key has at least 1 byte)"};
  }
  if (auto flaw = Decode(*fields.key, "key", is_base64 && !fields.has_plain_key, kMaxKeyBytes))
    return flaw;
  if (!opaque) return Decode(*fields.value, "value", is_base64, client::kMaxValueBytes);
  fields.value = Cell{std::move(opaque->text), opaque->place};
  return Decode(*fields.value, fields.root ? "root" : "data", /*is_base64=*/true,
                client::kMaxValueBytes);
}

// Accepts 1000.0 and the JSON number 1e3, because some programs write integers that way. Rejects
// exponents elsewhere: a spreadsheet that writes 1.89609E+12 has rounded away digits.
std::optional<int64_t> WholeNumberOf(const Cell& cell, int64_t most) {
  if (!cell.is_number && cell.text.find_first_of("eE") != std::string::npos) return std::nullopt;
  double number = 0;
  if (!absl::SimpleAtod(cell.text, &number) || number != std::floor(number)) return std::nullopt;
  if (number < 1 || number > static_cast<double>(most)) return std::nullopt;
  return static_cast<int64_t>(number);
}

std::variant<client::Expiry, Flaw> ExpiryOf(const Fields& fields, UnixMillis now) {
  const std::optional<Cell>& end = fields.expires_at_ms;
  if (const std::optional<Cell>& ttl = fields.ttl_ms) {
    if (end) return Flaw{ttl->place, R"(has both "ttl_ms" and "expires_at_ms"; give one)"};
    const auto ms = WholeNumberOf(*ttl, client::kMaxTtl.count());
    if (!ms) return Flaw{ttl->place, R"("ttl_ms" is not a whole number of 1 ms to 100 years)"};
    return client::Expiry::Ttl(std::chrono::milliseconds(*ms));
  }
  if (!end && !fields.expires_in_ms) return client::Expiry{};
  if (!end) {
    return Flaw{fields.expires_in_ms->place,
                R"("expires_in_ms" sets no end; give "ttl_ms" or "expires_at_ms")"};
  }
  const auto ms = WholeNumberOf(*end, static_cast<int64_t>(now) + client::kMaxTtl.count());
  if (!ms) {
    return Flaw{end->place, fmt::format("\"expires_at_ms\" is {}; give milliseconds since 1970 "
                                        "with all digits, at most 100 years ahead",
                                        Quoted(end->text))};
  }
  if (*ms >= kEarliestExpiry) return client::Expiry::At(static_cast<UnixMillis>(*ms));
  return Flaw{end->place, fmt::format("\"expires_at_ms\" is {}, which is before 1974; multiply "
                                      "seconds by 1000, and give a duration as \"ttl_ms\"",
                                      *ms)};
}

Item WithPartNumbers(Record record, const Fields& fields) {
  const std::optional<Cell>& cell = fields.part ? fields.part : fields.parts;
  if (!cell) return record;
  uint64_t& number = fields.part ? record.part.emplace() : record.parts;
  const std::string digits =
      cell->text.substr(0, cell->text.size() - (cell->text.ends_with(".0") ? 2 : 0));
  if (absl::SimpleAtoi(digits, &number) && !record.is_whole_key()) return record;
  return Flaw{cell->place, fields.part ? R"("part" is not a whole number of 0 or more)"
                                       : R"("parts" is not a whole number of 1 or more)"};
}

}  // namespace

Field FieldNamed(std::string_view name) {
  const auto* field = std::ranges::find(kFields, name, &std::pair<std::string_view, Field>::first);
  return field == kFields.end() ? nullptr : field->second;
}

Field JsonFieldNamed(std::string_view name) {
  if (name == "root") return &Fields::root;
  if (name == "parts") return &Fields::parts;
  if (name == "part") return &Fields::part;
  return name == "data" ? &Fields::data : FieldNamed(name);
}

std::string NoSuchField(std::string_view name) {
  return Quoted(name) + " is not one of key, value, encoding, expires_at_ms, ttl_ms";
}

std::string TooLarge(std::string_view what) {
  return fmt::format("{} is larger than {}, which no cluster takes; is a quote open?", what,
                     FormatBytes(client::kMaxValueBytes));
}

std::optional<Flaw> CheckIsText(const Cell& cell) {
  if (IsUtf8(cell.text) && cell.text.find('\0') == std::string::npos) return std::nullopt;
  return Flaw{cell.place, Quoted(cell.text) + " is not UTF-8 text; save the file as UTF-8"};
}

Item MakeRecord(Fields fields, UnixMillis now) {
  if (auto flaw = CheckCollectionFields(fields)) return *std::move(flaw);
  if (auto flaw = DecodeKeyAndValue(fields)) return *std::move(flaw);
  auto expiry = ExpiryOf(fields, now);
  if (auto* flaw = std::get_if<Flaw>(&expiry)) return std::move(*flaw);
  Record record{.key = std::move(fields.key->text),
                .value = std::move(fields.value->text),
                .expiry = std::get<client::Expiry>(expiry),
                .line = fields.place.line,
                .next_line = fields.place.line + 1};
  return WithPartNumbers(std::move(record), fields);
}

}  // namespace kvd::formats
