#include "client/engine/pipeline_streams.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/net/connection.h"
#include "config/host_port.h"

namespace kvd::client {
namespace {

// Shortens gRPC's verbose connection error. Returns an empty string for any other cause than a
// refused connection or a timeout, such as a failed handshake.
std::string WhyNotConnected(const std::string& grpc_message) {
  if (grpc_message.find("onnection refused") != std::string::npos) return "connection refused";
  if (grpc_message.find("imed out") != std::string::npos ||
      grpc_message.find("imeout") != std::string::npos) {
    return "no answer";
  }
  return {};
}

// Diagnoses a failed connection by repeating the handshake, on a new thread so as not to block.
std::shared_future<Trouble> AskWhy(const std::string& address, const std::optional<Tls>& tls) {
  return std::async(
             std::launch::async,
             [address, tls]() -> Trouble {
               const auto at = config::HostPort::Parse(address);
               const auto soon = std::chrono::steady_clock::now() + std::chrono::milliseconds(500);
               return WhyNoHandshake("dns:" + address, at.ok() ? at->host : address, tls, soon);
             })
      .share();
}

bool IsKnown(const std::shared_future<Trouble>& trouble) {
  return trouble.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace

PipelineStream* PipelineStreams::Choose(std::string_view key, const std::set<size_t>& passed_over,
                                        Deadline now) {
  if (const std::string* owner = routes_.AddressOf(key)) {
    if (PipelineStream* stream = Take(*owner, passed_over, /*silent_too=*/false, now)) {
      return stream;
    }
  }
  for (auto& [address, place] : places_) {
    const bool is_open = place.stream->state() == PipelineStream::State::kOpen;
    if (is_open && !place.silent_since && !passed_over.contains(place.stream->number())) {
      return place.stream.get();
    }
  }
  std::vector<std::string> addresses;
  for (const Endpoint& endpoint : access_.endpoints) addresses.push_back(endpoint.at.ToString());
  for (std::string& address : routes_.Addresses()) addresses.push_back(std::move(address));
  for (const bool silent_too : {false, true}) {
    for (const std::string& address : addresses) {
      if (PipelineStream* stream = Take(address, passed_over, silent_too, now)) return stream;
    }
  }
  return nullptr;
}

PipelineStream* PipelineStreams::Take(const std::string& address,
                                      const std::set<size_t>& passed_over, bool silent_too,
                                      Deadline now) {
  Place* place = PlaceAt(address);
  if (place == nullptr || passed_over.contains(place->stream->number())) return nullptr;
  if (place->silent_since && !silent_too) return nullptr;
  switch (place->stream->state()) {
    case PipelineStream::State::kOpen:
      return place->stream.get();
    case PipelineStream::State::kOpening:
      if (now < place->open_by) return place->stream.get();
      Redial(*place);
      return nullptr;
    case PipelineStream::State::kClosing:
      return nullptr;
    case PipelineStream::State::kClosed:
      break;
  }
  if (now < place->left_alone_until) return nullptr;
  return Open(*place, now) ? place->stream.get() : nullptr;
}

// Opens the stream. Looks up the host name each time, because a node's IP address may change.
// Returns false if the lookup has failed or is still pending.
bool PipelineStreams::Open(Place& place, Deadline now) {
  place.is_redialled = false;
  const auto found = place.host.Find(now);
  place.is_sought = found.status().code() == StatusCode::kDeadlineExceeded;
  if (!found.ok()) {
    place.why_closed = Message(found.status());
    if (!place.is_sought) place.left_alone_until = now + kLeftAlone;
    return false;
  }
  // A new channel uses the current certificate, and lets a load balancer pick a new target.
  place.stream->Open(MakeChannel({.target = machine::GrpcTarget(*found),
                                  .authority = place.authority,
                                  .credentials = access_.credentials}));
  place.open_by = now + place.open_timeout;
  return true;
}

void PipelineStreams::Redial(Place& place) {
  if (std::exchange(place.is_redialled, true)) return;
  place.open_timeout = std::min<Duration>(place.open_timeout * 3 / 2, std::chrono::seconds(20));
  place.stream->Cancel();
}

// Finds or creates the state for `address`. Returns nullptr if the address is invalid, or if
// plaintext to it is not allowed and TLS is not configured.
PipelineStreams::Place* PipelineStreams::PlaceAt(const std::string& address) {
  const auto found = places_.find(address);
  if (found != places_.end()) return &found->second;
  const auto at = config::HostPort::Parse(address);
  if (!at.ok() || at->port == 0) return nullptr;
  if (!access_.credentials->tls() && !access_.insecure && !at->is_loopback()) return nullptr;
  auto stream = std::make_unique<PipelineStream>(address, places_.size(), queue_, listener_);
  return &places_.try_emplace(address, *at, std::move(stream)).first->second;
}

void PipelineStreams::OnOpen(const PipelineStream& stream) {
  has_connected_ = true;
  Place& place = Find(stream);
  place.silent_since.reset();
  place.open_timeout = kBrokenAfter;
}

void PipelineStreams::OnSilence(PipelineStream& stream, Deadline now) {
  std::optional<Deadline>& since = Find(stream).silent_since;
  if (!since) since = now;
  if (now - *since > kBrokenAfter) stream.Cancel();
}

void PipelineStreams::OnAnswers(const PipelineStream& stream, Deadline sent_at, Deadline now) {
  Place& place = Find(stream);
  place.silent_since.reset();
  place.hearing.OnAnswer(sent_at, now);
  if (sent_at != Deadline()) place.answer_time.Note(now - sent_at);
}

void PipelineStreams::OnClosed(const PipelineStream& stream, bool was_open,
                               const std::string& grpc_message, Deadline now) {
  Place& place = Find(stream);
  place.silent_since.reset();
  if (was_open) return;
  if (place.is_redialled) {
    place.why_closed = "no answer";
    return;
  }
  place.why_closed = WhyNotConnected(grpc_message);
  const bool is_asking = place.trouble.valid() && !IsKnown(place.trouble);
  if (place.why_closed.empty() && !is_asking)
    place.trouble = AskWhy(stream.address(), access_.credentials->tls());
  place.left_alone_until = now + kLeftAlone;
}

bool PipelineStreams::IsAnyOpening() const {
  return std::ranges::any_of(places_, [](const auto& each) {
    const auto& [address, place] = each;
    const PipelineStream::State state = place.stream->state();
    return place.is_sought || place.is_redialled || state == PipelineStream::State::kOpening ||
           state == PipelineStream::State::kClosing ||
           (place.trouble.valid() && !IsKnown(place.trouble));
  });
}

Trouble PipelineStreams::WhyNot(const Place& place) {
  if (place.stream->state() == PipelineStream::State::kOpening) return {"no answer"};
  if (!place.why_closed.empty() || !place.trouble.valid()) return {place.why_closed};
  return IsKnown(place.trouble) ? place.trouble.get() : Trouble{"no answer"};
}

Error PipelineStreams::WhyNobody() const {
  std::string whys;
  bool not_authenticated = false;
  for (const auto& [address, place] : places_) {
    const Trouble trouble = WhyNot(place);
    if (trouble.why.empty()) continue;
    whys += fmt::format("{}{} {}", whys.empty() ? "" : ", ", address, trouble.why);
    not_authenticated = not_authenticated || trouble.not_authenticated;
  }
  return NobodyAnswered(whys, not_authenticated);
}

void PipelineStreams::FlushAll() {
  for (auto& [address, place] : places_) place.stream->Flush();
}

void PipelineStreams::CancelAll() {
  for (auto& [address, place] : places_) place.stream->Cancel();
}

bool PipelineStreams::AreClosed() const {
  return std::ranges::all_of(places_, [](const auto& each) {
    return each.second.stream->state() == PipelineStream::State::kClosed;
  });
}

}  // namespace kvd::client
