// Decompresses the requests of gRPC clients within limits. Debian's gRPC expands a whole message
// before it checks the size, and a megabyte of gzip can hold a gigabyte. So kvd is linked with a
// replacement for gRPC's function: see kvd_limit_decompression() in the module's CMakeLists.txt.
//
// A message may expand to kMaxMessageBytes. All expanded messages that wait to be parsed share one
// budget. gRPC's function cannot give a reason for failing, so a message beyond either limit is
// replaced by a placeholder, which is not valid protobuf.
//
// Threading: thread-safe. The budget belongs to the process.
#pragma once

#include <grpc/compression.h>
#include <grpc/slice_buffer.h>
#include <grpcpp/support/byte_buffer.h>

#include <cstdint>
#include <optional>

#include "common/refusal.h"

namespace kvd::rpc {

void SetDecompressionBudget(uint64_t bytes);

// Has the signature of gRPC's grpc_msg_decompress(). Returns 0 if `input` is corrupt, or else 1.
extern "C" int KvdDecompressMessage(grpc_compression_algorithm algorithm, grpc_slice_buffer* input,
                                    grpc_slice_buffer* output);

// Returns the refusal that `message` stands for; nullopt if `message` is not a placeholder.
[[nodiscard]] std::optional<Refusal> DecompressionRefusal(const grpc::ByteBuffer& message);

}  // namespace kvd::rpc
