// One stream between two members, whichever side opened it. One write is in flight at a time, and
// the messages queued behind it become the next frame (multiplexer.h). It reads only a little ahead
// of the node (read_ahead.h), so a busy node slows its peers down instead of filling its memory.
//
// The stream ends once, when a read fails. Nothing is written after that.
//
// Threading: thread-safe. Never calls gRPC or its owner with its lock held.
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/types.h"
#include "kvd/peer/v1/peer.grpc.pb.h"
#include "server/node/core/messages.h"
#include "server/rpc/codec/wire_frame.h"
#include "server/rpc/peer/fragment_assembler.h"
#include "server/rpc/peer/multiplexer.h"
#include "server/rpc/peer/read_ahead.h"
#include "server/rpc/transport/credentials.h"
#include "server/rpc/transport/event_loop.h"

namespace kvd::rpc {

class Link;

// Accompanies a received frame. Destroying the token tells the link that it was handled.
class ReadToken {
 public:
  ReadToken(std::shared_ptr<Link> link, size_t bytes) : link_(std::move(link)), bytes_(bytes) {}
  ReadToken(ReadToken&&) = default;
  ReadToken& operator=(ReadToken&&) = delete;
  ~ReadToken();

 private:
  std::shared_ptr<Link> link_;
  size_t bytes_;
};

// Receives the events of a link, on the thread of that link's event loop.
class LinkListener {
 public:
  virtual ~LinkListener() = default;
  virtual void OnOpen(const std::shared_ptr<Link>& link) = 0;

  // `frame` is nullopt if it was malformed.
  virtual void OnFrame(const std::shared_ptr<Link>& link, std::optional<node::Frame>&& frame,
                       ReadToken token) = 0;
  virtual void OnClosed(const std::shared_ptr<Link>& link) = 0;

  // Returns how many batches this node's log has synced. Called on any thread that writes a frame.
  [[nodiscard]] virtual storage::LogReach LogNow() const = 0;

  [[nodiscard]] virtual bool HasSeveralShards() const = 0;
};

// The metadata with which the dialing node identifies itself before the first frame.
struct Introduction {
  std::string cluster_id;
  std::string from;
  std::string to;

  Proof proof = {};  // Not sent; derived from the dialing node's certificate.
};

[[nodiscard]] std::vector<uint64_t> ForwardsOf(const node::Frame& frame);

class Link {
 public:
  virtual ~Link() = default;

  // Queues `frame`. Returns the ids of its forwarded requests that will not be sent.
  [[nodiscard]] std::vector<uint64_t> Queue(node::Frame&& frame) ABSL_LOCKS_EXCLUDED(mu_);

  // Starts sending the queued messages, unless a write is already in flight. A loop for links
  // encodes and writes them itself, together with what other shards queue until it wakes up.
  void Flush() ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] bool IsSending() ABSL_LOCKS_EXCLUDED(mu_);

  // Cancels the stream. Its end is reported as usual. No-op once the stream has ended.
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);

  // Whether gRPC has released this link.
  [[nodiscard]] bool IsDone() ABSL_LOCKS_EXCLUDED(mu_);

  // Waits until IsDone(). REQUIRES: not on an event loop's thread.
  void AwaitDone() ABSL_LOCKS_EXCLUDED(mu_);

  // Higher for a link that was created later. Links on different loops may open in another order.
  [[nodiscard]] uint64_t serial() const { return serial_; }

 protected:
  Link(std::shared_ptr<LinkListener> listener, EventLoop& loop);

  // Called when opening the stream has succeeded (`ok`) or failed. After a failure the link ends.
  void Opened(bool ok);

  // Each starts one gRPC operation, whose completion is reported to `tag`.
  virtual void StartRead(::kvd::peer::v1::Frame& frame, Completion* tag) = 0;
  virtual void StartWrite(const ::kvd::peer::v1::Frame& frame, Completion* tag) = 0;
  virtual void StartEnd(Completion* tag) = 0;  // The last operation on the stream.
  virtual void TryCancel() = 0;

  std::shared_ptr<Link> self_;  // Keeps the link alive while gRPC holds raw pointers to it.

 private:
  friend class ReadToken;

  void ReadNext() { StartRead(reading_.Renew(), &read_); }
  void Read(bool ok);
  void Deliver() ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] bool WillReadAgain() ABSL_LOCKS_EXCLUDED(mu_);
  void Handled(size_t bytes) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] Multiplexer::Outgoing TakeQueued(bool& must_end) ABSL_LOCKS_EXCLUDED(mu_);
  void WriteNext();
  void Written(bool ok);
  void Release() ABSL_LOCKS_EXCLUDED(mu_);
  void Done() ABSL_LOCKS_EXCLUDED(mu_);

  const std::shared_ptr<LinkListener> listener_;
  EventLoop& loop_;
  const uint64_t serial_;
  bool always_reads_on_;  // Confined to the loop.
  Tag read_{[this](bool ok) { Read(ok); }};
  Tag written_{[this](bool ok) { Written(ok); }};
  Tag finished_{[this](bool) { Done(); }};
  WireFrame reading_;
  FragmentAssembler assembler_;  // Confined to the loop.
  WireFrame writing_;
  absl::Mutex mu_;
  Multiplexer queue_ ABSL_GUARDED_BY(mu_);
  ReadAhead read_ahead_ ABSL_GUARDED_BY(mu_);
  bool sending_ ABSL_GUARDED_BY(mu_) = false;
  int busy_ ABSL_GUARDED_BY(mu_) = 0;  // Writes and cancels in progress; StartEnd() waits for 0.
  bool open_ ABSL_GUARDED_BY(mu_) = false;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  bool done_ ABSL_GUARDED_BY(mu_) = false;
};

// A link that the peer dialled.
class AcceptedLink final : public Link {
 public:
  struct Call {
    grpc::ServerContext context;
    grpc::ServerAsyncReaderWriter<::kvd::peer::v1::Frame, ::kvd::peer::v1::Frame> stream{&context};
  };

  static void New(std::shared_ptr<LinkListener> listener, std::unique_ptr<Call> call,
                  EventLoop& loop);

 private:
  AcceptedLink(std::shared_ptr<LinkListener> listener, std::unique_ptr<Call> call, EventLoop& loop)
      : Link(std::move(listener), loop), call_(std::move(call)) {}

  void StartRead(::kvd::peer::v1::Frame& frame, Completion* tag) override;
  void StartWrite(const ::kvd::peer::v1::Frame& frame, Completion* tag) override;
  void StartEnd(Completion* tag) override { call_->stream.Finish(grpc::Status::OK, tag); }
  void TryCancel() override { call_->context.TryCancel(); }

  const std::unique_ptr<Call> call_;
  Tag metadata_sent_{[this](bool ok) { Opened(ok); }};
};

// A link that this node dialled.
class DialledLink final : public Link {
 public:
  static std::shared_ptr<DialledLink> New(std::shared_ptr<LinkListener> listener,
                                          ::kvd::peer::v1::Peer::Stub& stub,
                                          const Introduction& introduction, EventLoop& loop);

  // How the stream ended. REQUIRES: IsDone().
  [[nodiscard]] const grpc::Status& status() const { return status_; }

 private:
  using Link::Link;

  void Accepted(bool ok);
  void StartRead(::kvd::peer::v1::Frame& frame, Completion* tag) override;
  void StartWrite(const ::kvd::peer::v1::Frame& frame, Completion* tag) override;
  void StartEnd(Completion* tag) override { stream_->Finish(&status_, tag); }
  void TryCancel() override { context_.TryCancel(); }

  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<::kvd::peer::v1::Frame, ::kvd::peer::v1::Frame>>
      stream_;
  grpc::Status status_;
  Tag started_{[this](bool) { stream_->ReadInitialMetadata(&accepted_); }};
  Tag accepted_{[this](bool ok) { Accepted(ok); }};
};

}  // namespace kvd::rpc
