// A node that sees 16 CPUs, and so spreads the calls of its clients over several event loops.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "kvd/v1/kv.grpc.pb.h"
#include "tests/support/authority.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

class SeveralLoopsTest : public ::testing::Test {
 protected:
  static constexpr int kConnections = 10;

  static void Start(Cluster& cluster) {
    cluster.Start(1, {Preloading(KVD_CPU_COUNT), "TEST_CPUS=16"});
    cluster.AwaitReady();
  }

  // Each stub has a connection of its own.
  static std::unique_ptr<v1::KV::Stub> Connect(
      const Cluster& cluster, const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    return v1::KV::NewStub(grpc::CreateCustomChannel(cluster.address(1), credentials, arguments));
  }

  static grpc::Status Put(v1::KV::Stub& stub, const std::string& key) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kTimeout);
    v1::PutRequest request;
    request.set_key(key);
    v1::PutResponse response;
    return stub.Put(&context, request, &response);
  }

  // Sends messages with keys of all shards. Each must be answered completely or not at all.
  static grpc::Status PipelineToEnd(v1::KV::Stub& stub, std::atomic<int>& busy) {
    constexpr size_t kOperations = 64;
    v1::PipelineRequest request;
    for (uint64_t tag = 0; tag < kOperations; ++tag) {
      auto& operation = *request.add_operations();
      operation.set_tag(tag);
      operation.mutable_put()->set_key(std::to_string(tag));
    }
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kTimeout);
    const auto stream = stub.Pipeline(&context);
    for (int sent = 1; stream->Write(request); ++sent) {
      std::set<uint64_t> tags;
      for (v1::PipelineResponse response; tags.size() < kOperations && stream->Read(&response);) {
        for (const auto& answer : response.answers()) EXPECT_TRUE(tags.insert(answer.tag()).second);
      }
      if (tags.empty()) break;
      EXPECT_EQ(tags.size(), kOperations);
      if (sent == 5) ++busy;
    }
    return stream->Finish();
  }
};

TEST_F(SeveralLoopsTest, EachCallHasTheRightsOfItsOwnCaller) {
  const TempFolder folder;
  const Authority authority(folder.path() / "tls");
  authority.Issue("node", "n1", "IP:127.0.0.1");
  std::string settings = fmt::format(
      "{}tls: {{ mode: mutual, ca_file: {}, cert_file: {}, key_file: {} }}\nauth:\n  rules:\n",
      Cluster::kQuickStop, authority.ca(), authority.certificate("n1"), authority.key("n1"));
  for (const char* name : {"alice", "bob"}) {
    authority.Issue("client", name);
    settings += fmt::format(
        "    - {{ identity: 'kvd://demo/client/{0}', allow: [read, write], prefix: {0} }}\n", name);
  }
  const client::Tls tls{.ca_file = authority.ca(),
                        .cert_file = authority.certificate("bob"),
                        .key_file = authority.key("bob")};
  Cluster cluster({.nodes = 1, .partitions = 16, .settings = settings, .tls = tls, .start = false});
  Start(cluster);
  std::vector<std::jthread> callers;
  for (int i = 0; i < kConnections; ++i) {
    const char* self = i % 2 == 0 ? "alice" : "bob";
    const char* other = i % 2 == 0 ? "bob" : "alice";
    const auto credentials =
        grpc::SslCredentials({.pem_root_certs = ReadWholeFile(authority.ca()),
                              .pem_private_key = ReadWholeFile(authority.key(self)),
                              .pem_cert_chain = ReadWholeFile(authority.certificate(self))});
    callers.emplace_back([self, other, stub = Connect(cluster, credentials)] {
      for (int call = 0; call < 50; ++call) {
        ASSERT_EQ(Put(*stub, self).error_code(), grpc::StatusCode::OK);
        ASSERT_EQ(Put(*stub, other).error_code(), grpc::StatusCode::PERMISSION_DENIED);
      }
    });
  }
}

TEST_F(SeveralLoopsTest, AStopUnderLoadAnswersAndEndsTheCallsOfEveryLoop) {
  Cluster cluster({.nodes = 1, .partitions = 16, .start = false});
  Start(cluster);
  std::atomic<int> busy = 0;
  std::vector<std::jthread> callers;
  for (int i = 0; i < kConnections; ++i) {
    const std::shared_ptr stub = Connect(cluster, grpc::InsecureChannelCredentials());
    callers.emplace_back([stub, &busy] {
      EXPECT_THAT(PipelineToEnd(*stub, busy).error_details(), HasSubstr("NODE_DRAINING"));
    });
    callers.emplace_back([stub, key = std::to_string(i)] {
      grpc::Status status;
      while (status.ok()) status = Put(*stub, key);
      EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE) << status.error_message();
    });
  }
  EXPECT_TRUE(Eventually([&] { return busy == kConnections; }));
  EXPECT_EQ(cluster.Stop(1), 0);
}

}  // namespace
}  // namespace kvd::testing
