#include "server/security/access_digest.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>

#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::security {
namespace {

uint64_t NonZeroHash(const ByteWriter& writer) {
  return std::max<uint64_t>(Hash64(writer.bytes()), 1);
}

}  // namespace

uint64_t DigestOfRules(config::TlsMode mode, std::string_view uri_prefix,
                       const std::vector<config::AuthRule>& rules) {
  ByteWriter writer;
  writer.U8(mode == config::TlsMode::kMutual ? 1 : 0);
  if (mode == config::TlsMode::kMutual) writer.String(uri_prefix);
  for (const config::AuthRule& rule : rules) {
    std::set<std::string_view> rights;
    for (const auto right : rule.allow) rights.insert(config::NameOf(config::kPermissions, right));
    writer.String(rule.identity).String(rule.prefix).U64(rights.size());
    for (const std::string_view right : rights) writer.String(right);
  }
  return NonZeroHash(writer);
}

uint64_t DigestOfRules(config::TlsMode mode, const Rules& rules) {
  const config::AuthSettings& auth = rules.file().auth;
  const uint64_t digest = DigestOfRules(
      mode, rules.file().uri_prefix, rules.policy().is_adopted ? rules.policy().rules : auth.rules);
  if (auth.revoked.empty() && auth.emergency_admin.empty()) return digest;
  ByteWriter writer;
  writer.U64(digest).String(auth.emergency_admin);
  for (const std::string& name : std::set(auth.revoked.begin(), auth.revoked.end()))
    writer.String(name);
  return NonZeroHash(writer);
}

uint64_t DigestOfUsers(const std::vector<config::RespUser>& users) {
  std::set<std::string> sorted;
  for (const config::RespUser& user : users) {
    const uint8_t is_admin = user.role == config::IdentityRole::kAdmin ? 1 : 0;
    sorted.insert(ByteWriter().String(user.name).String(user.password_sha256).U8(is_admin).Take());
  }
  ByteWriter writer;
  for (const std::string& user : sorted) writer.String(user);
  return NonZeroHash(writer);
}

bool IgnoresFile(const Rules& rules) {
  const FileAccess& file = rules.file();
  const auto digest = [](const auto& list) {
    return DigestOfRules(config::TlsMode::kMutual, "", list);
  };
  return (!file.auth.rules.empty() && digest(file.auth.rules) != digest(rules.policy().rules)) ||
         (!file.users.empty() && DigestOfUsers(file.users) != DigestOfUsers(rules.policy().users));
}

}  // namespace kvd::security
