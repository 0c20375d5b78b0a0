// A service that receives its requests as bytes and parses them itself. gRPC would reject oversized
// or malformed requests with its own message, and without one of kvd's error reasons.
//
// gRPC buffers the entire message before it checks the size, so this costs no extra memory.
//
// Threading: as the generated service.
#pragma once

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>
#include <grpcpp/impl/service_type.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/proto_buffer_reader.h>

#include <cstdint>
#include <optional>
#include <string>

#include "common/bytes.h"
#include "common/check.h"
#include "server/rpc/codec/convert.h"
#include "server/rpc/transport/channel.h"
#include "server/rpc/transport/decompression.h"

namespace kvd::rpc {

// `Api`: a generated service class, such as kvd::v1::KV.
template <typename Api>
class BytesService : public Api::Service {
 public:
  // Like the generated AsyncService, which is a class template for each method and slow to compile.
  BytesService() {
    for (int method = 0; method < Descriptor().method_count(); ++method)
      this->MarkMethodAsync(method);
  }

  // Returns the index of `method` for the functions below.
  [[nodiscard]] static int IndexOf(const std::string& method) {
    const auto* found = Descriptor().FindMethodByName(method);
    KVD_CHECK(found != nullptr, "a method that the service has");
    return found->index();
  }

  // Like the generated RequestXxx() functions, but for any method and with bytes as the request.
  void RequestUnary(int method, grpc::ServerContext* context, grpc::ByteBuffer* request,
                    grpc::internal::ServerAsyncStreamingInterface* answer,
                    grpc::ServerCompletionQueue* queue, void* tag) {
    this->RequestAsyncUnary(method, context, request, answer, queue, queue, tag);
  }
  template <typename Request>
  void RequestServerStream(int method, grpc::ServerContext* context, Request* request,
                           grpc::internal::ServerAsyncStreamingInterface* stream,
                           grpc::CompletionQueue* call_queue, grpc::ServerCompletionQueue* queue,
                           void* tag) {
    this->RequestAsyncServerStreaming(method, context, request, stream, call_queue, queue, tag);
  }
  void RequestStream(int method, grpc::ServerContext* context,
                     grpc::internal::ServerAsyncStreamingInterface* stream,
                     grpc::ServerCompletionQueue* queue, void* tag) {
    this->RequestAsyncBidiStreaming(method, context, stream, queue, queue, tag);
  }

 private:
  [[nodiscard]] static const google::protobuf::ServiceDescriptor& Descriptor() {
    const auto* api = google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(
        Api::service_full_name());
    KVD_CHECK(api != nullptr, "the service is linked into the program");
    return *api;
  }
};

// Parses `bytes` into `request`, consuming them. Returns a refusal if too large or malformed.
template <typename Request>
[[nodiscard]] std::optional<Refusal> Read(grpc::ByteBuffer& bytes, Request& request) {
  constexpr uint64_t kMost = kMaxMessageBytes;
  if (const uint64_t size = bytes.Length(); size > kMost) {
    bytes.Clear();
    return Refusal{.reason = Reason::kValueTooLarge,
                   .message = fmt::format("the message is {}, no node takes more than {}",
                                          FormatBytesBeside(size, kMost), FormatBytes(kMost)),
                   .metadata = {{"field", "message"}, {"limit", std::to_string(kMost)}}};
  }
  if (auto refusal = DecompressionRefusal(bytes)) return refusal;
  if (grpc::SerializationTraits<Request>::Deserialize(&bytes, &request).ok()) return std::nullopt;
  return BadRequest("message", fmt::format("the message is no {}", Request::descriptor()->name()));
}

}  // namespace kvd::rpc
