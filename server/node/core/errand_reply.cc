#include "server/node/core/errand_reply.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/check.h"

namespace kvd::node {
namespace {

// An Impossible travels as a refusal. Metadata is text, so this has its key in base64.
constexpr const char* kBlamedKey = "key";

struct GrantEncoder {
  Held operator()(KeysRead&& read) const {
    return {.values = std::move(read.values),
            .bytes = read.bytes,
            .owner = read.owner,
            .is_contended = read.is_contended};
  }
  Held operator()(MarkApplied&& mark) const {
    return {.votes = std::move(mark.votes), .stamp = mark.fingerprint};
  }
  Held operator()(StateOpened opened) const {
    return {.index = opened.mark.value_or(opened.applied.index),
            .time = opened.applied.time,
            .snapshot = opened.kept_as.value_or(0)};
  }
  Held operator()(RangesDigested&& ranges) const { return {.digests = std::move(ranges.digests)}; }
  Held operator()(AppliedPosition applied) const {
    return {.index = applied.index, .time = applied.time};
  }
};

LockGranted::Reply DecodeGrant(const Errand::Step& step, Held& held) {
  if (std::holds_alternative<Hold>(step)) {
    return KeysRead{std::move(held.values), held.bytes, held.owner, held.is_contended};
  }
  if (std::holds_alternative<partition::Mark>(step)) {
    return MarkApplied{std::move(held.votes), held.stamp};
  }
  const HoldPurpose purpose = std::get<RangeHold>(step).purpose;
  if (purpose == HoldPurpose::kCheck) return RangesDigested{std::move(held.digests)};
  if (purpose != HoldPurpose::kSnapshot) return AppliedPosition{held.index, held.time};
  if (std::get<RangeHold>(step).replicated_as) return StateOpened{.mark = held.index};
  StateOpened opened{.applied = {held.index, held.time}};
  if (held.snapshot != 0) opened.kept_as = held.snapshot;
  return opened;
}

struct ReplyEncoder {
  Result operator()(Prepared prepared) const { return Written{prepared.vote}; }
  Result operator()(Mismatch&& mismatch) const { return std::move(mismatch); }
  Result operator()(const Impossible& impossible) const {
    Refusal refusal = BadRequest(impossible.field, std::string(impossible.why));
    if (!impossible.key.empty()) refusal.metadata[kBlamedKey] = absl::Base64Escape(impossible.key);
    return refusal;
  }
  Result operator()(Finished) const { return Written{}; }
  Result operator()(TxnStatus status) const { return std::visit(*this, status); }
  Result operator()(Pending) const { return Absent{}; }
  Result operator()(Committed committed) const {
    KVD_CHECK_OP(>, committed.prepare_index, 0U);
    return Written{committed.prepare_index};
  }
  Result operator()(Aborted) const { return Written{0}; }
  Result operator()(LockGranted&& granted) const {
    Held held = std::visit(GrantEncoder(), std::move(granted.reply));
    held.grant = granted.grant;
    return held;
  }
  Result operator()(KeptValues&& kept) const {
    return Held{.values = std::move(kept.values), .owner = kept.owner};
  }
  Result operator()(Unbroken) const { return Written{}; }
  Result operator()(Broken) const { return Absent{}; }
  Result operator()(Refusal&& refusal) const { return std::move(refusal); }
};

std::optional<Impossible> ImpossibleIn(Refusal refusal) {
  std::string key;
  if (refusal.reason != Reason::kBadRequest ||
      !absl::Base64Unescape(refusal.metadata[kBlamedKey], &key) ||
      key.size() > partition::Decision::kMaxBytes) {
    return std::nullopt;
  }
  const auto decision = partition::Decision::Blaming(refusal.metadata["field"], key);
  return decision ? decision->impossible() : std::nullopt;
}

ErrandReply DecodeVote(Result result) {
  if (const auto* written = std::get_if<Written>(&result)) return Prepared{written->version};
  if (auto* mismatch = std::get_if<Mismatch>(&result)) return std::move(*mismatch);
  auto& refusal = std::get<Refusal>(result);
  if (auto impossible = ImpossibleIn(refusal)) return *std::move(impossible);
  return std::move(refusal);
}

TxnStatus DecodeStatus(const Result& result) {
  if (std::holds_alternative<Absent>(result)) return Pending{};
  const Index index = std::get<Written>(result).version;
  return index == 0 ? TxnStatus(Aborted{}) : Committed{index};
}

}  // namespace

Result EncodeReply(ErrandReply reply) {
  return std::visit(ReplyEncoder(), std::move(reply));
}

ErrandReply DecodeReply(const Errand::Step& step, Result result) {
  if (std::holds_alternative<partition::Prepare>(step)) return DecodeVote(std::move(result));
  if (auto* refusal = std::get_if<Refusal>(&result)) return std::move(*refusal);
  if (std::holds_alternative<Ask>(step)) return DecodeStatus(result);
  if (std::holds_alternative<ReadKept>(step)) {
    Held& held = std::get<Held>(result);
    return KeptValues{std::move(held.values), held.owner};
  }
  if (auto* held = std::get_if<Held>(&result))
    return LockGranted{held->grant, DecodeGrant(step, *held)};
  if (std::holds_alternative<Absent>(result)) return Broken{};
  KVD_CHECK(std::holds_alternative<Written>(result), "the result fits an errand");
  return std::holds_alternative<partition::Finish>(step) ? ErrandReply(Finished{}) : Unbroken{};
}

}  // namespace kvd::node
