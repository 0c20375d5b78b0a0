#include "tests/bench/versus/stores/etcd.h"

#include <fmt/format.h>
#include <grpcpp/create_channel.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "common/check.h"
#include "etcd.grpc.pb.h"
#include "tests/support/eventually.h"

namespace kvd::bench {
namespace {

constexpr uint64_t kKeysPerFill = 1000;

bool IsEtcdLeader(const std::string& endpoint) {
  const auto stub = etcdserverpb::Maintenance::NewStub(
      grpc::CreateChannel(endpoint, grpc::InsecureChannelCredentials()));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(5));
  etcdserverpb::StatusResponse status;
  return stub->Status(&context, {}, &status).ok() && status.leader() == status.header().member_id();
}

// etcd 3.4 copies a buffer for every read, and large transactions leave that buffer large. It is
// dropped by a commit that writes no key, such as that of a lease. etcd commits every 100 ms.
void ShrinkEtcdReadBuffer(const std::string& endpoint) {
  const auto stub = etcdserverpb::Lease::NewStub(
      grpc::CreateChannel(endpoint, grpc::InsecureChannelCredentials()));
  for (int commit = 0; commit < 5; ++commit) {
    std::this_thread::sleep_for(std::chrono::milliseconds(400));
    grpc::ClientContext context;
    etcdserverpb::LeaseGrantRequest request;
    request.set_ttl(10);
    etcdserverpb::LeaseGrantResponse response;
    KVD_CHECK(stub->LeaseGrant(&context, request, &response).ok(), "etcd grants a lease");
  }
}

}  // namespace

EtcdCluster::EtcdCluster(size_t members) : nodes_(members) {
  for (size_t node = 0; node < nodes_.size(); ++node) Start(node);
}

void EtcdCluster::Fill(uint64_t keys,
                       const std::function<client::BatchItem(uint64_t)>& put_of) const {
  const auto stub = etcdserverpb::KV::NewStub(
      grpc::CreateChannel(AwaitLeader(), grpc::InsecureChannelCredentials()));
  for (uint64_t first = 0; first < keys; first += kKeysPerFill) {
    etcdserverpb::TxnRequest request;
    for (uint64_t number = first; number < std::min(first + kKeysPerFill, keys); ++number) {
      const client::BatchItem item = put_of(number);
      etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
      put.set_key(item.key);
      put.set_value(*item.value);
    }
    grpc::Status status;
    const bool written = testing::Eventually([&] {
      grpc::ClientContext context;
      etcdserverpb::TxnResponse response;
      status = stub->Txn(&context, request, &response);
      return status.ok();
    });
    KVD_CHECK(written, "fill etcd: " + status.error_message());
  }
  ShrinkEtcdReadBuffer(AwaitLeader());
}

std::string EtcdCluster::AwaitLeader() const {
  const std::vector<std::string> all = endpoints();
  auto leader = all.end();
  const bool elected = testing::Eventually([&] {
    leader = std::ranges::find_if(all, IsEtcdLeader);
    return leader != all.end();
  });
  KVD_CHECK(elected, "etcd has no leader: " + log(0));
  return *leader;
}

std::vector<std::string> EtcdCluster::endpoints() const {
  std::vector<std::string> endpoints;
  for (const Node& node : nodes_) endpoints.push_back(node.port.address());
  return endpoints;
}

std::vector<pid_t> EtcdCluster::pids() const {
  std::vector<pid_t> pids;
  for (const Node& node : nodes_) pids.push_back(node.process->pid());
  return pids;
}

std::string EtcdCluster::log_file(size_t node) const {
  return fmt::format("{}/e{}.log", folder_.path().string(), node);
}

std::string EtcdCluster::log(size_t node) const {
  return testing::ReadWholeFile(log_file(node));
}

void EtcdCluster::Start(size_t number) {
  std::string members;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    members += fmt::format("{}e{}=http://{}", i == 0 ? "" : ",", i, nodes_[i].peer_port.address());
  }
  Node& node = nodes_[number];
  const std::string client = "http://" + node.port.address();
  const std::string peer = "http://" + node.peer_port.address();
  testing::Process::Options options{
      .command = {"etcd", "--name", fmt::format("e{}", number), "--data-dir",
                  fmt::format("{}/e{}", folder_.path().string(), number), "--listen-client-urls",
                  client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                  "--initial-advertise-peer-urls", peer, "--initial-cluster", members,
                  "--initial-cluster-state", "new", "--log-level", "error"},
      .log_file = log_file(number)};
  options.command.insert(options.command.end(),
                         {"--max-txn-ops", std::to_string(kKeysPerFill), "--quota-backend-bytes",
                          std::to_string(uint64_t{8} << 30U)});
  node.process = std::make_unique<testing::Process>(options);
}

}  // namespace kvd::bench
