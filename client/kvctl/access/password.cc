#include "client/kvctl/access/password.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <array>

#include "common/bytes.h"
#include "common/check.h"

namespace kvd::kvctl {

std::string DrawPassword() {
  std::array<unsigned char, 16> bytes{};
  KVD_CHECK(RAND_bytes(bytes.data(), bytes.size()) == 1, "the system has random numbers");
  return fmt::format("{:02x}", fmt::join(bytes, ""));
}

Result<std::string> ReadPassword(Session& session, const std::string& file) {
  constexpr size_t kLongest = 512;
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  const auto read = file == "-" ? session.console().ReadIn(kLongest) : ReadFile(file, kLongest);
  if (!read.ok()) return LocalFailure(read.status());
  std::string_view line = *read;
  if (line.starts_with(kMark)) line.remove_prefix(kMark.size());
  if (line.ends_with('\n')) line.remove_suffix(1);
  if (line.ends_with('\r')) line.remove_suffix(1);
  const bool is_one_line =
      line.find_first_of(std::string_view("\r\n\0", 3)) == std::string_view::npos;
  if (read->size() <= kLongest && !line.empty() && is_one_line && IsUtf8(line))
    return std::string(line);
  return UsageFailure(
      fmt::format("--password-file: {} must have one line of UTF-8, of 1 to {} bytes",
                  NameOfInput(file), kLongest));
}

std::string HashPassword(std::string_view password) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(), hash.data());
  return fmt::format("{:02x}", fmt::join(hash, ""));
}

}  // namespace kvd::kvctl
