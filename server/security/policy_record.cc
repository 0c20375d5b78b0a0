#include "server/security/policy_record.h"

#include <cstdint>

#include "common/bytes.h"

namespace kvd::security {
namespace {

constexpr uint8_t kPolicyFormat = 1;

uint8_t BitOf(config::Permission right) {
  return static_cast<uint8_t>(1U << static_cast<unsigned>(right));
}

void WriteRule(ByteWriter& out, const config::AuthRule& rule) {
  uint8_t rights = 0;
  for (const config::Permission right : rule.allow) rights |= BitOf(right);
  out.String(rule.identity).String(rule.prefix).U8(rights);
}

void WriteUser(ByteWriter& out, const config::RespUser& user) {
  const bool is_admin = user.role == config::IdentityRole::kAdmin;
  out.String(user.name).String(user.password_sha256).U8(is_admin ? 1 : 0);
}

void WriteString(ByteWriter& out, const std::string& text) {
  out.String(text);
}

void WriteList(ByteWriter& out, const auto& items, auto write) {
  out.U32(static_cast<uint32_t>(items.size()));
  for (const auto& item : items) write(out, item);
}

std::string ReadString(ByteReader& in) {
  return std::string(in.String().value_or(""));
}

config::AuthRule ReadRule(ByteReader& in) {
  config::AuthRule rule{.identity = ReadString(in), .allow = {}, .prefix = ReadString(in)};
  const uint8_t rights = in.U8().value_or(0);
  for (const auto& right : config::kPermissions) {
    if ((rights & BitOf(right.value)) != 0) rule.allow.push_back(right.value);
  }
  return rule;
}

config::RespUser ReadUser(ByteReader& in) {
  return {.name = ReadString(in),
          .password_sha256 = ReadString(in),
          .role = in.U8() == 1 ? config::IdentityRole::kAdmin : config::IdentityRole::kClient};
}

void ReadList(ByteReader& in, auto& items, auto read) {
  for (uint32_t left = in.U32().value_or(0); left > 0 && in.ok(); --left) items.push_back(read(in));
}

}  // namespace

std::string EncodePolicy(const config::AccessPolicy& policy) {
  if (!policy.is_adopted && policy.revoked.empty()) return {};
  ByteWriter out;
  out.U8(kPolicyFormat).U8(policy.is_adopted ? 1 : 0);
  WriteList(out, policy.revoked, WriteString);
  if (policy.is_adopted) {
    WriteList(out, policy.rules, WriteRule);
    WriteList(out, policy.users, WriteUser);
  }
  return out.Take();
}

std::optional<config::AccessPolicy> DecodePolicy(std::string_view bytes) {
  config::AccessPolicy policy;
  if (bytes.empty()) return policy;
  ByteReader in(bytes);
  if (in.U8() != kPolicyFormat) return std::nullopt;
  policy.is_adopted = in.U8() == 1;
  ReadList(in, policy.revoked, ReadString);
  if (policy.is_adopted) {
    ReadList(in, policy.rules, ReadRule);
    ReadList(in, policy.users, ReadUser);
  }
  if (!in.exhausted()) return std::nullopt;
  return policy;
}

}  // namespace kvd::security
