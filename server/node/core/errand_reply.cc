#include "server/node/core/errand_reply.h"

#include <utility>

#include "common/check.h"

namespace kvd::node {
namespace {

// The field that a refused Prepare blames for TouchesTooMuch.
constexpr const char* kTouchedField = "items";

struct ReplyEncoder {
  Result operator()(Prepared prepared) const { return Written{prepared.vote}; }
  Result operator()(Mismatch&& mismatch) const { return std::move(mismatch); }
  Result operator()(TouchesTooMuch) const {
    return BadRequest(kTouchedField, "the touched values are too large; not written");
  }
  Result operator()(Finished) const { return Written{}; }
  Result operator()(TxnStatus status) const { return std::visit(*this, status); }
  Result operator()(Pending) const { return Absent{}; }
  Result operator()(Committed committed) const {
    KVD_CHECK_OP(>, committed.prepare_index, 0U);
    return Written{committed.prepare_index};
  }
  Result operator()(Aborted) const { return Written{0}; }
  Result operator()(Held&& held) const { return std::move(held); }
  Result operator()(Unbroken) const { return Written{}; }
  Result operator()(Broken) const { return Absent{}; }
  Result operator()(Refusal&& refusal) const { return std::move(refusal); }
};

ErrandReply DecodeVote(Result result) {
  if (const auto* written = std::get_if<Written>(&result)) return Prepared{written->version};
  if (auto* mismatch = std::get_if<Mismatch>(&result)) return std::move(*mismatch);
  auto& refusal = std::get<Refusal>(result);
  const auto field = refusal.metadata.find("field");
  if (field != refusal.metadata.end() && field->second == kTouchedField) return TouchesTooMuch{};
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
  if (auto* held = std::get_if<Held>(&result)) return std::move(*held);
  if (std::holds_alternative<Absent>(result)) return Broken{};
  KVD_CHECK(std::holds_alternative<Written>(result), "the result fits an errand");
  return std::holds_alternative<partition::Finish>(step) ? ErrandReply(Finished{}) : Unbroken{};
}

}  // namespace kvd::node
