// Reads key-value records from JSON, in the shapes that kvctl, jq, etcdctl and consul write.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <memory>

#include "client/formats/cursor.h"
#include "client/formats/record.h"
#include "common/clock.h"

namespace kvd::formats {

enum class JsonShape : uint8_t {
  kRecords,  // {"key":...,"value":...}, one after the other or in arrays.
  kObject,   // {"KEY":"VALUE",...}
  kEtcd,     // Records with base64 keys and values, possibly inside an object's member "kvs".
  kConsul,   // Records whose values are base64.
};

// Guesses the shape from the field names of the first object. Does not advance `in`.
[[nodiscard]] JsonShape GuessJsonShape(Cursor& in);

// Returns whether the first record may come from etcd with all other fields stripped: its key and
// value look like base64, and it has no "encoding" field. Does not advance `in`.
[[nodiscard]] bool MayBeCutFromEtcd(Cursor& in);

[[nodiscard]] std::unique_ptr<RecordReader> ReadJsonRecords(Cursor& in, JsonShape shape,
                                                            UnixMillis now);

}  // namespace kvd::formats
