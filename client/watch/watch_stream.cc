#include "client/watch/watch_stream.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/codec/decode.h"
#include "client/codec/own_errors.h"
#include "client/codec/translate.h"
#include "client/net/grpc_time.h"

namespace kvd::client {
namespace {

std::optional<WatchEvent::Kind> EventKindOf(v1::WatchResponse::Event::Kind kind) {
  switch (kind) {
    case v1::WatchResponse::Event::KIND_PUT:
      return WatchEvent::Kind::kPut;
    case v1::WatchResponse::Event::KIND_DELETED:
      return WatchEvent::Kind::kDeleted;
    case v1::WatchResponse::Event::KIND_EXPIRED:
      return WatchEvent::Kind::kExpired;
    case v1::WatchResponse::Event::KIND_RESTART:
      return WatchEvent::Kind::kRestart;
    default:
      return std::nullopt;
  }
}

}  // namespace

WatchStream::WatchStream(std::shared_ptr<Connection> at, const v1::WatchRequest& request,
                         Assembly assembly)
    : at_(std::move(at)),
      assembly_(assembly),
      reader_(at_->kv->AsyncWatch(&context_, request, &queue_, this)) {}

WatchStream::~WatchStream() {
  context_.TryCancel();
  if (pending_ != Pending::kNothing) (void)Await(Deadline::max());
  queue_.Shutdown();
  (void)Await(Deadline::max());
}

std::optional<bool> WatchStream::Await(Deadline until) {
  void* tag = nullptr;
  bool ok = false;
  const auto began = std::chrono::steady_clock::now();
  const auto next = queue_.AsyncNext(&tag, &ok, ToGrpc(until));
  silence_ += std::chrono::steady_clock::now() - began;
  return next == grpc::CompletionQueue::GOT_EVENT ? std::optional(ok) : std::nullopt;
}

Result<std::optional<WatchUpdate>> WatchStream::Next(Deadline until) {
  while (true) {
    if (pending_ == Pending::kNothing) {
      pending_ = Pending::kRead;
      reader_->Read(&response_, this);
    }
    const std::optional<bool> ok = Await(until);
    if (!ok) return std::optional<WatchUpdate>();
    const Pending done = std::exchange(pending_, Pending::kNothing);
    if (done == Pending::kFinish) return WhyEnded();
    if (!*ok) {
      pending_ = Pending::kFinish;
      reader_->Finish(&status_, this);
    } else if (done == Pending::kRead) {
      longest_silence_ = std::max(longest_silence_, std::exchange(silence_, {}));
      if (!TakeResponse()) return Nonsense("an update", at_->name);
      if (!response_.more() || assembly_ == Assembly::kPieces) return std::optional(TakeUpdate());
      if (assembly_ == Assembly::kMerge) merger_.MergeIfLarge(update_.events);
    }
  }
}

WatchUpdate WatchStream::TakeUpdate() {
  merger_ = {};
  update_.more = response_.more();
  return std::exchange(update_, WatchUpdate{.continues = response_.more()});
}

// Returns false if the response is malformed.
bool WatchStream::TakeResponse() {
  if (update_.events.empty()) update_.events.reserve(static_cast<size_t>(response_.events_size()));
  for (v1::WatchResponse::Event& in : *response_.mutable_events()) {
    const auto kind = EventKindOf(in.kind());
    if (!kind) return false;
    update_.events.push_back({.kind = *kind,
                              .key = std::move(*in.mutable_key()),
                              .value = std::move(*in.mutable_value()),
                              .version = in.version(),
                              .expires_at_ms = in.expires_at_ms(),
                              .partition = PartitionId{in.partition()},
                              .catching_up = in.catching_up(),
                              .end = in.end(),
                              .renewal = in.renewal()});
    if (in.has_parts()) SetRootAside(update_.events.back());
  }
  for (const auto& time : response_.times_ms())
    update_.times_ms[PartitionId{time.first}] = time.second;
  if (response_.more()) return true;
  const auto cluster_id = Uuid::FromBytes(response_.cluster_id());
  update_.token = std::move(*response_.mutable_resume());
  update_.caught_up = response_.caught_up();
  update_.as_of_ms = response_.as_of_ms();
  update_.snapshot = std::move(*response_.mutable_snapshot());
  update_.cluster_id = cluster_id.value_or(Uuid());
  return cluster_id && !update_.token.empty();
}

// A watch has no end, so a proxy that closes it with OK has broken it.
Error WatchStream::WhyEnded() const {
  const grpc::Status closed(grpc::StatusCode::UNAVAILABLE, "the watch was closed");
  return Translate(status_.ok() ? closed : status_, {.endpoint = at_->name});
}

}  // namespace kvd::client
