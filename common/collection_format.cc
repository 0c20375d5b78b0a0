#include "common/collection_format.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <functional>
#include <utility>

#include "common/bytes.h"

namespace kvd::collection {
namespace {

using Records = std::vector<std::string_view>;

// No UTF-8 text begins like this. The last byte is the format of hashes.
constexpr std::string_view kMark("\xff\x00kvd:resp:hash\x01", 16);
constexpr uint32_t kNoHash = 0xffffffff;  // No field is so long.
constexpr size_t kFormatAt = kMark.size() + sizeof kNoHash + sizeof(Type);
constexpr uint8_t kFormat = 1;
constexpr uint8_t kPagedFormat = 2;
constexpr uint8_t kFormatWithGroups = 3;
constexpr uint8_t kFormatWithLargeValues = 4;
constexpr uint64_t kSignBit = uint64_t{1} << 63U;

Status Invalid(std::string_view why) {
  return MakeStatus(StatusCode::kDataLoss, why);
}

uint64_t HashOf(std::string_view member, uint64_t seed) {
  return XXH3_64bits_withSeed(member.data(), member.size(), seed) >> 12U;
}

std::string_view KeyOf(std::string_view record) {
  return ElementOf(record).key;
}

bool Ascend(const Records& records) {
  return std::ranges::adjacent_find(records, std::greater_equal(), KeyOf) == records.end();
}

// A program that writes a hash through gRPC need not sort its fields. Of equal ones the first
// counts.
void SortFields(Records& records) {
  if (Ascend(records)) return;
  std::ranges::stable_sort(records, {}, KeyOf);
  const auto are_alike = [](auto a, auto b) { return KeyOf(a) == KeyOf(b); };
  records.erase(std::unique(records.begin(), records.end(), are_alike), records.end());
}

bool AreMembers(const Root& root, size_t value_bytes) {
  const auto is_member = [value_bytes, seed = NumberIn(root.attributes)](std::string_view record) {
    const auto [key, value] = ElementOf(record);
    return key.size() >= kNumberBytes && value.size() == value_bytes &&
           NumberIn(key) == HashOf(key.substr(kNumberBytes), seed);
  };
  return root.attributes.size() == kNumberBytes && std::ranges::all_of(root.records, is_member) &&
         Ascend(root.records);
}

// Compares the two sequences by sums of hashes, which takes no search.
bool ScoresAgree(const Root& root) {
  uint64_t difference = 0;
  for (const std::string_view record : root.records) {
    const auto [key, score] = ElementOf(record);
    if (std::isnan(ScoreIn(score)) || ScoreKey(ScoreIn(score)) != score) return false;
    difference += HashOf(key.substr(kNumberBytes), NumberIn(score));
  }
  for (const std::string_view record : root.records_by_score) {
    const auto [key, value] = ElementOf(record);
    if (key.size() < kNumberBytes || !value.empty() || std::isnan(ScoreIn(key))) return false;
    difference -= HashOf(key.substr(kNumberBytes), NumberIn(key));
  }
  return difference == 0 && Ascend(root.records_by_score);
}

bool AreEntries(const Root& root) {
  if (root.attributes.size() != StreamAttributes().Encode().size()) return false;
  const auto is_entry = [last = StreamAttributes::In(root.attributes).last_id](auto record) {
    return IsStreamEntry(ElementOf(record)) && StreamId::In(KeyOf(record)) <= last;
  };
  return std::ranges::all_of(root.records, is_entry) && Ascend(root.records);
}

bool AreGroups(const Records& records) {
  return std::ranges::all_of(records, IsGroupRecord, ElementOf) && Ascend(records);
}

// server/resp/collections/page_format.h has the form of links and tops.
uint64_t ReadBytesOfLink(ByteReader& in) {
  ReadVarint(in);                           // The page's number.
  in.U64();                                 // Its stamp.
  if (ReadVarint(in) == 0) ReadVarint(in);  // The number of records, or the size of pieces.
  return ReadVarint(in);
}

constexpr size_t kContentAndLevelBytes = 2;

uint64_t ReadBytesOfTop(ByteReader& root) {
  ByteReader in(root.String().value_or(""));
  in.Raw(kContentAndLevelBytes);
  uint64_t bytes = 0;
  while (in.ok() && !in.exhausted()) {
    bytes += ReadBytesOfLink(in);
    in.Raw(ReadVarint(in));  // The separator.
  }
  return bytes;
}

// `in` begins behind the head of a root.
uint64_t ReadBytesBeforeGroups(const PagedHead& head, ByteReader& in) {
  in.U32();  // The size of a leaf.
  in.U64();  // The next page number.
  uint64_t bytes = EncodeHead(head.type, in.String().value_or(""), head.elements).size();
  bytes += ReadBytesOfTop(in);
  if (head.type == Type::kSortedSet) bytes += ReadBytesOfTop(in);
  for (uint32_t i = 0; i < head.unswept && in.Raw(kContentAndLevelBytes); ++i) ReadBytesOfLink(in);
  return bytes;
}

struct StoredEntries {
  bool is_paged = false;
  uint64_t count = 0;
  std::string_view attributes = {};
  std::string_view bytes = {};  // Their records, or the links to their pages.
};

// nullopt unless `value` is a stream.
std::optional<StoredEntries> StoredEntriesOf(std::string_view value) {
  if (TypeOf(value) != Type::kStream) return std::nullopt;
  if (const auto head = PagedHeadOf(value)) {
    ByteReader in(value.substr(PagedHead::kBytes));
    in.U32();  // The size of a leaf.
    in.U64();  // The next page number.
    return StoredEntries{true, head->elements, in.String().value_or(""), in.String().value_or("")};
  }
  ByteReader in(value.substr(kFormatAt));
  in.U8();  // The format.
  StoredEntries entries{.attributes = in.String().value_or("")};
  entries.count = in.U32().value_or(0);
  entries.bytes = in.rest();
  for (uint64_t i = 0; i < 2 * entries.count && in.ok(); ++i) in.String();
  if (!in.ok()) return std::nullopt;
  entries.bytes.remove_suffix(in.rest().size());
  return entries;
}

bool FitsType(const Root& root) {
  if (root.type == Type::kStream) return AreEntries(root) && AreGroups(root.records_of_groups);
  if (root.records.empty()) return false;
  if (root.type == Type::kSet) return AreMembers(root, 0);
  if (root.type == Type::kSortedSet) return AreMembers(root, kNumberBytes) && ScoresAgree(root);
  const auto has_no_key = [](std::string_view record) { return KeyOf(record).empty(); };
  return root.attributes.empty() && std::ranges::all_of(root.records, has_no_key);
}

StatusOr<Root> DecodeHash(std::string_view value) {
  auto records = SplitRecords(value.substr(kMark.size()));
  if (!records) return Invalid("it ends within a field");
  SortFields(*records);
  return Root{.records = *std::move(records)};
}

std::string Shortest(double number, std::chars_format format) {
  std::array<char, 32> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), number, format).ptr};
}

std::vector<std::string> RowOf(Type type, const Element& element) {
  const auto [key, value] = element;
  if (type == Type::kHash) return {std::string(key), std::string(value)};
  if (type == Type::kList) return {std::string(value)};
  const std::string member(key.substr(kNumberBytes));
  if (type == Type::kSet) return {member};
  if (type == Type::kSortedSet) return {member, FormatScore(ScoreIn(key))};
  std::vector<std::string> row = {StreamId::In(key).Text()};
  for (ByteReader in(value); const auto word = in.String();) row.emplace_back(*word);
  return row;
}

}  // namespace

bool IsMarked(std::string_view value) {
  return value.starts_with(kMark);
}

std::optional<Type> TypeOf(std::string_view value) {
  if (!IsMarked(value)) return std::nullopt;
  ByteReader in(value.substr(kMark.size()));
  if (in.U32() != kNoHash) return Type::kHash;
  const Type type{in.U8().value_or(0)};
  const uint8_t format = in.U8().value_or(0);
  if (format == kFormatWithLargeValues && type <= Type::kString) return type;
  if (type > Type::kStream || (type == Type::kHash && format != kPagedFormat)) return std::nullopt;
  return type;
}

std::string_view NameOf(Type type) {
  static constexpr std::array kNames = {"hash", "list", "set", "zset", "stream", "string"};
  return kNames[static_cast<size_t>(type)];
}

std::string_view TypeNameOf(std::string_view value) {
  if (const auto type = TypeOf(value)) return NameOf(*type);
  return IsMarked(value) ? "unknown" : "string";
}

std::string RecordOf(const Element& element) {
  ByteWriter out;
  out.Reserve(kRecordHeadBytes + element.key.size() + element.value.size());
  return out.String(element.key).String(element.value).Take();
}

Element ElementOf(std::string_view record) {
  const size_t key_bytes = ByteReader(record).U32().value_or(0);
  return {record.substr(sizeof(uint32_t), key_bytes), record.substr(kRecordHeadBytes + key_bytes)};
}

std::optional<Records> SplitRecords(std::string_view bytes) {
  Records records;
  for (ByteReader in(bytes); !in.exhausted(); bytes = in.rest()) {
    const auto key = in.String();
    if (!key || !in.String()) return std::nullopt;
    records.push_back(bytes.substr(0, bytes.size() - in.rest().size()));
  }
  return records;
}

bool IsStreamEntry(const Element& element) {
  ByteReader in(element.value);
  size_t words = 0;
  while (!in.exhausted() && in.String()) ++words;
  return in.ok() && words > 0 && words % 2 == 0 && element.key.size() == 2 * kNumberBytes;
}

bool IsGroupRecord(const Element& element) {
  constexpr size_t kIdBytes = 2 * kNumberBytes;
  const auto [key, value] = element;
  if (key.starts_with(kGroupTag)) return value.size() == kIdBytes + kNumberBytes;
  if (!key.starts_with(kInGroupTag)) return false;
  ByteReader in(key.substr(1));
  if (!in.String()) return false;
  switch (in.U8().value_or(0)) {
    case kConsumerTag:
      return value.size() == kNumberBytes;
    case kOwnerTag:
      return in.String() && in.rest().size() == kIdBytes && value.empty();
    case kPendingTag:
      return in.rest().size() == kIdBytes && value.size() >= 2 * kNumberBytes;
    default:
      return false;
  }
}

std::string PagedHead::Encode() const {
  ByteWriter out;
  out.Raw(kMark).Integers(kNoHash, static_cast<uint8_t>(type),
                          has_large_values ? kFormatWithLargeValues : kPagedFormat);
  return out.Integers(elements, pages, unswept).Take();
}

std::optional<PagedHead> PagedHeadOf(std::string_view value) {
  const auto type = TypeOf(value);
  if (!type || value.size() < PagedHead::kBytes) return std::nullopt;
  ByteReader in(value.substr(kMark.size()));
  if (in.U32() != kNoHash || !in.U8()) return std::nullopt;
  const uint8_t format = in.U8().value_or(0);
  if (format != kPagedFormat && format != kFormatWithLargeValues) return std::nullopt;
  return PagedHead{*type, in.U64().value_or(0), in.U64().value_or(0), in.U32().value_or(0),
                   format == kFormatWithLargeValues};
}

uint64_t SizeWithPages(std::string_view root) {
  const auto head = PagedHeadOf(root);
  if (!head) return root.size();
  ByteReader in(root.substr(PagedHead::kBytes));
  uint64_t bytes = ReadBytesBeforeGroups(*head, in);
  if (!in.exhausted()) bytes += ReadBytesOfTop(in);
  return in.exhausted() ? bytes : root.size();
}

std::optional<uint64_t> LengthOfLargeString(std::string_view root) {
  const auto head = PagedHeadOf(root);
  if (!head || head->type != Type::kString) return std::nullopt;
  return SizeWithPages(root) - EncodeHead(head->type, "", 0).size() -
         head->elements * kRecordHeadBytes;
}

std::string_view PieceIn(std::string_view part) {
  ByteReader in(part);
  in.Raw(1 + 2 * sizeof(uint64_t) + 1);  // Its format, number, stamp and content.
  const bool is_leaf = in.U8() == 0;
  return is_leaf && in.String() ? in.String().value_or("") : "";
}

// Where only one has pages, the attributes and the count decide: XADD, XDEL and XTRIM change them.
bool HaveSameEntries(std::string_view before, std::string_view after) {
  const auto old = StoredEntriesOf(before);
  const auto now = old ? StoredEntriesOf(after) : std::nullopt;
  return old && now && old->count == now->count && old->attributes == now->attributes &&
         (old->is_paged != now->is_paged || old->bytes == now->bytes);
}

StatusOr<Root> DecodeRoot(std::string_view value) {
  const auto type = TypeOf(value);
  if (!type) return Invalid("this release does not know its type");
  if (PagedHeadOf(value)) return Invalid("its elements are in the parts of its key");
  if (type == Type::kHash) return DecodeHash(value);
  ByteReader in(value.substr(kFormatAt));
  const auto format = in.U8();
  const bool has_groups = type == Type::kStream && format == kFormatWithGroups;
  if (format != kFormat && !has_groups) return Invalid("this release does not know its format");
  const auto attributes = in.String();
  const size_t count = in.U32().value_or(0);
  auto records = SplitRecords(in.rest());
  const size_t counted = type == Type::kSortedSet ? 2 * count : count;
  if (!in.ok() || !records ||
      (has_groups ? records->size() <= counted : records->size() != counted)) {
    return Invalid("its length does not fit its number of elements");
  }
  Records second(records->begin() + static_cast<ptrdiff_t>(count), records->end());
  records->resize(count);
  Root root{*type, *attributes, *std::move(records)};
  (has_groups ? root.records_of_groups : root.records_by_score) = std::move(second);
  if (!FitsType(root)) return Invalid("its elements are malformed or out of order");
  return root;
}

std::string EncodeHead(Type type, std::string_view attributes, size_t elements, bool has_groups) {
  ByteWriter out;
  out.Raw(kMark);
  if (type == Type::kHash) return out.Take();
  out.Integers(kNoHash, static_cast<uint8_t>(type), has_groups ? kFormatWithGroups : kFormat);
  return out.String(attributes).U32(static_cast<uint32_t>(elements)).Take();
}

std::vector<std::vector<std::string>> RowsOf(const Root& root) {
  std::vector<std::vector<std::string>> rows;
  for (const auto record : root.type == Type::kSortedSet ? root.records_by_score : root.records) {
    rows.push_back(RowOf(root.type, ElementOf(record)));
  }
  return rows;
}

std::string NumberKey(uint64_t number) {
  std::string key(kNumberBytes, '\0');
  for (size_t at = kNumberBytes; at-- > 0; number >>= 8U) key[at] = static_cast<char>(number);
  return key;
}

uint64_t NumberIn(std::string_view bytes) {
  return __builtin_bswap64(ByteReader(bytes).U64().value_or(0));
}

std::string MemberKey(std::string_view member, uint64_t seed) {
  std::string key = NumberKey(HashOf(member, seed));
  key += member;
  return key;
}

std::string ScoreKey(double score) {
  const auto bits = std::bit_cast<uint64_t>(score);
  return NumberKey(score < 0 ? ~bits : bits | kSignBit);
}

double ScoreIn(std::string_view bytes) {
  const uint64_t number = NumberIn(bytes);
  return std::bit_cast<double>(number < kSignBit ? ~number : number ^ kSignBit);
}

// It has an exponent where Valkey's has one. Programs parse timestamps in scores as integers.
std::string FormatScore(double score) {
  if (!std::isfinite(score)) return fmt::to_string(score);
  if (std::abs(score) <= 0x1p62 && score == std::trunc(score)) {
    return fmt::to_string(static_cast<int64_t>(score));
  }
  const std::string scientific = Shortest(score, std::chars_format::scientific);
  std::string mantissa = scientific.substr(0, scientific.find('e'));
  const int exponent = std::stoi(scientific.substr(mantissa.size() + 1));
  const auto digits = std::ranges::count_if(mantissa, [](char c) { return c != '-' && c != '.'; });
  const auto zeros = exponent + 1 - digits;  // Negative: so many decimal places.
  if (zeros > 7 || (zeros < -6 && std::abs(exponent) > 3)) {
    return fmt::format("{}e{:+}", mantissa, exponent);
  }
  if (zeros < 0) return Shortest(score, std::chars_format::fixed);
  std::erase(mantissa, '.');
  return mantissa + std::string(zeros, '0');
}

StreamId StreamId::In(std::string_view bytes) {
  return {NumberIn(bytes), NumberIn(bytes.substr(kNumberBytes))};
}

std::string StreamId::Text() const {
  return fmt::format("{}-{}", ms, sequence);
}

StreamAttributes StreamAttributes::In(std::string_view bytes) {
  return {StreamId::In(bytes), StreamId::In(bytes.substr(2 * kNumberBytes)),
          NumberIn(bytes.substr(4 * kNumberBytes))};
}

std::string StreamAttributes::Encode() const {
  return last_id.Key() + max_deleted_id.Key() + NumberKey(entries_added);
}

}  // namespace kvd::collection
