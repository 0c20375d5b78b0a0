#include "client/formats/json_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "client/formats/encoding.h"
#include "client/formats/json.h"
#include "common/bytes.h"
#include "common/text.h"

namespace kvd::formats {
namespace {

constexpr size_t kJsonLookahead = size_t{1} << 20U;

bool IsOfEtcd(std::string_view name) {
  return name == "create_revision" || name == "mod_revision" || name == "lease";
}

bool IsOfConsul(std::string_view name) {
  return name == "flags" || name == "namespace";
}

// An export of Consul has no sessions. But its clients give the keys of locks and of semaphores
// these flags, which they call LockFlagValue and SemaphoreFlagValue. jq 1.6 rounds such numbers.
bool AreFlagsOfConsulLock(std::string_view flags) {
  double number = 0;
  return absl::SimpleAtod(std::string(flags), &number) &&
         (number == static_cast<double>(0x2ddc'cbc0'58a5'0c18U) ||
          number == static_cast<double>(0xe0f6'9a2b'aa41'4de0U));
}

bool IsTextInBase64(std::string_view text) {
  if (text.size() % 4 != 0) return false;
  const auto bytes = FromBase64(text);
  const auto is_control = [](char c) {
    return static_cast<unsigned char>(c) < '\t' || (c > '\r' && c < ' ');
  };
  return bytes.ok() && IsUtf8(*bytes) && std::ranges::none_of(*bytes, is_control);
}

// Whether the object at the cursor is an entire etcd response rather than a single record.
bool IsEtcdResponse(Cursor& in) {
  Cursor ahead = in.Lookahead(kJsonLookahead);
  JsonReader json(ahead);
  if (!json.Enter('{') || !json.HasNext()) return false;
  auto name = json.ReadName();
  if (name && name->text == "count") {  // jq --sort-keys puts "count" before the other members.
    json.SkipValue();
    name = json.HasNext() ? json.ReadName() : std::nullopt;
  }
  if (!name) return false;
  if (name->text == "kvs") return json.Peek() == '[';
  if (name->text != "header" || !json.Enter('{') || !json.HasNext()) return false;
  name = json.ReadName();
  return name && name->text == "cluster_id";
}

class JsonRecords final : public RecordReader {
 public:
  JsonRecords(Cursor& in, JsonShape shape, UnixMillis now)
      : in_(in), json_(in), shape_(shape), now_(now) {}

  Item Next() override {
    if (json_.flaw() && !Recover()) return Flaw{begun_, TooLarge("a line"), /*is_final=*/true};
    if (!(shape_ == JsonShape::kObject ? FindMember() : FindRecord())) {
      return json_.flaw() ? Item(Flaw{json_.flaw()->place, json_.flaw()->why, true}) : End{};
    }
    begun_ = in_.place();
    Item item = shape_ == JsonShape::kObject ? ReadMember() : ReadRecord();
    if (json_.flaw()) return FlawOfSyntax();
    if (auto* record = std::get_if<Record>(&item); record != nullptr && !EndsLine()) {
      record->next_line = record->line;
    }
    return item;
  }

  [[nodiscard]] std::string description() const override {
    if (shape_ == JsonShape::kObject) return "a JSON object of keys and values";
    if (shape_ == JsonShape::kEtcd) return "JSON of etcd";
    if (shape_ == JsonShape::kConsul) return "an export of Consul";
    return has_array_ ? "a JSON array" : "JSON lines";
  }

  [[nodiscard]] bool may_have_leases() const override {
    return shape_ == JsonShape::kEtcd || shape_ == JsonShape::kConsul;
  }

  [[nodiscard]] std::vector<std::string> caveats() const override {
    std::vector<std::string> caveats;
    if (flags_ > 0) {
      caveats.push_back(Plural(flags_, "key") + " had flags in Consul, which are not kept");
    }
    if (shape_ == JsonShape::kRecords && has_long_base64_ && encoded_texts_ == records_) {
      caveats.emplace_back(
          "all values look like base64, and are stored as that text; if they are from Consul, "
          "import them again with --format consul");
    }
    if (shape_ == JsonShape::kConsul && values_ > 0 && encoded_texts_ == 0) {
      caveats.emplace_back(
          "no value is text after its base64 is decoded; if the values were plain, remove "
          "the field \"flags\" and import them again");
    }
    return caveats;
  }

  [[nodiscard]] std::optional<std::string> doubt() const override {
    const std::string anyway = "; to import it anyway, add --format etcd";
    if (has_more_) return "etcd has more keys than --limit has let into this file" + anyway;
    if (shape_ != JsonShape::kEtcd || records_ == 0 || values_ > 0) return std::nullopt;
    return "no key has a value, as after etcdctl get --keys-only" + anyway;
  }

 private:
  // Advances to the next record. Returns false at the end of the input, or after a flaw.
  bool FindRecord() {
    while (!json_.flaw()) {
      const bool is_in_response = is_in_response_ && json_.depth() == 1;
      if (json_.depth() > 0 && !json_.HasNext()) continue;
      if (is_in_response) {
        ReadMemberOfResponse();
      } else if (json_.depth() > 0) {
        return json_.Peek() != Cursor::kEnd || json_.Enter('{');
      } else if (!EnterTopLevel()) {
        return json_.Peek() != Cursor::kEnd;
      }
    }
    return false;
  }

  bool EnterTopLevel() {
    const int first = json_.Peek();
    is_in_response_ = first == '{' && shape_ == JsonShape::kEtcd && IsEtcdResponse(in_);
    has_array_ = has_array_ || first == '[';
    return (is_in_response_ || first == '[') && json_.Enter(static_cast<char>(first));
  }

  void ReadMemberOfResponse() {
    const auto name = json_.ReadName();
    if (name && name->text == "kvs") {
      json_.Enter('[');
    } else if (name && name->text == "more") {
      has_more_ = json_.ReadScalar().value_or(Cell{}).text == "true";
    } else {
      json_.SkipValue();
    }
  }

  Item ReadRecord() {
    is_alone_ = json_.depth() == 0;
    is_leased_ = false;
    Fields fields{.place = begun_};
    std::optional<Flaw> flaw;
    json_.Enter('{');
    while (json_.HasNext()) {
      const auto name = json_.ReadName();
      auto cell = json_.ReadScalar();
      if (name && !flaw) flaw = Assign(*name, std::move(cell), fields);
    }
    if (flaw) return *std::move(flaw);
    Count(fields);
    if (shape_ != JsonShape::kRecords) {
      if (!fields.value) fields.value.emplace();  // etcd omits an empty value.
      fields.encoding = Cell{"base64"};
      fields.has_plain_key = shape_ == JsonShape::kConsul;
    }
    Item item = MakeRecord(std::move(fields), now_);
    if (auto* record = std::get_if<Record>(&item)) record->is_leased = is_leased_;
    return item;
  }

  void Count(const Fields& fields) {
    const bool may_matter =
        shape_ == JsonShape::kConsul ? encoded_texts_ == 0 : encoded_texts_ == records_;
    ++records_;
    if (!fields.value) return;
    const std::string& value = fields.value->text;
    if (!value.empty()) ++values_;
    if (!may_matter || fields.encoding || !IsTextInBase64(value)) return;
    ++encoded_texts_;
    has_long_base64_ = has_long_base64_ || value.size() >= 8 || value.ends_with('=');
  }

  std::optional<Flaw> Assign(const Cell& name, std::optional<Cell> cell, Fields& fields) {
    const bool is_set = cell && cell->text != "0";
    if (shape_ == JsonShape::kEtcd && IsOfEtcd(name.text)) {
      is_leased_ |= name.text == "lease" && is_set;
      return std::nullopt;
    }
    if (shape_ == JsonShape::kConsul && IsOfConsul(name.text)) {
      if (name.text != "flags" || !is_set) return std::nullopt;
      is_leased_ = AreFlagsOfConsulLock(cell->text);
      flags_ += is_leased_ ? 0 : 1;
      return std::nullopt;
    }
    const Field field = JsonFieldNamed(name.text);
    if (field == nullptr) return Flaw{name.place, "field " + NoSuchField(name.text) + Hint(name)};
    if (field != &Fields::ignored && fields.*field) {
      return Flaw{name.place, fmt::format("field {} is there twice", Quoted(name.text))};
    }
    fields.*field = std::move(cell);
    return std::nullopt;
  }

  [[nodiscard]] std::string Hint(const Cell& name) const {
    if (IsOfEtcd(name.text)) return "; for keys of etcd add --format etcd";
    if (IsOfConsul(name.text)) return "; for keys of Consul add --format consul";
    if (name.text == "has_parts") return "; only kvctl export writes all of a large collection";
    const bool may_be_object = is_alone_ && begun_.line == 1;
    return may_be_object ? "; if the names of the fields are the keys, add --format object" : "";
  }

  bool FindMember() {
    while (!json_.flaw()) {
      if (json_.depth() == 0 && (json_.Peek() == Cursor::kEnd || !json_.Enter('{'))) return false;
      if (json_.HasNext()) return json_.Peek() != Cursor::kEnd || json_.ReadName();
    }
    return false;
  }

  Item ReadMember() {
    auto key = json_.ReadName();
    auto value = json_.ReadScalar();
    if (key && !value) {
      return Flaw{begun_, Quoted(key->text) + R"( is null; remove it, or write "" for no bytes)"};
    }
    return MakeRecord({.place = begun_, .key = std::move(key), .value = std::move(value)}, now_);
  }

  bool EndsLine() {
    size_t ahead = 0;
    while (ahead < 16 && (in_.Peek(ahead) == ',' || in_.Peek(ahead) == ' ')) ++ahead;
    const int next = in_.Peek(ahead);
    return next == '\n' || next == '\r' || next == Cursor::kEnd;
  }

  // Returns the syntax error. If it is confined to a top-level record on one line, reading can
  // resume at the next line. Any other syntax error ends the input.
  Flaw FlawOfSyntax() {
    Flaw flaw = *json_.flaw();
    const bool has_left_line = flaw.place.line > begun_.line;
    is_at_record_ = is_alone_ && has_left_line && flaw.place.column == 1 && in_.Peek() == '{';
    if (is_at_record_) return {begun_, "the object is not closed; is the line cut short?"};
    flaw.is_final = !is_alone_ || has_left_line;
    return flaw;
  }

  bool Recover() {
    json_.Reset();
    return is_at_record_ || in_.SkipRestOfLine();
  }

  Cursor& in_;
  JsonReader json_;
  const JsonShape shape_;
  const UnixMillis now_;

  Place begun_;                // Where the latest record began.
  bool is_alone_ = false;      // The latest record is not inside a container.
  bool is_at_record_ = false;  // After a parse error, the cursor is at the next record.
  bool is_leased_ = false;     // The latest record has a lease.
  bool is_in_response_ = false;
  bool has_array_ = false;

  bool has_more_ = false;
  uint64_t records_ = 0;
  uint64_t values_ = 0;  // The number of non-empty values read so far.
  // The number of values that decode from base64 to text. Counting stops as soon as the warning in
  // caveats() that depends on it is ruled out.
  uint64_t encoded_texts_ = 0;
  bool has_long_base64_ = false;  // Some value is unlikely to be base64 by mere coincidence.
  uint64_t flags_ = 0;
};

}  // namespace

JsonShape GuessJsonShape(Cursor& in) {
  if (IsEtcdResponse(in)) return JsonShape::kEtcd;
  Cursor ahead = in.Lookahead(kJsonLookahead);
  JsonReader json(ahead);
  bool is_record = json.Peek() == '[';
  if (is_record && json.Enter('[')) json.HasNext();
  if (!json.Enter('{')) return JsonShape::kRecords;

  JsonShape shape = JsonShape::kRecords;
  bool has_key = false;
  while (json.HasNext()) {
    const std::string name = absl::AsciiStrToLower(json.ReadName().value_or(Cell{}).text);
    has_key = has_key || name == "key";
    is_record = is_record || name == "key" || name == "value";
    if (name == "create_revision") shape = JsonShape::kEtcd;
    if (name == "flags" && json.Peek() != '"') shape = JsonShape::kConsul;
    json.SkipValue();
  }
  if (is_record) return has_key ? shape : JsonShape::kRecords;
  // No field is named "key" or "value". A single such object is read as a map of keys to values.
  // Several in a row are still read as records.
  return json.Peek() == Cursor::kEnd ? JsonShape::kObject : JsonShape::kRecords;
}

bool MayBeCutFromEtcd(Cursor& in) {
  Cursor ahead = in.Lookahead(kJsonLookahead);
  JsonReader json(ahead);
  if (json.Peek() == '[' && json.Enter('[')) json.HasNext();
  if (!json.Enter('{')) return false;
  Fields fields;
  while (json.HasNext()) {
    const Field field = FieldNamed(json.ReadName().value_or(Cell{}).text);
    fields.*(field != nullptr ? field : &Fields::ignored) = json.ReadScalar();
  }
  if (!fields.key || !fields.value || fields.encoding || !IsTextInBase64(fields.key->text))
    return false;
  // A short key can be valid base64 by coincidence, so then the value must decode to text too.
  const std::string& value = fields.value->text;
  if (fields.key->text.size() < 8) return !value.empty() && IsTextInBase64(value);
  return value.size() % 4 == 0 && FromBase64(value).ok();
}

std::unique_ptr<RecordReader> ReadJsonRecords(Cursor& in, JsonShape shape, UnixMillis now) {
  return std::make_unique<JsonRecords>(in, shape, now);
}

}  // namespace kvd::formats
