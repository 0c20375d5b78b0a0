#include "server/resp/codec/message.h"

#include "common/bytes.h"

namespace kvd::resp {
namespace {

constexpr uint8_t kMessagesFormat = 1;

}  // namespace

std::string EncodeMessages(std::span<const Message> messages) {
  ByteWriter out;
  out.U8(kMessagesFormat);
  for (const Message& message : messages) {
    out.U8(message.is_sharded ? 1 : 0).String(message.channel).String(message.payload);
  }
  return out.Take();
}

std::optional<std::vector<Message>> DecodeMessages(std::string_view value) {
  ByteReader in(value);
  if (in.U8() != kMessagesFormat) return std::nullopt;
  std::vector<Message> messages;
  while (!in.exhausted()) {
    const auto is_sharded = in.U8();
    const auto channel = in.String();
    const auto payload = in.String();
    if (!is_sharded || !channel || !payload || *is_sharded > 1) return std::nullopt;
    messages.push_back({std::string(*channel), std::string(*payload), *is_sharded == 1});
  }
  return messages;
}

}  // namespace kvd::resp
