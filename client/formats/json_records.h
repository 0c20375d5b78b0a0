// The records of JSON, in the shapes that kvctl, jq, etcdctl and consul write.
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
  kEtcd,     // Records with base64, also in the member "kvs" of an object.
  kConsul,   // Records whose values are base64.
};

// By the names in the first object. Takes nothing from `in`.
[[nodiscard]] JsonShape GuessJsonShape(Cursor& in);

// Whether the first record looks like one of etcd that has lost the fields which tell so: its key
// and its value are text in base64, and it names no encoding. Takes nothing from `in`.
[[nodiscard]] bool MayBeCutFromEtcd(Cursor& in);

[[nodiscard]] std::unique_ptr<RecordReader> ReadJsonRecords(Cursor& in, JsonShape shape,
                                                            UnixMillis now);

}  // namespace kvd::formats
