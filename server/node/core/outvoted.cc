#include "server/node/core/outvoted.h"

#include <utility>

#include "common/bytes.h"
#include "server/storage/record.h"

namespace kvd::node {

std::string EncodeOutvoted(const OutvotedMarks& marks) {
  ByteWriter record = storage::BeginRecord(storage::RecordKind::kOutvoted);
  for (const auto& [partition, mark] : marks) {
    record.U32(partition.value).U64(mark.replica.value).U64(mark.applied);
  }
  return storage::Seal(std::move(record));
}

StatusOr<OutvotedMarks> DecodeOutvoted(std::string_view bytes) {
  KVD_ASSIGN_OR_RETURN(ByteReader fields, storage::Unseal(storage::RecordKind::kOutvoted, bytes));
  OutvotedMarks marks;
  while (!fields.exhausted()) {
    OutvotedMark& mark = marks[PartitionId{fields.U32().value_or(0)}];
    mark.replica = ReplicaId{fields.U64().value_or(0)};
    mark.applied = fields.U64().value_or(0);
    if (!fields.ok()) return storage::MalformedRecord("wrong length");
  }
  return marks;
}

}  // namespace kvd::node
