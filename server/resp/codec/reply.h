// What a command answers, and how that is written in RESP2 and RESP3.
//
// Pure values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/refusal.h"

namespace kvd::resp {

enum class Protocol : uint8_t { kResp2 = 2, kResp3 = 3 };

struct Reply {
  enum class Kind : uint8_t {
    kNull,
    kNullArray,
    kStatus,
    kError,
    kInteger,
    kBulk,
    kArray,
    kMap,
    kPairs,
    kSet,
    kPush,
    kDouble,     // `text` has its digits.
    kBoolean,    // `number` is 0 or 1.
    kBigNumber,  // `text` has its digits.
    kVerbatim,   // `text` begins with its format, as "txt:".
    kNestedMap,  // A map for which RESP2 has an array of pairs.
    kSeveral,    // Not one reply, but each of `items`.
    kGap,        // Stands for an aggregate that is sent in slices. It is encoded as nothing.
  };

  static Reply Null() { return {}; }
  static Reply NullArray() { return {.kind = Kind::kNullArray}; }
  static Reply Status(std::string line) { return {.kind = Kind::kStatus, .text = std::move(line)}; }
  static Reply Ok() { return Status("OK"); }
  static Reply Bulk(std::string bytes) { return {.kind = Kind::kBulk, .text = std::move(bytes)}; }

  // `line` begins with the error's code, such as "ERR".
  static Reply Error(std::string line) { return {.kind = Kind::kError, .text = std::move(line)}; }

  template <typename Number>
  static Reply Integer(Number number) {
    return {.kind = Kind::kInteger, .number = static_cast<int64_t>(number)};
  }
  static Reply Array(std::vector<Reply> items = {}) {
    return {.kind = Kind::kArray, .items = std::move(items)};
  }

  // `items` has keys and values in turn.
  static Reply Map(std::vector<Reply> items = {}) {
    return {.kind = Kind::kMap, .items = std::move(items)};
  }

  // Like a map whose keys may repeat. RESP3 has an array for each pair.
  static Reply Pairs() { return {.kind = Kind::kPairs}; }

  // RESP2 has arrays, strings and integers for these.
  static Reply Set(std::vector<Reply> items = {}) {
    return {.kind = Kind::kSet, .items = std::move(items)};
  }
  static Reply Push(std::vector<Reply> items) {
    return {.kind = Kind::kPush, .items = std::move(items)};
  }
  static Reply Double(double number);
  static Reply Boolean(bool is_true) { return {.kind = Kind::kBoolean, .number = is_true ? 1 : 0}; }

  // An array. Unlike a list in braces, this does not copy the items.
  template <typename... Items>
  static Reply Tuple(Items... items) {
    Reply tuple = Array();
    tuple.items.reserve(sizeof...(items));
    (tuple.items.push_back(std::move(items)), ...);
    return tuple;
  }

  [[nodiscard]] bool is_error() const { return kind == Kind::kError; }

  Kind kind = Kind::kNull;
  int64_t number = 0;
  std::string text = {};
  std::vector<Reply> items = {};
};

// The error for a refusal of the cluster. It has a code at which clients repeat the command only if
// nothing was applied.
[[nodiscard]] Reply ErrorOf(const Refusal& refusal);

// Whether `reply` is such an error.
[[nodiscard]] bool IsOutage(const Reply& reply);

// Whether libraries send a command again after `reply`: at an outage, and at READONLY.
[[nodiscard]] bool InvitesRetry(const Reply& reply);

// The memory that `reply` takes. Its encoding is smaller.
[[nodiscard]] size_t FootprintOf(const Reply& reply);

// Appends `reply` to `out`.
void Encode(const Reply& reply, Protocol protocol, std::string& out);

// The encodings before, between and behind the gaps in `reply`: one more than it has gaps.
[[nodiscard]] std::vector<std::string> EncodeAroundGaps(const Reply& reply, Protocol protocol);

// The two parts of Encode() for an aggregate whose items come in slices. A slice has whole pairs.
void EncodeHead(Reply::Kind kind, size_t items, Protocol protocol, std::string& out);
void EncodeItems(const Reply& slice, Protocol protocol, std::string& out);

}  // namespace kvd::resp
