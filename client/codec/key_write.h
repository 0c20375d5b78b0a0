// The messages of writes with expiry or further conditions, and their answers.
//
// Nodes of earlier releases ignore fields that they do not know. Such a write therefore travels as
// a KeyWrite, which they refuse. All other writes use the messages that every node understands.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>

#include "client/answers.h"
#include "client/client.h"
#include "client/result.h"
#include "kvd/v1/kv.pb.h"

namespace kvd::client {

// Of a put or a deletion.
[[nodiscard]] bool NeedsKeyWrite(const WriteOptions& options);
[[nodiscard]] bool NeedsKeyWrite(const BatchItem& item);
[[nodiscard]] bool IncrementNeedsKeyWrite(const WriteOptions& options);

// Each fails with kBadRequest, or kRefused as a node would: nothing was sent.
Result<v1::WriteRequest> MakePutWrite(std::string_view key, std::string_view value,
                                      const WriteOptions& options);
Result<v1::WriteRequest> MakeDeleteWrite(std::string_view key, const WriteOptions& options);
Result<v1::WriteRequest> MakeIncrementWrite(std::string_view key, int64_t by,
                                            const WriteOptions& options);
Result<v1::WriteRequest> MakeTouch(std::string_view key, const WriteOptions& options);
Result<v1::KeyWrite> MakeKeyWrite(const BatchItem& item);

// `Answer` is PutAnswer, DeleteAnswer, IncrementAnswer or TouchAnswer.
template <typename Answer>
[[nodiscard]] Answer ToWriteAnswer(const v1::WriteResponse& response, Served&& served) {
  Answer answer;
  if (response.written()) answer.version = response.version();
  if (response.has_actual_version()) answer.actual_version = response.actual_version();
  if constexpr (std::is_same_v<Answer, IncrementAnswer>) answer.value = response.sum();
  answer.served = std::move(served);
  return answer;
}

}  // namespace kvd::client
