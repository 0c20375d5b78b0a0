#include "server/partition/parts/part_table.h"

#include "common/bytes.h"

namespace kvd::partition {

PartAddress PartAddress::Of(std::string_view key) {
  ByteReader in(key);
  PartAddress address{__builtin_bswap64(in.U64().value_or(0))};
  if (const auto swapped = in.U64()) address.number = __builtin_bswap64(*swapped);
  return address;
}

std::string PartAddress::Key() const {
  ByteWriter out;
  if (!number) return out.U64(__builtin_bswap64(id)).Take();
  out.Reserve(sizeof(id) + sizeof(*number));
  return out.U64(__builtin_bswap64(id)).U64(__builtin_bswap64(*number)).Take();
}

StatusOr<SetHead> SetHead::Decode(std::optional<std::string_view> record) {
  ByteReader in(record.value_or(""));
  const SetHead head{{in.U64().value_or(0), in.U64().value_or(0)}, in.U64().value_or(0)};
  if (in.exhausted()) return head;
  return MakeStatus(StatusCode::kDataLoss, "the count of a key's parts is missing or malformed");
}

std::string SetHead::Encode() const {
  return ByteWriter().Integers(size.count, size.bytes, highest).Take();
}

}  // namespace kvd::partition
