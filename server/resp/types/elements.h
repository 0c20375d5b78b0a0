// What the commands of all collections share. The functions that take a workspace count their
// work, and do nothing once the command has failed. That bounds the time and memory of any command.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "server/resp/collections/members.h"
#include "server/resp/commands/sliced_reply.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

// The end of a sequence from which a command counts.
enum class Side : uint8_t { kFront, kBack };

inline constexpr size_t kAllElements = std::numeric_limits<size_t>::max();
inline constexpr size_t kWorkOfSeek = 96;

[[nodiscard]] inline Ranks AllRanks(const Collection& of) {
  return {0, of.size()};
}

// Up to `count` of `ranks`, behind the first `skipped` at `side`.
[[nodiscard]] Ranks PartOf(Ranks ranks, Side side, size_t count, size_t skipped = 0);

// The ranks from `start` through `stop`. Negative ones count from the end.
[[nodiscard]] Ranks RanksBetween(int64_t start, int64_t stop, size_t size);

// Counts the work of looking at an element of `bytes`. Returns whether the command may go on.
[[nodiscard]] bool MayHandle(size_t bytes, Workspace& keys);

// Whether it is too large to be stored, so that a command need not add more.
[[nodiscard]] bool IsOverfull(const Collection& grown, Workspace& keys);

// Counts the work of reading them. Too many fail the command before their pages are read.
[[nodiscard]] bool MayRead(const Sequence& sequence, Ranks ranks, Workspace& keys);

// Gives each element to `visit` until that returns false. It reads at most twice as many.
void VisitElements(const Sequence& sequence, Ranks ranks, Side from, Workspace& keys,
                   absl::FunctionRef<bool(const Element&)> visit);

[[nodiscard]] std::vector<Element> ReadElements(const Sequence& sequence, Ranks ranks,
                                                Workspace& keys, Side from = Side::kFront);

// A sorted set gives them in the order of their scores.
[[nodiscard]] std::vector<Member> ReadMembers(const Collection& members, Ranks ranks,
                                              Workspace& keys, Side from = Side::kFront);

// For reading. Without `with_values`, the large values of a hash are empty.
[[nodiscard]] Collection FindMembers(std::string_view key, CollectionType type, bool with_values,
                                     Workspace& keys);

// FindMember() and SizeOfMember(), counted as work.
[[nodiscard]] std::optional<std::string_view> LookUp(const Collection& members,
                                                     std::string_view name, Workspace& keys);
[[nodiscard]] std::optional<size_t> LookUpSize(const Collection& members, std::string_view name,
                                               Workspace& keys);

// Random members. A negative count allows one to be drawn again.
[[nodiscard]] std::vector<Member> DrawMembers(const Collection& members, int64_t count,
                                              Workspace& keys);

[[nodiscard]] Reply Copied(std::string_view bytes, Workspace& keys);

// The value of a member: a score is a double.
[[nodiscard]] Reply ValueReply(CollectionType type, std::string_view value, Workspace& keys);

// An array of names, or pairs of names and values.
[[nodiscard]] Reply MembersReply(CollectionType type, const std::vector<Member>& members,
                                 bool with_values, Workspace& keys);

[[nodiscard]] Reply SetReply(const Collection& set, Ranks ranks, Workspace& keys);

// About the memory of a reply with these elements, or 0 if that does not matter.
[[nodiscard]] uint64_t ReplyBytesOf(const Sequence& sequence, Ranks ranks, Workspace& keys);

// A SlicedReply() with an entry for each of `ranks`. `read` gets ranks of the sequence.
template <typename Read>
[[nodiscard]] Reply RangeReply(const Sequence& sequence, Ranks ranks, Side from, Workspace& keys,
                               Read read) {
  return SlicedReply(ranks.size(), ReplyBytesOf(sequence, ranks, keys), keys,
                     [=](Ranks slice, Workspace& in) {
                       return read(PartOf(ranks, from, slice.size(), slice.begin), in);
                     });
}

// The first item of `array`, or null.
[[nodiscard]] Reply FirstItemOf(Reply array);

// Overwrites `key`, and answers with the number of elements.
[[nodiscard]] Reply StoreResult(std::string_view key, const Collection& result, Workspace& keys);

// LLEN and its kin.
template <CollectionType kType>
Reply CountElements(const Words& words, Workspace& keys) {
  return Reply::Integer(keys.FindCollection(words[1], kType).size());
}

}  // namespace kvd::resp
