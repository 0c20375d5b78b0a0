#include "tests/integration/support/backups.h"

#include <gtest/gtest.h>

#include "client/pipeline.h"
#include "client/scan.h"
#include "tests/support/eventually.h"

namespace kvd::testing {

client::Options AccessTo(const Cluster& cluster) {
  client::Options options{.endpoints = {}, .timeout = kTimeout, .tls = cluster.tls()};
  for (int node = 1; node <= cluster.size(); ++node) {
    options.endpoints.push_back(cluster.address(node));
  }
  return options;
}

void PutContents(const Cluster& cluster, const KeyValues& contents) {
  auto pipeline = client::Pipeline::Open(AccessTo(cluster), {.max_underway = 64});
  for (const auto& [key, value] : contents) {
    pipeline->Put(key, value, [](const client::Result<client::PutAnswer>& put) {
      EXPECT_TRUE(put.ok()) << put.error().message;
    });
  }
  pipeline->AwaitAll();
}

KeyValues ContentsOf(const Cluster& cluster) {
  KeyValues contents;
  client::ScanIterator all(*client::Client::Open(AccessTo(cluster)), {});
  while (const auto entry = *all.Next()) contents[entry->key] = entry->value;
  return contents;
}

nlohmann::json KvctlJson(const Cluster& cluster, std::vector<std::string> words) {
  words.insert(words.end(), {"-o", "json", "--timeout", "0"});
  const Finished ran = cluster.Kvctl(words);
  EXPECT_EQ(ran.code, 0) << ::testing::PrintToString(words) << ": " << ran;
  return ran.code == 0 ? nlohmann::json::parse(ran.out) : nlohmann::json::object();
}

}  // namespace kvd::testing
