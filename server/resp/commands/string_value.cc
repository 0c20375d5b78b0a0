#include "server/resp/commands/string_value.h"

#include <algorithm>
#include <utility>

#include "common/collection_format.h"
#include "server/resp/collections/large_string.h"

namespace kvd::resp {
namespace {

// Whether the write would let `value` begin with the mark of a collection.
bool WouldMark(std::string_view value, size_t offset, std::string_view bytes) {
  constexpr size_t kHeadBytes = 32;  // More than the mark.
  if (offset >= kHeadBytes) return false;
  std::string head(value.substr(0, kHeadBytes));
  head.resize(kHeadBytes);
  return collection::IsMarked(head.replace(offset, bytes.size(), bytes.substr(0, kHeadBytes)));
}

}  // namespace

size_t StringValue::size() const {
  return found_.pieces ? LengthOf(*found_.pieces) : whole().size();
}

std::string StringValue::Read(size_t offset, size_t count) const {
  if (offset >= size()) return {};
  count = std::min(count, size() - offset);
  keys_.SpendOnCopy(count);
  if (keys_.has_failed()) return {};
  return found_.pieces ? ReadPieces(*found_.pieces, offset, count)
                       : std::string(whole().substr(offset, count));
}

void StringValue::Write(size_t offset, std::string_view bytes) {
  const size_t end = offset + bytes.size();
  if (keys_.has_failed() || (end > size() && !keys_.Fits(end))) return;
  is_written_ = true;
  if (found_.pieces) {
    WritePieces(*found_.pieces, offset, bytes);
    const size_t work = found_.pieces->work();
    if (work > keys_.around().max_work) keys_.Spend(work);  // Or only Store() would notice.
    return;
  }
  // A write that will be refused changes a copy, so that only its own command fails.
  if (!changed_) changed_ = WouldMark(whole(), offset, bytes) ? Read() : keys_.TakeString(key_);
  if (end <= keys_.around().max_value_bytes) keys_.Spend(end - std::min(offset, size()));
  changed_->resize(std::max(changed_->size(), end));
  changed_->replace(offset, bytes.size(), bytes);
}

size_t StringValue::Store() {
  const size_t stored = size();
  if (is_written_ && found_.pieces) keys_.PutCollection(key_, *found_.pieces);
  if (changed_) keys_.ReturnString(key_, *std::move(changed_));
  return stored;
}

std::optional<std::string> ReadString(std::string_view key, Workspace& keys) {
  const StringValue value(key, keys);
  return value.exists() ? std::optional(value.Read()) : std::nullopt;
}

Reply StringReply(std::string_view key, Workspace& keys) {
  auto value = ReadString(key, keys);
  return value ? Reply::Bulk(*std::move(value)) : Reply::Null();
}

}  // namespace kvd::resp
