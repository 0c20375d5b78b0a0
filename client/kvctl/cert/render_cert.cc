#include "client/kvctl/cert/render_cert.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string_view>

#include "client/kvctl/term/escape.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

std::string ValidityAt(const CertificateFacts& facts, std::chrono::sys_seconds now) {
  if (now < facts.valid_from) return "NOT VALID before " + FormatRfc3339(facts.valid_from);
  if (now > facts.valid_until) return "EXPIRED";
  const auto days = std::chrono::round<std::chrono::days>(facts.valid_until - now).count();
  return days <= 1 ? "in about a day or less" : fmt::format("in {} days", days);
}

}  // namespace

std::string RenderCertificate(const std::string& path, const CertificateFacts& facts,
                              std::chrono::system_clock::time_point now) {
  std::string out;
  const auto add = [&](std::string_view name, const std::string& value) {
    out += fmt::format("{:<8} {}\n", name, KeyOnTerminal(value));
  };
  add("path", path);
  if (facts.is_authority) add("kind", "authority");
  for (const std::string& uri : facts.uris) add(facts.is_authority ? "for" : "identity", uri);
  for (const std::string& host : facts.hosts) add("host", host);
  add("issuer", facts.issuer);
  add("expires", FormatRfc3339(facts.valid_until) + ", " +
                     ValidityAt(facts, std::chrono::floor<std::chrono::seconds>(now)));
  add("key", facts.key);
  const bool is_node = !facts.uris.empty() && facts.uris[0].find("/node/") != std::string::npos;
  if (is_node || facts.is_authority)
    add("note", "cannot be revoked; if it is stolen, change the authority");
  return out;
}

std::string CertificateJson(const std::string& path, const CertificateFacts& facts) {
  using Json = nlohmann::ordered_json;
  Json object = {{"path", EscapedKey(path)},
                 {"authority", facts.is_authority},
                 {"uris", Json::array()},
                 {"hosts", Json::array()},
                 {"issuer", Visible(facts.issuer)},
                 {"valid_from", FormatRfc3339(facts.valid_from)},
                 {"valid_until", FormatRfc3339(facts.valid_until)},
                 {"key", facts.key}};
  for (const std::string& uri : facts.uris) object["uris"].push_back(EscapedKey(uri));
  for (const std::string& host : facts.hosts) object["hosts"].push_back(EscapedKey(host));
  return object.dump() + "\n";
}

std::string ExpiryDateOf(const CertificateFacts& facts) {
  const std::string time = FormatRfc3339(facts.valid_until);
  return time.substr(0, time.find('T'));
}

}  // namespace kvd::kvctl
