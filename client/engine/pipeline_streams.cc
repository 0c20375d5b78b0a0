#include "client/engine/pipeline_streams.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/codec/translate.h"
#include "client/net/connection.h"
#include "client/net/dial.h"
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

// Returns the error if a server has answered the Ping with one, rather than not at all.
std::optional<Error> RefusalOfPing(const grpc::Status& status, const std::string& address) {
  if (status.ok()) return std::nullopt;
  Error error = Translate(status, {.endpoint = address});
  if (error.kind == ErrorKind::kUnreachable || error.timed_out) return std::nullopt;
  return error;
}

bool IsKnown(const std::shared_future<Trouble>& trouble) {
  return trouble.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace

PipelineStream* PipelineStreams::Choose(std::string_view key, const std::set<size_t>& passed_over,
                                        Deadline now) {
  FollowGuard();
  const std::string* address = routes_.AddressOf(key);
  Place* best = address != nullptr ? PlaceAt(*address) : nullptr;
  const auto rank = [&](const Place* place) { return RankOf(*place, passed_over, now); };
  if (best != nullptr && rank(best) == Rank::kServing) return best->stream.get();
  if (best != nullptr) Dial(*best, now);
  for (auto& [at, place] : places_) {
    if (rank(&place) == Rank::kServing) return place.stream.get();
  }
  DialNext(passed_over, now);
  for (auto& [at, place] : places_) {
    // Nodes that are out of service take turns, so one that serves again is found.
    if (best == nullptr ||
        std::pair(rank(&place), place.refused_at) < std::pair(rank(best), best->refused_at))
      best = &place;
  }
  return best != nullptr && rank(best) != Rank::kUnusable ? best->stream.get() : nullptr;
}

// An address has a head start before the next one is dialled too, whichever operation began it. So
// a lost endpoint does not stop a program whose operations all end sooner.
void PipelineStreams::DialNext(const std::set<size_t>& passed_over, Deadline now) {
  std::vector<std::string> addresses;
  for (const Endpoint& endpoint : access_.endpoints) addresses.push_back(endpoint.at.ToString());
  for (std::string& address : routes_.Addresses()) addresses.push_back(std::move(address));
  for (const std::string& address : addresses) {
    Place* place = PlaceAt(address);
    if (place == nullptr || passed_over.contains(place->stream->number())) continue;
    Dial(*place, now);
    if (RankOf(*place, passed_over, now) == Rank::kOpening) return;
  }
}

PipelineStream* PipelineStreams::NearerThan(PipelineStream& chosen,
                                            const std::set<size_t>& passed_over, Deadline now) {
  // A busy node must not pass for a distant one.
  constexpr Duration kMuchFarther = std::chrono::milliseconds(20);
  constexpr uint64_t kMinSamples = 4;
  const Place& far = Find(chosen);
  if (far.rtt_samples < kMinSamples) return &chosen;
  PipelineStream* nearest = &chosen;
  Duration limit = std::min(far.min_rtt - kMuchFarther, far.min_rtt / 2);
  for (const auto& [address, place] : places_) {
    if (place.min_rtt >= limit || RankOf(place, passed_over, now) != Rank::kServing) continue;
    nearest = place.stream.get();
    limit = place.min_rtt;
  }
  return nearest;
}

PipelineStreams::Rank PipelineStreams::RankOf(const Place& place,
                                              const std::set<size_t>& passed_over,
                                              Deadline now) const {
  if (passed_over.contains(place.stream->number())) return Rank::kUnusable;
  const PipelineStream::State state = place.stream->state();
  if (state == PipelineStream::State::kOpening) {
    const bool has_head_start = !place.has_failed && now < place.dialled_at + kRedialAfter;
    return has_head_start ? Rank::kOpening : Rank::kUnusable;
  }
  if (state != PipelineStream::State::kOpen || place.admitted_in != generation_)
    return Rank::kUnusable;
  if (place.silent_since) return Rank::kSilent;
  return place.refused_at ? Rank::kOutOfService : Rank::kServing;
}

// After a change of the client's cluster, forgets its routes and the refusals so far.
void PipelineStreams::FollowGuard() {
  const uint64_t generation = guard_.generation();
  if (std::exchange(generation_, generation) == generation) return;
  routes_ = {};
  for (auto& [address, place] : places_) {
    if (place.refusal) place.left_alone_until = Deadline::min();
    place.refusal.reset();
  }
}

void PipelineStreams::Dial(Place& place, Deadline now) {
  switch (place.stream->state()) {
    case PipelineStream::State::kOpen:
      if (place.admitted_in != generation_ || place.silent_since.value_or(now) + kBrokenAfter < now)
        place.stream->Cancel();
      break;
    case PipelineStream::State::kOpening:
      if (now >= place.open_by ||
          (now >= place.dialled_at + kConnectedWithin && place.stream->IsDialling()))
        Redial(place);
      break;
    case PipelineStream::State::kClosing:
      break;
    case PipelineStream::State::kClosed:
      if (now >= place.left_alone_until) Open(place, now);
      break;
  }
}

// Opens the stream, unless the lookup of its host name has failed or is still pending. Looks up the
// name each time, because a node's IP address may change.
void PipelineStreams::Open(Place& place, Deadline now) {
  place.is_redialled = false;
  const auto found = place.host.Find(now);
  place.is_sought = found.status().code() == StatusCode::kDeadlineExceeded;
  if (!found.ok()) {
    place.why_closed = Message(found.status());
    if (!place.is_sought) place.left_alone_until = now + kLeftAlone;
    return;
  }
  place.is_judged = false;
  place.stream->Open({.target = machine::GrpcTarget(*found),
                      .authority = place.endpoint.at.ToString(),
                      .credentials = access_.credentials},
                     access_.copy_id);
  place.dialled_at = now;
  place.open_by = now + place.open_timeout;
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
  if (!at.ok() || !access_.Permits(*at)) return nullptr;
  const auto listed = std::ranges::find(access_.endpoints, at->ToString(),
                                        [](const Endpoint& each) { return each.at.ToString(); });
  const Endpoint endpoint =
      listed != access_.endpoints.end() ? *listed : Endpoint{address, *at, /*is_learned=*/true};
  auto stream = std::make_shared<PipelineStream>(address, next_number_++, queue_, listener_);
  return &places_.try_emplace(address, endpoint, std::move(stream)).first->second;
}

bool PipelineStreams::Admits(const PipelineStream& stream, const v1::PingResponse& ping,
                             Deadline now) {
  Place& place = Find(stream);
  const Result<uint64_t> admitted = guard_.Admit(place.endpoint, ping, /*until=*/now);
  FollowGuard();
  place.is_judged = true;
  place.admitted_in = admitted.ok() ? *admitted : 0;
  place.refusal = admitted.ok() ? std::nullopt : std::optional(admitted.error());
  return admitted.ok();
}

void PipelineStreams::OnOpen(const PipelineStream& stream, Deadline now) {
  has_connected_ = true;
  Place& place = Find(stream);
  place.silent_since.reset();
  place.has_failed = false;
  place.open_timeout = kBrokenAfter;
  place.min_rtt = now - place.dialled_at;
  place.rtt_samples = 1;
}

void PipelineStreams::OnSilence(PipelineStream& stream, Deadline now) {
  std::optional<Deadline>& since = Find(stream).silent_since;
  if (!since) since = now;
  if (now - *since > kBrokenAfter) stream.Cancel();
}

bool PipelineStreams::OnServed(const PipelineStream& stream, const v1::Served& served) {
  Find(stream).refused_at.reset();
  if (served.owner().empty()) return true;
  const std::string* owner = routes_.Learn(PartitionId{served.partition()}, served.owner());
  if (served.hops() == 0) return true;
  if (owner == nullptr) return false;
  if (const auto place = places_.find(*owner); place != places_.end())
    place->second.refused_at.reset();
  return true;
}

void PipelineStreams::OnAnswers(const PipelineStream& stream, Deadline sent_at, Deadline now) {
  Place& place = Find(stream);
  place.silent_since.reset();
  place.hearing.OnAnswer(sent_at, now);
  if (sent_at == Deadline()) return;
  place.answer_time.Note(now - sent_at);
  place.min_rtt = std::min<Duration>(place.min_rtt, now - sent_at);
  ++place.rtt_samples;
}

void PipelineStreams::OnClosed(const PipelineStream& stream, bool was_open,
                               const grpc::Status& status, Deadline now) {
  Place& place = Find(stream);
  place.silent_since.reset();
  if (was_open) return;
  place.has_failed = true;
  if (!place.is_judged) place.refusal = RefusalOfPing(status, stream.address());
  if (place.is_judged || place.refusal) {
    place.why_closed = place.is_judged ? "is not in this cluster" : "does not tell its cluster";
    if (place.is_too_old()) place.why_closed = "is too old for this client";
    place.left_alone_until = now + kLeftAlone;
    return;
  }
  if (!status.ok() && WasShed(Translate(status, {.endpoint = stream.address()}))) {
    place.is_redialled = true;
  }
  if (place.is_redialled) {
    place.why_closed = "no answer";
    return;
  }
  place.why_closed = WhyNotConnected(status.error_message());
  const bool is_asking = place.trouble.valid() && !IsKnown(place.trouble);
  if (place.why_closed.empty() && !is_asking)
    place.trouble = AskWhy(stream.address(), access_.credentials->tls());
  place.left_alone_until = now + kLeftAlone;
}

bool PipelineStreams::IsAnyOpening() const {
  return guard_.IsSurveying() || std::ranges::any_of(places_, [](const auto& each) {
           const auto& [address, place] = each;
           const PipelineStream::State state = place.stream->state();
           return place.is_sought || place.is_redialled ||
                  state == PipelineStream::State::kOpening ||
                  state == PipelineStream::State::kClosing ||
                  (place.trouble.valid() && !IsKnown(place.trouble));
         });
}

bool PipelineStreams::HasOnlyOldNodes() const {
  bool has_old_node = false;
  for (const auto& [address, place] : places_) {
    const bool is_closed =
        place.stream->state() == PipelineStream::State::kClosed && !place.is_sought;
    if (!is_closed && !place.has_failed && !place.refusal) return false;
    // A node that is being asked again may have been upgraded since its refusal.
    if (place.is_too_old() && place.is_judged && !place.is_sought) has_old_node = true;
  }
  return has_old_node;
}

Trouble PipelineStreams::WhyNot(const Place& place) {
  if (place.is_redialled || place.stream->state() == PipelineStream::State::kOpening)
    return {"no answer"};
  if (!place.why_closed.empty() || !place.trouble.valid()) return {place.why_closed};
  return IsKnown(place.trouble) ? place.trouble.get() : Trouble{"no answer"};
}

Error PipelineStreams::WhyNobody() const {
  const bool is_any_open = std::ranges::any_of(places_, [](const auto& each) {
    return each.second.stream->state() == PipelineStream::State::kOpen;
  });
  for (const auto& [address, place] : places_) {
    if (place.is_too_old() && !is_any_open) return *place.refusal;
  }
  std::string whys;
  bool not_authenticated = false;
  for (const auto& [address, place] : places_) {
    if (place.refusal && !place.endpoint.is_learned && !is_any_open) return *place.refusal;
    const Trouble trouble = WhyNot(place);
    if (trouble.why.empty()) continue;
    whys += fmt::format("{}{} {}", whys.empty() ? "" : ", ", address, trouble.why);
    not_authenticated = not_authenticated || trouble.not_authenticated;
  }
  return NobodyAnswered(whys, not_authenticated);
}

std::vector<PipelineStream*> PipelineStreams::DueForFlush() {
  std::vector<PipelineStream*> due;
  for (auto& [address, place] : places_) {
    if (place.stream->IsFlushDue()) due.push_back(place.stream.get());
  }
  return due;
}

void PipelineStreams::HurryAll() {
  for (auto& [address, place] : places_) place.stream->Hurry();
}

std::vector<size_t> PipelineStreams::DropDeparted(const std::set<const PipelineStream*>& in_use) {
  const std::vector<std::string> members = routes_.Addresses();
  std::vector<size_t> dropped;
  std::erase_if(places_, [&](const auto& each) {
    const Place& place = each.second;
    const bool is_busy = place.stream->state() != PipelineStream::State::kClosed ||
                         in_use.contains(place.stream.get()) ||
                         (place.trouble.valid() && !IsKnown(place.trouble));
    if (is_busy || !place.endpoint.is_learned || std::ranges::count(members, each.first) > 0)
      return false;
    dropped.push_back(place.stream->number());
    return true;
  });
  return dropped;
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
