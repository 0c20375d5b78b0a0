#include "server/partition/history.h"

#include <algorithm>
#include <iterator>

#include "common/bytes.h"
#include "common/check.h"

namespace kvd::partition {

StatusOr<History> History::Decode(std::string_view bytes) {
  History history;
  ByteReader in(bytes);
  do {
    const Begun next{in.U64().value_or(0), {in.U64().value_or(0), in.U64().value_or(0)}};
    const Index before = history.reigns_.empty() ? 0 : history.reigns_.back().first;
    if (!in.ok() || next.first <= before || history.reigns_.size() == kMaxReigns) {
      return MakeStatus(StatusCode::kDataLoss, "the history of reigns is missing or malformed");
    }
    history.reigns_.push_back(next);
  } while (!in.exhausted());
  return history;
}

void History::Begin(Index first, Reign reign) {
  if (!reigns_.empty()) KVD_CHECK_OP(>, first, reigns_.back().first);
  if (reigns_.size() == kMaxReigns) reigns_.erase(reigns_.begin());
  reigns_.push_back({first, reign});
}

Reign History::At(Index index) const {
  if (!reigns_.empty() && reigns_.back().first <= index) return reigns_.back().reign;
  const auto behind = std::ranges::upper_bound(reigns_, index, {}, &Begun::first);
  return behind == reigns_.begin() ? Reign{} : std::prev(behind)->reign;
}

History::Verdict History::Judge(Index index, const Reign& seen) const {
  if (seen == Reign{} || seen == At(index)) return Verdict::kSame;
  const bool is_trimmed = reigns_.size() == kMaxReigns && index < reigns_.front().first;
  return is_trimmed ? Verdict::kUnknown : Verdict::kLost;
}

std::string History::Encode() const {
  ByteWriter out;
  for (const auto& [first, reign] : reigns_) out.Integers(first, reign.term, reign.nonce);
  return out.Take();
}

}  // namespace kvd::partition
