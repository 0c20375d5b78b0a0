// Bytes from a Redis client, through the parser, the commands and Lua. Every request is answered,
// and nothing that a node would call malformed is asked of it.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "common/check.h"
#include "server/resp/session/session.h"
#include "tests/unit/server/resp/fake_backend.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kvd::resp;
  FakeBackend backend;
  backend.in_effect.limits.max_value_bytes = 4096;
  backend.in_effect.resp.max_value_bytes = 16384;
  backend.in_effect.resp.page_bytes = 64;
  backend.in_effect.resp.hash_pages_above = 64;
  if (size % 3 == 0) backend.page_cache().SetCapacity(0);
  if (size % 2 == 1) backend.in_effect.resp.order = kvd::config::RespOrder::kPerKey;
  Commons commons{backend};
  const auto session = std::make_shared<Session>(Client(), commons, [] {});
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  for (const std::string_view half : {bytes.substr(0, size / 2), bytes.substr(size / 2)}) {
    if (session->wants_input()) session->OnInput(half);
    do {
      session->Advance();
      while (session->unsent_bytes() > 0) session->OnSent(session->unsent().size());
    } while (backend.Step());
  }
  session->EndInput();
  KVD_CHECK(session->is_over(), "every request is answered");
  return 0;
}
