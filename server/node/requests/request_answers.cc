#include "server/node/requests/request_answers.h"

#include <cstdlib>
#include <string>
#include <utility>
#include <variant>

#include "server/node/core/unaccepted_parts.h"

namespace kvd::node {
namespace {

// Converts the log index in a BASE_TOO_OLD refusal into a base that the client can send.
void ConvertBase(const Context& context, const Request& request, Refusal& refusal) {
  const auto told = refusal.metadata.find("base");
  if (refusal.reason != Reason::kBaseTooOld || told == refusal.metadata.end()) return;
  const Index index = std::strtoull(told->second.c_str(), nullptr, 10);
  const KeyPlacement placement = context.topology->key_placement();
  told->second = std::to_string(placement.BaseFromIndex(KeyOf(request.operation), index));
}

}  // namespace

void RequestAnswers::Give(const Request& request, Result result) {
  if (request.answered) return;
  if (const auto* origin = std::get_if<LocalOrigin>(&request.origin)) {
    SubrequestResult own{origin->number, std::move(result)};
    if (origin->shard == context_.shard.index) return local_results_.push_back(std::move(own));
    return effects_.shard_mail.SendTo(origin->shard, std::move(own));
  }
  if (admission_.limits().slow != Duration::zero()) NoteSlow(request, result);
  if (const auto* origin = std::get_if<ForwardOrigin>(&request.origin)) {
    ForwardReply reply{.id = origin->id, .result = std::move(result), .stale_by = request.stale_by};
    if (context_.topology != nullptr) reply.owner = routes_.OwnerOf(request.partition);
    outbox_.FrameTo(origin->peer).replies.push_back(std::move(reply));
    return;
  }
  if (!request.is_write()) WithholdParts(request.operation, result);
  Answer answer{
      .result = std::move(result), .partition = request.partition, .stale_by = request.stale_by};
  if (auto* refusal = std::get_if<Refusal>(&answer.result)) {
    ConvertBase(context_, request, *refusal);
  } else {
    answer.owner = context_.NameOf(request.owner);
    answer.hops = request.owner == context_.self ? 0 : request.relayed ? 2 : 1;
  }
  effects_.answers.emplace_back(std::get<CallId>(request.origin), std::move(answer));
}

void RequestAnswers::Advance(Instant now) {
  if (auto rest = slow_log_.TellRest(now)) effects_.log.push_back(*std::move(rest));
}

void RequestAnswers::NoteSlow(const Request& request, const Result& result) {
  if (request.waited + (context_.now - request.accepted) < admission_.limits().slow) return;
  if (request.is_poll() || request.is_errand() || std::holds_alternative<Verification>(result))
    return;
  const auto* refusal = std::get_if<Refusal>(&result);
  const auto* origin = std::get_if<ForwardOrigin>(&request.origin);
  SlowLog::Answered answered{.request = request,
                             .outcome = refusal == nullptr ? "OK" : ReasonName(refusal->reason)};
  if (request.entry != 0) {
    const LocalReplica* replica = replicas_->Get(request.partition);
    if (replica != nullptr) answered.entry = replica->Trace(request.entry);
  }
  if (request.owner.value != 0) answered.owner = context_.NameOf(request.owner);
  if (origin != nullptr) answered.asked_by = context_.NameOf(origin->peer);
  if (auto line = slow_log_.Tell(answered, context_.now)) effects_.log.push_back(*std::move(line));
}

}  // namespace kvd::node
