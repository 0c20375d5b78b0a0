// Clients that are not kvctl: from the proto files alone, and the example of our library.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/binaries.h"
#include "tests/support/cluster.h"

namespace kvd::testing {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;

TEST(ForeignClientTest, PythonTalksToTheProtocolAsWritten) {
  const Cluster cluster;
  const std::string source = KVD_SOURCE_DIR;
  const Finished ran =
      RunToEnd({.command = {KVD_PYTHON, "-B", source + "/tests/integration/python_client.py",
                            "--protoc", KVD_PROTOC, "--proto", source + "/proto", "--peer",
                            cluster.peer_address(1), cluster.address(1), cluster.address(2)}});
  EXPECT_EQ(ran.code, 0) << ran.out << ran.err;
}

// Behind a proxy that lets nobody through, which gRPC would ask.
TEST(ForeignClientTest, TheTourRunsFromTheProtoFilesAlone) {
  Cluster cluster;
  const ReservedPort nobody;
  for (int tours = 1; tours <= 2; ++tours) {
    if (tours == 2) cluster.Kill(1);  // The first endpoint: the others do as well.
    const Finished ran = RunToEnd(
        {.command = {std::string(KVD_SOURCE_DIR) + "/client/example/run", cluster.endpoints()},
         .environment = {"grpc_proxy=http://" + nobody.address()}});
    EXPECT_EQ(ran.code, 0) << ran;
    EXPECT_THAT(ran.out, ContainsRegex("put       version ([0-9]+)\n"
                                       "get       12 bytes, version [0-9]+\n"
                                       "put       not written, the key is at version [0-9]+\n"
                                       "count     " +
                                       std::to_string(tours) +
                                       "\n"
                                       "refused   BAD_REQUEST, field value\n"
                                       "pipeline  100 written, 100 read\n$"))
        << ran;
  }
}

TEST(ForeignClientTest, TheExampleOfTheLibraryRuns) {
  const Cluster cluster;
  for (int node = 1; node <= 3; ++node) {
    const Finished ran = RunToEnd({.command = {ExampleBinary(), cluster.address(node)}});
    EXPECT_EQ(ran.code, 0) << ran;
    EXPECT_THAT(ran.out, ContainsRegex("^put     version [0-9]+\nput     version [0-9]+\ntour    " +
                                       std::to_string(node) +
                                       "\nget     hello again\nring    "
                                       "partition [0-9]+ of 256, owned by n[123]\n"
                                       "delete  done\n$"));
  }
  const ReservedPort nobody;
  const Finished alone = RunToEnd({.command = {ExampleBinary(), nobody.address()}});
  EXPECT_EQ(alone.code, 1) << alone;
  EXPECT_THAT(alone.err, HasSubstr("connection refused"));
}

TEST(ReflectionTest, TheClusterFileSwitchesItOff) {
  Cluster cluster(
      {.nodes = 1,
       .partitions = 16,
       .settings = std::string(Cluster::kQuickStop) + "debug: { reflection: false }\n"});
  constexpr const char* kAsk = R"(
import grpc, sys
channel = grpc.insecure_channel(sys.argv[1], [("grpc.enable_http_proxy", 0)])
ask = channel.stream_stream("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo")
print(ask(iter(()), timeout=30).code().name))";
  const Finished asked = RunToEnd({.command = {KVD_PYTHON, "-c", kAsk, cluster.address(1)}});
  EXPECT_EQ(asked.out, "UNIMPLEMENTED\n") << asked;
  EXPECT_EQ(cluster.Stop(1), 0);
}

}  // namespace
}  // namespace kvd::testing
