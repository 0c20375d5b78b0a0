#include "server/resp/commands/hash_value.h"

#include "common/bytes.h"

namespace kvd::resp {
namespace {

// No UTF-8 text begins like this. The last byte is the format.
constexpr std::string_view kHashMark("\xff\x00kvd:resp:hash\x01", 16);

}  // namespace

bool IsHash(std::string_view value) {
  return value.starts_with(kHashMark);
}

std::string EncodeHash(const Hash& hash) {
  ByteWriter out;
  out.Raw(kHashMark);
  for (const auto& [field, value] : hash) out.String(field).String(value);
  return out.Take();
}

std::optional<Hash> DecodeHash(std::string_view value) {
  if (!IsHash(value)) return std::nullopt;
  ByteReader in(value.substr(kHashMark.size()));
  Hash hash;
  while (!in.exhausted()) {
    const auto field = in.String();
    const auto bytes = in.String();
    if (!field || !bytes) return std::nullopt;
    hash.emplace_hint(hash.end(), *field, *bytes);
  }
  return hash;
}

}  // namespace kvd::resp
