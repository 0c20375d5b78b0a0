// Links over real sockets: one node's links, service and runtime, and the peers of it, played with
// gRPC's own client and server.
//
// Threading: confined to the test's main thread, but for what gRPC calls.
#pragma once

#include <grpcpp/grpcpp.h>

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "kvd/peer/v1/peer.grpc.pb.h"
#include "server/rpc/peer/hello_client.h"
#include "server/rpc/peer/links.h"
#include "server/rpc/peer/peer_service.h"
#include "server/rpc/transport/event_loops.h"
#include "server/runtime/runtime.h"
#include "server/runtime/steady_clock.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::rpc {

// A peer that is dialled: takes every link and reads from it, or refuses every one.
class DialledPeer final : public ::kvd::peer::v1::Peer::Service {
 public:
  DialledPeer();
  ~DialledPeer() override;

  // From now on every link is refused so.
  void Refuse(const Refusal& refusal) ABSL_LOCKS_EXCLUDED(mu_);

  grpc::Status Link(
      grpc::ServerContext* context,
      grpc::ServerReaderWriter<::kvd::peer::v1::Frame, ::kvd::peer::v1::Frame>* stream) override;

  // Answers as n3.
  grpc::Status Hello(grpc::ServerContext* context, const ::kvd::peer::v1::HelloRequest* request,
                     ::kvd::peer::v1::HelloResponse* response) override;
  [[nodiscard]] int hellos() const { return hellos_; }

  [[nodiscard]] const std::string& address() const { return address_; }
  [[nodiscard]] int begun() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] int ended() const ABSL_LOCKS_EXCLUDED(mu_);

  // The UUID that the last one who dialled expected here.
  [[nodiscard]] std::string expected() const ABSL_LOCKS_EXCLUDED(mu_);

  // How many acknowledgements of chunks each message had that had any.
  [[nodiscard]] std::vector<int> acks() const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  std::string address_;
  std::atomic<int> hellos_ = 0;
  mutable absl::Mutex mu_;
  std::optional<Refusal> refusal_ ABSL_GUARDED_BY(mu_);
  std::string expected_ ABSL_GUARDED_BY(mu_);
  int begun_ ABSL_GUARDED_BY(mu_) = 0;
  int ended_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<int> acks_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<grpc::Server> server_;
};

// A peer that dials.
class DiallingPeer {
 public:
  DiallingPeer(const std::string& address, const Introduction& introduction);
  ~DiallingPeer();

  // True once the stream is open; false if it is refused.
  [[nodiscard]] bool IsAccepted();

  // Sends a frame as n1, and then says that no more will come.
  void SendLast(node::Frame frame);

  // Forwards an operation as node `from`. It has no time left, so the node refuses it at once.
  void Forward(uint8_t from, uint64_t id);

  // The id in the next reply; nullopt if the stream ends.
  [[nodiscard]] std::optional<uint64_t> AwaitReply();

  // Waits for the end of the stream. REQUIRES: called once.
  [[nodiscard]] grpc::Status AwaitEnd();

 private:
  std::unique_ptr<::kvd::peer::v1::Peer::Stub> stub_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReaderWriter<::kvd::peer::v1::Frame, ::kvd::peer::v1::Frame>> stream_;
  bool ended_ = false;
};

// Node n2 of a cluster of n1 to n4. It has its topology, and links only with those the test says.
class LinksWorld {
 public:
  // With `link_loops`, the node has two shards.
  explicit LinksWorld(Duration redial_every = std::chrono::milliseconds(5),
                      Duration connect_timeout = std::chrono::seconds(60), uint32_t link_loops = 0,
                      PeerLink::OnForwards on_forwards = {});
  ~LinksWorld();

  void SetTargets(std::vector<node::LinkTarget> targets,
                  std::vector<topology::Removed> removed = {});

  void Send(std::vector<std::pair<NodeId, node::Frame>> frames) { links_.Send(std::move(frames)); }

  // Blocks a round of the node, on another thread than the event loop's.
  void HoldNode(absl::Notification& is_stuck, absl::Notification& may_go_on);

  [[nodiscard]] HelloClient& hello_client() { return hello_client_; }

  [[nodiscard]] EventLoop& first_loop() { return loops_.first(); }
  [[nodiscard]] std::shared_ptr<PeerLink> PeerOf(uint8_t number) const {
    return std::get<std::shared_ptr<PeerLink>>(links_.Recognise(IntroductionOf(number)));
  }

  void AwaitLoops() { loops_.AwaitReported(); }

  // Nothing is linked any more, and never will be.
  void StopLinks() { links_.Stop(); }

  // `number` is that of a node.
  [[nodiscard]] static node::LinkTarget Target(uint8_t number, const std::string& address);
  [[nodiscard]] Introduction IntroductionOf(uint8_t number) const;

  // What the node believes of its link to that node comes to be.
  [[nodiscard]] bool AwaitLinked(uint8_t number, bool linked = true);
  [[nodiscard]] int CountInLog(const std::string& text) const { return logger_.Count(text); }
  [[nodiscard]] const std::string& address() const { return address_; }

 private:
  class Lines final : public Logger {
   public:
    void Write(const LogLine& line) override;
    [[nodiscard]] int Count(const std::string& text) const;

   private:
    mutable absl::Mutex mu_;
    std::vector<std::string> lines_ ABSL_GUARDED_BY(mu_);
  };

  // Frames go to the links, and nothing else anywhere.
  class Wire final : public driver::Transport {
   public:
    explicit Wire(Links& links) : links_(links) {}
    void SetLinks(node::LinkSet) override {}
    void Send(std::vector<std::pair<NodeId, node::Frame>> frames) override {
      links_.Send(std::move(frames));
    }
    void SendHello(topology::FoundingEffects::Hello) override {}
    void AnswerHello(topology::HelloId, topology::HelloResponse) override {}
    void AnswerCalls(std::vector<node::CallAnswer>) override {}
    void SendUpdates(std::vector<node::WatchUpdate>) override {}

   private:
    Links& links_;
  };

  const topology::Topology topology_;
  storage::TempDir temp_;
  std::unique_ptr<storage::DataDir> data_dir_;
  storage::MemoryLog log_;
  storage::MemoryStore store_;
  std::vector<partition::StateMachines> machines_;
  runtime::SteadyClock clock_;
  Lines logger_;
  runtime::Runtime runtime_;
  EventLoops loops_;
  Credentials plaintext_;
  Links links_;
  HelloClient hello_client_;
  Refusals refusals_{logger_, clock_};
  PeerService service_{loops_.first(), runtime_, links_, plaintext_, refusals_};
  Wire wire_{links_};
  std::unique_ptr<grpc::Server> server_;
  std::string address_;
};

}  // namespace kvd::rpc
