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

// Whether the first record looks like an etcd record without its etcd-specific fields: its key and
// value are base64-encoded text, and it has no "encoding". Does not advance `in`.
[[nodiscard]] bool MayBeCutFromEtcd(Cursor& in);

[[nodiscard]] std::unique_ptr<RecordReader> ReadJsonRecords(Cursor& in, JsonShape shape,
                                                            UnixMillis now);

}  // namespace kvd::formats
