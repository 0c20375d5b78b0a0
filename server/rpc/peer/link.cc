#include "server/rpc/peer/link.h"

#include <utility>

#include "server/rpc/codec/convert.h"
#include "server/runtime/effect_lock.h"
#include "server/runtime/steady_clock.h"

namespace kvd::rpc {
namespace {

// The accepting node sends this metadata key, because gRPC reports even a refused call as started.
constexpr char kAccepted[] = "kvd-accepted";

std::atomic<uint64_t> links_created = 0;

}  // namespace

std::vector<uint64_t> ForwardsOf(const node::Frame& frame) {
  std::vector<uint64_t> ids;
  for (const node::Forward& forward : frame.forwards) ids.push_back(forward.id);
  return ids;
}

ReadToken::~ReadToken() {
  if (link_ != nullptr) link_->Handled(bytes_);
}

Link::Link(std::shared_ptr<LinkListener> listener, EventLoop& loop)
    : listener_(std::move(listener)),
      loop_(loop),
      serial_(++links_created),
      always_reads_on_(listener_->HasSeveralShards()) {}

std::vector<uint64_t> Link::Queue(node::Frame&& frame) {
  runtime::EffectLock lock(&mu_);
  if (!ended_) return queue_.Add(std::move(frame), runtime::SteadyClock().Now());
  return ForwardsOf(frame);
}

void Link::Flush() {
  {
    runtime::EffectLock lock(&mu_);
    if (ended_ || sending_) return;
    sending_ = true;
    ++busy_;
  }
  if (loop_.role() != EventLoop::Role::kLinks) return WriteNext();
  loop_.PostAtOnce([this] { WriteNext(); });  // `busy_` keeps the link alive.
}

Multiplexer::Outgoing Link::TakeQueued(bool& must_end) {
  runtime::EffectLock lock(&mu_);
  const Instant now = runtime::SteadyClock().Now();
  must_end = queue_.HasOutdatedForwards(now);
  Multiplexer::Outgoing next = ended_ || must_end ? Multiplexer::Outgoing() : queue_.Take(now);
  sending_ = !next.empty();
  return next;
}

// Writes the next queued frame. REQUIRES: the caller has set `sending_`, so it is the only writer.
void Link::WriteNext() {
  bool must_end = false;
  Multiplexer::Outgoing next = TakeQueued(must_end);
  if (must_end) Cancel();
  if (next.empty()) return Release();
  if (next.frame) next.frame->log = listener_->LogNow();
  peer_pb::Frame& frame = writing_.Renew();
  next.MoveTo(frame);
  StartWrite(frame, &written_);
}

bool Link::IsSending() {
  runtime::EffectLock lock(&mu_);
  return (sending_ || queue_.HasBulk()) && !ended_;
}

void Link::Cancel() {
  {
    runtime::EffectLock lock(&mu_);
    if (ended_) return;
    ++busy_;
  }
  TryCancel();
  Release();
}

void Link::Release() {
  bool end = false;
  {
    runtime::EffectLock lock(&mu_);
    --busy_;
    end = ended_ && busy_ == 0;
  }
  if (end) StartEnd(&finished_);
}

void Link::Written(bool ok) {
  if (!ok) Cancel();  // The read will fail, and end the stream.
  WriteNext();
}

void Link::Opened(bool ok) {
  if (!ok) return ReadNext();  // The read fails too, and ends the stream.
  {
    runtime::EffectLock lock(&mu_);
    open_ = true;
  }
  listener_->OnOpen(self_);
  ReadNext();
}

void Link::Deliver() {
  const Instant now = runtime::SteadyClock().Now();
  peer_pb::Frame& wire = reading_.frame();
  FragmentAssembler::Incoming in = assembler_.Take(wire, now);
  const size_t bytes = sizeof(node::Frame) + in.bytes;
  if (in.frame && ReadAhead::ShowsSeveralShards(*in.frame)) always_reads_on_ = true;
  const bool is_busy = in.frame && (always_reads_on_ || !wire.fragment().empty() ||
                                    ReadAhead::IsOfBusyPeer(*in.frame));
  bool has_more_to_write = false;
  bool reads_on = true;
  {
    runtime::EffectLock lock(&mu_);
    has_more_to_write = queue_.OnRead(wire, now);
    if (in.is_for_node) reads_on = read_ahead_.OnRead(bytes, is_busy);
  }
  if (has_more_to_write) Flush();
  if (in.is_for_node) listener_->OnFrame(self_, std::move(in.frame), ReadToken(self_, bytes));
  if (reads_on) ReadNext();
}

void Link::Handled(size_t bytes) {
  {
    runtime::EffectLock lock(&mu_);
    if (!read_ahead_.OnHandled(bytes)) return;
  }
  ReadNext();
}

bool Link::WillReadAgain() {
  runtime::EffectLock lock(&mu_);
  return read_ahead_.OnFailed();
}

void Link::Read(bool ok) {
  if (ok) return Deliver();
  // The stream must not end while the node holds a token of it. The next read fails too.
  if (WillReadAgain()) return Cancel();
  bool end_now = false;
  bool was_open = false;
  {
    runtime::EffectLock lock(&mu_);
    ended_ = true;
    end_now = busy_ == 0;  // Otherwise the last Release() ends the stream.
    was_open = open_;
  }
  if (was_open) listener_->OnClosed(self_);
  if (end_now) StartEnd(&finished_);
}

// Called when gRPC has released the link. Gives up `self_`, and wakes the thread that dialled the
// link, if any. That thread should be the one to destroy the link, because the link may hold the
// last reference to the gRPC channel.
void Link::Done() {
  const auto self = std::move(self_);
  runtime::EffectLock lock(&mu_);
  done_ = true;
}

bool Link::IsDone() {
  runtime::EffectLock lock(&mu_);
  return done_;
}

void Link::AwaitDone() {
  runtime::EffectLock lock(&mu_, absl::Condition(&done_));
}

void AcceptedLink::New(std::shared_ptr<LinkListener> listener, std::unique_ptr<Call> call,
                       EventLoop& loop) {
  const std::shared_ptr<AcceptedLink> link(
      new AcceptedLink(std::move(listener), std::move(call), loop));
  link->self_ = link;
  link->call_->context.AddInitialMetadata(kAccepted, "1");
  link->call_->stream.SendInitialMetadata(&link->metadata_sent_);
}

void AcceptedLink::StartRead(peer_pb::Frame& frame, Completion* tag) {
  call_->stream.Read(&frame, tag);
}

void AcceptedLink::StartWrite(const peer_pb::Frame& frame, Completion* tag) {
  call_->stream.Write(frame, tag);
}

std::shared_ptr<DialledLink> DialledLink::New(std::shared_ptr<LinkListener> listener,
                                              peer_pb::Peer::Stub& stub,
                                              const Introduction& introduction, EventLoop& loop) {
  std::shared_ptr<DialledLink> link(new DialledLink(std::move(listener), loop));
  link->self_ = link;
  link->context_.AddMetadata("kvd-cluster", introduction.cluster_id);
  link->context_.AddMetadata("kvd-from", introduction.from);
  link->context_.AddMetadata("kvd-to", introduction.to);
  link->stream_ = stub.PrepareAsyncLink(&link->context_, &loop.queue());
  link->stream_->StartCall(&link->started_);
  return link;
}

void DialledLink::Accepted(bool ok) {
  Opened(ok && context_.GetServerInitialMetadata().contains(kAccepted));
}

void DialledLink::StartRead(peer_pb::Frame& frame, Completion* tag) {
  stream_->Read(&frame, tag);
}

void DialledLink::StartWrite(const peer_pb::Frame& frame, Completion* tag) {
  stream_->Write(frame, tag);
}

}  // namespace kvd::rpc
