#include "server/resp/scripts/script_cache.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <array>

#include "absl/strings/ascii.h"

namespace kvd::resp {

std::string Sha1Of(std::string_view bytes) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

std::string ScriptCache::Add(std::string_view source) {
  constexpr size_t kBytesPerScript = 256;
  std::string sha1 = Sha1Of(source);
  if (!sources_.try_emplace(sha1, source).second) return sha1;
  oldest_first_.push_back(sha1);
  bytes_ += kBytesPerScript + source.size();
  while (bytes_ > kMaxBytes) {
    bytes_ -= kBytesPerScript + sources_.extract(oldest_first_.front()).mapped().size();
    oldest_first_.pop_front();
  }
  return sha1;
}

const std::string* ScriptCache::Find(std::string_view sha1) const {
  const auto found = sources_.find(absl::AsciiStrToLower({sha1.data(), sha1.size()}));
  return found == sources_.end() ? nullptr : &found->second;
}

}  // namespace kvd::resp
