// How the Redis port stores a collection as one value, its root. To the rest of kvd that is a value
// like any other. A root begins with 16 fixed bytes, the mark, and ends with the records of its
// elements. A record is a key and a value, each as a u32 length and bytes.
//
// A hash has nothing between the two. Any other type has `ff ff ff ff`, its type and its format as
// one byte each, its attributes as a u32 length and bytes, and its number of elements as a u32.
//
//   type        attributes        key of a record   value of a record
//   hash                          field             value
//   list                                            element
//   set         seed              MemberKey()
//   sorted set  seed              MemberKey()       ScoreKey(), and behind all these records:
//                                 ScoreKey() and the member
//   stream      StreamAttributes  StreamId::Key()   the records of its fields
//
// A stream with consumer groups has the format 3, and a second sequence behind its entries. A name
// in brackets has a u32 length.
//
//   record of           key                             value
//   a group             `g` group                       last delivered id, entries read
//   a consumer          `r` [group] `c` consumer        when it was last seen
//   an entry's owner    `r` [group] `o` [consumer] id
//   a pending entry     `r` [group] `p` id              time of delivery, deliveries, consumer
//
// Each sequence of records is sorted by the bytes of its keys. Numbers in keys and attributes are
// therefore big-endian.
//
// A large collection of any type has its records in pages, which are parts of its key. Its root
// begins with a PagedHead, and server/resp/collections/collection.h has the rest.
//
// A string that exceeds one value is stored like a large list of its pieces, one in each leaf. The
// numbers of these leaves ascend with their pieces.
//
// Pure. Threading: no shared state.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace kvd::collection {

// These numbers are stored.
enum class Type : uint8_t {
  kHash = 0,
  kList = 1,
  kSet = 2,
  kSortedSet = 3,
  kStream = 4,
  kString = 5
};

// Whether `value` begins with the mark. If not, it is a string.
[[nodiscard]] bool IsMarked(std::string_view value);

// Judges by the first bytes. nullopt for a string of one value, and for a type that this release
// does not know.
[[nodiscard]] std::optional<Type> TypeOf(std::string_view value);

// As Redis calls it: "list", "zset".
[[nodiscard]] std::string_view NameOf(Type type);

// As TYPE answers: NameOf() its type, "string" or "unknown".
[[nodiscard]] std::string_view TypeNameOf(std::string_view value);

struct Element {
  std::string_view key = {};
  std::string_view value = {};
};

// What a record has beside its key and its value.
inline constexpr size_t kRecordHeadBytes = 2 * sizeof(uint32_t);

[[nodiscard]] std::string RecordOf(const Element& element);

// REQUIRES: `record` is well-formed.
[[nodiscard]] Element ElementOf(std::string_view record);

// nullopt if `bytes` ends within a record.
[[nodiscard]] std::optional<std::vector<std::string_view>> SplitRecords(std::string_view bytes);

// Whether it has the form of a stream's entry.
[[nodiscard]] bool IsStreamEntry(const Element& element);

// The letters in the keys of a stream's second sequence.
inline constexpr char kGroupTag = 'g';
inline constexpr char kInGroupTag = 'r';
inline constexpr char kConsumerTag = 'c';
inline constexpr char kOwnerTag = 'o';
inline constexpr char kPendingTag = 'p';

// Whether it has one of the forms of that sequence.
[[nodiscard]] bool IsGroupRecord(const Element& element);

// Stored as the mark, `ff ff ff ff`, the type, the format 2 or 4, and these numbers.
struct PagedHead {
  static constexpr size_t kBytes = 42;

  [[nodiscard]] std::string Encode() const;

  Type type = Type::kHash;
  uint64_t elements = 0;
  uint64_t pages = 0;    // The number of the key's parts.
  uint32_t unswept = 0;  // Subtrees that were trimmed off, and whose pages are still to be removed.
  bool has_large_values = false;  // The format 4: it is a string, or has had a large element.
};

// nullopt unless `value` is the root of a collection in pages.
[[nodiscard]] std::optional<PagedHead> PagedHeadOf(std::string_view value);

// The size of a collection's head and of all records in its pages, which the links in its `root`
// tell. For any other value it is the size of that value.
[[nodiscard]] uint64_t SizeWithPages(std::string_view root);

// nullopt unless `root` is that of a large string.
[[nodiscard]] std::optional<uint64_t> LengthOfLargeString(std::string_view root);

// What a part of a large string holds of it. Empty for an inner page.
[[nodiscard]] std::string_view PieceIn(std::string_view part);

// Whether both values are streams that differ at most in their groups, or in how they are stored.
[[nodiscard]] bool HaveSameEntries(std::string_view before, std::string_view after);

// A collection that is one value. Its views point into that value.
struct Root {
  Type type = Type::kHash;
  std::string_view attributes = {};
  std::vector<std::string_view> records = {};
  std::vector<std::string_view> records_by_score = {};
  std::vector<std::string_view> records_of_groups = {};
};

// Checks the whole value. An error completes the sentence "the value is no valid collection: ".
[[nodiscard]] StatusOr<Root> DecodeRoot(std::string_view value);

// What stands before the records.
[[nodiscard]] std::string EncodeHead(Type type, std::string_view attributes, size_t elements,
                                     bool has_groups = false);

// For people, one row for each element: {element} of a list, {member} of a set, {field, value},
// {member, score} in the order of scores, {id, field, value, ...} of a stream.
[[nodiscard]] std::vector<std::vector<std::string>> RowsOf(const Root& root);

inline constexpr size_t kNumberBytes = 8;
[[nodiscard]] std::string NumberKey(uint64_t number);

// The number that `bytes` begins with.
[[nodiscard]] uint64_t NumberIn(std::string_view bytes);

// NumberKey() of a 52-bit hash of the member, then the member. The hash serves as a cursor, which
// some clients keep in a double.
[[nodiscard]] std::string MemberKey(std::string_view member, uint64_t seed);

// A NumberKey() that sorts as scores do. -0 becomes 0. REQUIRES: `score` is not NaN.
[[nodiscard]] std::string ScoreKey(double score);
[[nodiscard]] double ScoreIn(std::string_view bytes);

// The fewest digits that give `score` again: "1.5", "1e+100", "-inf".
[[nodiscard]] std::string FormatScore(double score);

struct StreamId {
  [[nodiscard]] static StreamId In(std::string_view bytes);
  [[nodiscard]] std::string Key() const { return NumberKey(ms) + NumberKey(sequence); }
  [[nodiscard]] std::string Text() const;

  friend auto operator<=>(const StreamId&, const StreamId&) = default;

  uint64_t ms = 0;
  uint64_t sequence = 0;
};

struct StreamAttributes {
  [[nodiscard]] static StreamAttributes In(std::string_view bytes);
  [[nodiscard]] std::string Encode() const;

  StreamId last_id = {};
  StreamId max_deleted_id = {};
  uint64_t entries_added = 0;
};

}  // namespace kvd::collection
