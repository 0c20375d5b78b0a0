// What the node says about itself and its cluster.

#include <chrono>
#include <thread>

#include "tests/unit/client/fake_kvd/services.h"
#include "tests/unit/client/fake_store.h"

namespace kvd::client {

std::string FakeKvd::Services::UuidOf(size_t position) {
  std::string bytes(16, '\x42');
  bytes[15] = static_cast<char>(position);
  return bytes;
}

grpc::Status FakeKvd::Services::Ping(grpc::ServerContext* context,
                                     const v1::PingRequest* /*request*/,
                                     v1::PingResponse* response) {
  std::this_thread::sleep_for(PauseNow());
  while (holds_pings_ && !context->IsCancelled())
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  response->set_cluster(options_.cluster);
  ++pings_;
  response->set_node(options_.node);
  if (const std::lock_guard lock(mu_); waiting_for_.empty()) {
    response->set_cluster_id(UuidOf(options_.cluster_id));
  }
  response->set_node_uuid(UuidOf(1));
  response->set_version("0.1.0");
  response->set_feature_level(feature_level_);
  response->set_base(options_.base);
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::GetStatus(grpc::ServerContext* /*context*/,
                                          const v1::GetStatusRequest* request,
                                          v1::GetStatusResponse* response) {
  {
    const std::lock_guard lock(store_->mu);
    response->set_clock_ms(store_->now() + options_.clock_ahead_ms);
  }
  if (options_.cluster == "standby") response->add_standbys()->set_copy_id(1);
  response->set_first_index(options_.first_index);
  if (options_.max_value_bytes != 0) response->set_max_key_bytes(4096);
  response->set_max_value_bytes(options_.max_value_bytes);
  std::unique_lock lock(mu_);
  response->set_cluster(options_.cluster);
  response->set_epoch(waiting_for_.empty() ? 1 : 0);
  if (waiting_for_.empty()) response->set_cluster_id(UuidOf(options_.cluster_id));
  response->set_partitions(kPartitions);
  response->set_replication(1);
  response->set_replication_wished(3);
  response->set_answered_by(options_.node);
  response->set_waiting_for(waiting_for_);
  for (size_t i = 0; i < options_.nodes.size(); ++i) {
    auto* node = response->add_nodes();
    node->set_name(options_.nodes[i]);
    node->set_uuid(UuidOf(i));
    node->set_address(AddressOf(node->name()));
    node->set_peer_address("127.0.0.1:740" + std::to_string(i + 1));
    node->set_owned(static_cast<uint32_t>(kPartitions / options_.nodes.size()));
    node->set_replicas(node->owned());
    if (options_.clock_ahead_ms > 0 && node->name() != options_.node) {
      node->set_clock_ahead_ms(-static_cast<int64_t>(options_.clock_ahead_ms));
    }
    const bool down = down_.contains(node->name());
    node->set_state(down ? v1::NODE_STATE_DOWN : v1::NODE_STATE_UP);
    if (down) node->set_silent_ms(252'000);
    if (down) node->set_silent_reason("connection refused");
  }
  const StatusEdit edit = status_edit_;
  lock.unlock();
  if (edit) edit(*request, *response);
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::GetRing(grpc::ServerContext* context,
                                        const v1::GetRingRequest* /*request*/,
                                        v1::GetRingResponse* response) {
  if (auto scripted = Scripted(context, /*is_ring=*/true)) return *scripted;
  if (options_.denies_ring) return {grpc::StatusCode::PERMISSION_DENIED, "the ring is denied"};
  const std::lock_guard lock(mu_);
  response->set_cluster(options_.cluster);
  response->set_epoch(1);
  response->set_key_tags(options_.key_tags);
  response->set_base(options_.base);
  response->set_replication(1);
  for (const std::string& name : options_.nodes) {
    auto* node = response->add_nodes();
    node->set_name(name);
    node->set_address(AddressOf(name));
    node->set_state(down_.contains(name) ? v1::NODE_STATE_DOWN : v1::NODE_STATE_UP);
  }
  for (uint32_t i = 0; i < kPartitions; ++i) {
    const auto owner = static_cast<uint32_t>(i % options_.nodes.size());
    auto* partition = response->add_partitions();
    partition->add_replicas(owner);
    partition->set_owner(owner);
    partition->set_term(1);
    partition->set_base(floor_);
  }
  return grpc::Status::OK;
}

std::string FakeKvd::Services::AddressOf(const std::string& node) const {
  const auto elsewhere = addresses_.find(node);
  return elsewhere != addresses_.end() ? elsewhere->second : address_;
}

}  // namespace kvd::client
