#include "tests/support/authority.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <utility>

#include "tests/support/files.h"
#include "tests/support/process.h"

namespace kvd::testing {

Authority::Authority(std::filesystem::path folder, const std::string& uri_prefix)
    : folder_(std::move(folder)) {
  std::filesystem::create_directories(folder_);
  constexpr std::string_view kBegin = "```sh\n";
  const std::string text = ReadWholeFile(KVD_SECURITY_MD);
  const size_t begin = text.find(kBegin) + kBegin.size();
  const std::string block = text.substr(begin, text.find("```", begin) - begin);
  const size_t function = block.find("issue()");
  issue_ = block.substr(function);
  constexpr std::string_view kPrefix = "kvd://demo/";
  issue_.replace(issue_.find(kPrefix), kPrefix.size(), uri_prefix);
  Run(block.substr(0, function));
}

void Authority::Issue(const std::string& role, const std::string& name,
                      const std::string& hosts) const {
  Run(fmt::format("{}\nissue {} {} {}", issue_, role, name, hosts));
}

// Before 3.4 OpenSSL takes no dates, and from then on no negative days.
void Authority::Expire(const std::string& name) const {
  Run(fmt::format(R"(
    openssl x509 -in {0}.pem -x509toreq -signkey {0}.key -copy_extensions copyall -out {0}.csr
    sign() {{
      openssl x509 -req -in {0}.csr -CA ca.pem -CAkey ca.key -copy_extensions copyall \
        -out {0}.pem "$@"
    }}
    yesterday=$(date -u -d yesterday +%Y%m%d%H%M%SZ)
    sign -not_before "$yesterday" -not_after "$yesterday" || sign -days -1)",
                  name));
}

void Authority::Run(const std::string& script) const {
  const Finished ran = RunToEnd({.command = {"sh", "-euc", script}, .directory = folder_.string()});
  EXPECT_EQ(ran.code, 0) << script << ran;
}

}  // namespace kvd::testing
