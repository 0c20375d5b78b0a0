#include "tests/bench/versus/stores/kvd_nodes.h"

#include <gtest/gtest.h>

#include <utility>

#include "client/pipeline.h"
#include "common/check.h"
#include "tests/support/eventually.h"

namespace kvd::bench {
namespace {

std::vector<std::string> EndpointsOf(const testing::Cluster& cluster) {
  std::vector<std::string> endpoints;
  for (int node = 1; node <= cluster.size(); ++node) endpoints.push_back(cluster.address(node));
  return endpoints;
}

testing::Cluster::Options WithHttp(testing::Cluster::Options options) {
  options.http = true;
  return options;
}

}  // namespace

KvdNodes::KvdNodes(testing::Cluster::Options options)
    : cluster_(WithHttp(std::move(options))),
      access_{.endpoints = EndpointsOf(cluster_), .timeout = testing::kTimeout},
      client_(*client::Client::Open(access_)) {
  KVD_CHECK(!::testing::Test::HasFailure(), "kvd does not come up: " + cluster_.log(1));
  for (int node = 1; node <= cluster_.size(); ++node) pids_.push_back(cluster_.process(node).pid());
}

void KvdNodes::Write(uint64_t count,
                     const std::function<client::BatchItem(uint64_t)>& item_of) const {
  constexpr size_t kBatchItems = 200;
  const KeyPlacement placement = client_.GetRing()->key_placement();
  auto pipeline = client::Pipeline::Open(access_, {.max_underway = 32});
  const auto send = [&](std::vector<client::BatchItem>& items) {
    pipeline->Batch(std::exchange(items, {}),
                    [](const client::Result<client::BatchAnswer>& answer) {
                      KVD_CHECK(answer->written(), "a batch without conditions is written");
                    });
  };
  std::vector<std::vector<client::BatchItem>> batches(placement.partitions);
  for (uint64_t number = 0; number < count; ++number) {
    client::BatchItem item = item_of(number);
    auto& batch = batches[placement.PartitionOf(item.key).value];
    batch.push_back(std::move(item));
    if (batch.size() == kBatchItems) send(batch);
  }
  for (auto& batch : batches) {
    if (!batch.empty()) send(batch);
  }
  pipeline->AwaitAll();
}

}  // namespace kvd::bench
