#include "tests/unit/server/rpc/links_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/rpc/codec/convert.h"
#include "tests/unit/server/topology/cards.h"

namespace kvd::rpc {
namespace {

constexpr uint8_t kNodes = 4;
constexpr uint8_t kSelf = 2;
constexpr Duration kTimeout = std::chrono::seconds(60);

// Nobody is ever suspected: a peer is up if, and only if, the node was told that its link is.
node::Node::Options NodeOptions(const topology::Topology& topology) {
  node::Node::Options options;
  options.founding.self = topology.FindName(topology::NameOfNode(kSelf))->card;
  options.founding.incarnation = {.counter = 1, .nonce = 1};
  options.founding.terms = topology::TermsOf(kNodes);
  options.founding.topology = topology;
  options.founding.binding = {topology.cluster_id, topology::UuidOf(1)};
  options.peers.detector.floor = std::chrono::hours(1);
  options.peers.detector.ceiling = std::chrono::hours(2);
  return options;
}

std::string Metadata(const grpc::ServerContext& context, const char* key) {
  const auto found = context.client_metadata().find(key);
  if (found == context.client_metadata().end()) return "";
  return {found->second.data(), found->second.size()};
}

std::vector<partition::StateMachines> ShardsOn(storage::Store& store, size_t count) {
  std::vector<partition::StateMachines> shards;
  while (shards.size() < count) shards.emplace_back(store);
  return shards;
}

}  // namespace

DialledPeer::DialledPeer() {
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(this);
  server_ = builder.BuildAndStart();
  address_ = "127.0.0.1:" + std::to_string(port);
}

DialledPeer::~DialledPeer() {
  server_->Shutdown(std::chrono::system_clock::now());
}

void DialledPeer::Refuse(const Refusal& refusal) {
  const absl::MutexLock lock(&mu_);
  refusal_ = refusal;
}

grpc::Status DialledPeer::Link(grpc::ServerContext* context,
                               grpc::ServerReaderWriter<peer_pb::Frame, peer_pb::Frame>* stream) {
  {
    const absl::MutexLock lock(&mu_);
    ++begun_;
    expected_ = Metadata(*context, "kvd-to");
    if (refusal_) return ToGrpc(*refusal_);
  }
  context->AddInitialMetadata("kvd-accepted", "1");
  stream->SendInitialMetadata();
  peer_pb::Frame frame;
  while (stream->Read(&frame)) {
    if (frame.chunk_acks().empty()) continue;
    const absl::MutexLock lock(&mu_);
    acks_.push_back(frame.chunk_acks_size());
  }
  const absl::MutexLock lock(&mu_);
  ++ended_;
  return grpc::Status::OK;
}

grpc::Status DialledPeer::Hello(grpc::ServerContext*, const peer_pb::HelloRequest*,
                                peer_pb::HelloResponse* response) {
  topology::HelloResponse answer;
  answer.from = topology::CardOf(3);
  answer.envelope.from = answer.from.uuid;
  *response = ToProto(answer);
  ++hellos_;
  return grpc::Status::OK;
}

int DialledPeer::begun() const {
  const absl::MutexLock lock(&mu_);
  return begun_;
}

int DialledPeer::ended() const {
  const absl::MutexLock lock(&mu_);
  return ended_;
}

std::string DialledPeer::expected() const {
  const absl::MutexLock lock(&mu_);
  return expected_;
}

std::vector<int> DialledPeer::acks() const {
  const absl::MutexLock lock(&mu_);
  return acks_;
}

DiallingPeer::DiallingPeer(const std::string& address, const Introduction& introduction)
    : stub_(peer_pb::Peer::NewStub(
          grpc::CreateChannel(address, grpc::InsecureChannelCredentials()))) {
  context_.AddMetadata("kvd-cluster", introduction.cluster_id);
  context_.AddMetadata("kvd-from", introduction.from);
  context_.AddMetadata("kvd-to", introduction.to);
  context_.set_deadline(std::chrono::system_clock::now() + kTimeout);
  stream_ = stub_->Link(&context_);
}

DiallingPeer::~DiallingPeer() {
  if (ended_) return;
  context_.TryCancel();
  (void)AwaitEnd();
}

bool DiallingPeer::IsAccepted() {
  stream_->WaitForInitialMetadata();
  peer_pb::Frame frame;
  return stream_->Read(&frame);  // The node speaks at once.
}

void DiallingPeer::SendLast(node::Frame frame) {
  frame.envelope.from = topology::UuidOf(1);
  peer_pb::Frame sent;
  Write(std::move(frame), sent);
  stream_->WriteLast(sent, {});
}

void DiallingPeer::Forward(uint8_t from, uint64_t id) {
  node::Frame frame;
  frame.envelope.from = topology::UuidOf(from);
  frame.envelope.from_incarnation = {.counter = 1, .nonce = 1};
  node::Forward& forward = frame.forwards.emplace_back();
  forward.id = id;
  forward.operation = node::Get{.key = "k"};
  peer_pb::Frame sent;
  Write(std::move(frame), sent);
  EXPECT_TRUE(stream_->Write(sent));
}

std::optional<uint64_t> DiallingPeer::AwaitReply() {
  for (peer_pb::Frame frame; stream_->Read(&frame);) {
    if (!frame.replies().empty()) return frame.replies(0).id();
  }
  return std::nullopt;
}

grpc::Status DiallingPeer::AwaitEnd() {
  ended_ = true;
  peer_pb::Frame frame;
  while (stream_->Read(&frame)) {
  }
  return stream_->Finish();
}

void LinksWorld::Lines::Write(const LogLine& line) {
  const absl::MutexLock lock(&mu_);
  lines_.push_back(line.message);
}

int LinksWorld::Lines::Count(const std::string& text) const {
  const absl::MutexLock lock(&mu_);
  return static_cast<int>(std::ranges::count_if(
      lines_, [&](const std::string& line) { return line.find(text) != std::string::npos; }));
}

LinksWorld::LinksWorld(Duration redial_every, Duration connect_timeout, uint32_t link_loops,
                       PeerLink::OnForwards on_forwards)
    : topology_(topology::FoundTopology(topology::UuidOf(0xcc), topology::TermsOf(kNodes),
                                        topology::CardsOf(kNodes))),
      data_dir_(storage::DataDir::Open(temp_ / "n2").value()),
      machines_(ShardsOn(store_, link_loops == 0 ? 1U : 2U)),
      runtime_({.node = NodeOptions(topology_),
                .flush_every = {},
                .measure_disk = [](const auto& /*totals*/) { return runtime::DiskUsage(); },
                .on_fatal = [](const Status& status) { ADD_FAILURE() << Message(status); },
                .on_condemned = [](const std::string& why) { ADD_FAILURE() << why; },
                .on_removed = [] { ADD_FAILURE() << "nobody is removed here"; }},
               log_, *data_dir_, machines_, clock_, logger_),
      loops_({.links = link_loops}, runtime_),
      links_({.credentials = plaintext_,
              .self = topology::UuidOf(kSelf),
              .connect_timeout = connect_timeout,
              .redial_every = redial_every},
             loops_.for_links(), runtime_, logger_, std::move(on_forwards)),
      hello_client_(connect_timeout, plaintext_, loops_.first(), runtime_) {
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  service_.Register(builder);
  server_ = loops_.ServePeers(builder);
  address_ = "127.0.0.1:" + std::to_string(port);
  service_.Start();
  loops_.Start();
  runtime_.Start(wire_);
}

LinksWorld::~LinksWorld() {
  hello_client_.Stop();
  service_.Stop();
  links_.Stop();
  server_->Shutdown(std::chrono::system_clock::now());
  loops_.AwaitReported();
  loops_.Stop();
  runtime_.Stop();
}

void LinksWorld::SetTargets(std::vector<node::LinkTarget> targets,
                            std::vector<topology::Removed> removed) {
  links_.SetTargets({.cluster_id = topology_.cluster_id,
                     .targets = std::move(targets),
                     .removed = std::move(removed)});
}

node::LinkTarget LinksWorld::Target(uint8_t number, const std::string& address) {
  return {.id = NodeId{number},
          .uuid = topology::UuidOf(number),
          .name = topology::NameOfNode(number),
          .peer_address = address,
          .dial = number > kSelf};
}

Introduction LinksWorld::IntroductionOf(uint8_t number) const {
  return {.cluster_id = topology_.cluster_id.ToString(),
          .from = topology::UuidOf(number).ToString(),
          .to = topology::UuidOf(kSelf).ToString()};
}

void LinksWorld::HoldNode(absl::Notification& is_stuck, absl::Notification& may_go_on) {
  runtime_.Enqueue(node::kFirstShard, [&](node::Node& /*node*/, Instant /*now*/) {
    if (EventLoop::IsAnyCurrent()) return HoldNode(is_stuck, may_go_on);
    is_stuck.Notify();
    may_go_on.WaitForNotification();
  });
}

bool LinksWorld::AwaitLinked(uint8_t number, bool linked) {
  const auto is_so = [&](const node::Node& node) {
    const node::ClusterView view = node.ViewCluster(clock_.Now());
    const auto at = std::ranges::find(view.nodes, topology::UuidOf(number),
                                      [](const node::NodeView& each) { return each.card.uuid; });
    return at != view.nodes.end() && (at->state == node::NodeState::kUp) == linked;
  };
  return runtime_.WaitUntil(is_so, kTimeout);
}

}  // namespace kvd::rpc
