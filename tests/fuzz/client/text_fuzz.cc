// What people and scripts give kvctl as text: bytes, a request id, a TTL, or
// the file of contexts. The first byte of the input chooses which, the rest is the text.
//
// What must hold: what is accepted, written again, means the same; what is refused is refused in
// readable words; and every input survives being encoded and decoded.

#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "client/files/file.h"
#include "client/formats/encoding.h"
#include "client/kvctl/cli/contexts.h"
#include "client/kvctl/cli/ttl.h"
#include "client/kvctl/term/console.h"
#include "client/request_id.h"
#include "common/bytes.h"
#include "common/check.h"

namespace kvd::kvctl {
namespace {

template <typename Decode, typename Encode>
void TryEncoding(std::string_view text, Decode decode, Encode encode) {
  const auto bytes = decode(text);
  if (bytes.ok()) {
    const auto again = decode(encode(*bytes));
    KVD_CHECK(again.ok() && *again == *bytes, Quoted(text));
  } else {
    KVD_CHECK(IsUtf8(Message(bytes.status())), Quoted(text));
  }
  const auto same = decode(encode(text));
  KVD_CHECK(same.ok() && *same == text, Quoted(text));
}

void TryRequestId(std::string_view text) {
  const auto id = client::RequestId::Parse(text);
  if (id) KVD_CHECK(client::RequestId::Parse(id->ToString()) == id, Quoted(text));
}

void TryContexts(std::string_view text) {
  static const std::string kFile = "/dev/shm/kvd_contexts_" + std::to_string(getpid());
  KVD_CHECK(files::WriteFile(kFile, text).ok(), kFile);
  const auto contexts = LoadContexts(kFile);
  if (contexts.ok()) {
    KVD_CHECK(SaveContexts(kFile, *contexts).ok(), Quoted(text));
    const auto again = LoadContexts(kFile);
    KVD_CHECK(again.ok() && again->current == contexts->current, Quoted(text));
    KVD_CHECK(again->saved == contexts->saved, Quoted(text));
  }
  std::filesystem::remove(kFile);
}

void TryTtl(std::string_view text) {
  const auto ttl = ParseTtl(text);
  if (ttl.ok()) KVD_CHECK(ParseTtl(std::to_string(ttl->count()) + "ms") == ttl, Quoted(text));
}

void Try(uint8_t choice, std::string_view text) {
  switch (choice % 4) {
    case 0:
      return TryEncoding(text, formats::FromHex, formats::ToHex);
    case 1:
      return TryEncoding(text, formats::FromBase64, formats::ToBase64);
    case 2:
      TryTtl(text);
      return TryRequestId(text);
    default:
      return TryContexts(text);
  }
}

}  // namespace
}  // namespace kvd::kvctl

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  kvd::kvctl::Try(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
