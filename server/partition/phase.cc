#include "server/partition/phase.h"

#include <algorithm>
#include <string>

namespace kvd::partition {
namespace {

struct PhaseWriter {
  ByteWriter& out;

  void operator()(const Attempt& attempt) const {
    out.Integers(attempt.home.value, attempt.index, attempt.number);
  }
  void operator()(const Vote& vote) const { out.Integers(vote.partition.value, vote.index); }
  template <typename T>
  void operator()(const std::vector<T>& list) const {
    out.U32(static_cast<uint32_t>(list.size()));
    for (const T& one : list) (*this)(one);
  }

  void operator()(const Prepare& prepare) const {
    (*this)(prepare.attempt);
    out.Integers(prepare.age.stamp, prepare.age.shard);
  }
  void operator()(const Decide& decide) const {
    (*this)(decide.attempt);
    out.U8(static_cast<uint8_t>(decide.decision.kind)).U64(decide.decision.value);
    out.String(decide.decision.bytes);
    (*this)(decide.votes);
    (*this)(decide.forget);
  }
  void operator()(const Finish& finish) const {
    (*this)(finish.attempt);
    out.U64(finish.vote);
  }
  void operator()(const Forget& forget) const { (*this)(forget.attempts); }
  void operator()(const Mark& mark) const { out.U64(mark.cut); }
  void operator()(const BeginReign& reign) const { out.U64(reign.nonce); }
  void operator()(const Check& check) const { out.U64(check.id); }
  void operator()(AgeClients /*step*/) const {}
  void operator()(const SnapshotMark& mark) const { out.U64(mark.snapshot); }
};

Attempt TakeAttempt(ByteReader& in) {
  return {PartitionId{in.U32().value_or(0)}, in.U64().value_or(0), in.U64().value_or(0)};
}

Vote TakeVote(ByteReader& in) {
  return {PartitionId{in.U32().value_or(0)}, in.U64().value_or(0)};
}

// The count is not trusted: memory is allocated only for elements that are really present.
template <typename T>
std::vector<T> TakeAll(ByteReader& in, T (*take)(ByteReader&)) {
  std::vector<T> list;
  for (uint32_t left = in.U32().value_or(0); left > 0 && in.ok(); --left) list.push_back(take(in));
  return list;
}

std::optional<Phase> TakeDecide(ByteReader& in) {
  Decide decide{.attempt = TakeAttempt(in),
                .decision = {.kind = static_cast<Decision::Kind>(in.U8().value_or(0)),
                             .value = in.U64().value_or(0),
                             .bytes = std::string(in.String().value_or(""))},
                .votes = TakeAll(in, TakeVote),
                .forget = TakeAll(in, TakeAttempt)};
  const Decision& decision = decide.decision;
  const bool is_known =
      decision.kind >= Decision::Kind::kWritten && decision.kind <= Decision::Kind::kLast;
  if (!is_known || decision.bytes.size() > Decision::kMaxBytes) return std::nullopt;
  return decide;
}

}  // namespace

bool Decide::has_items() const {
  return decision.kind == Decision::Kind::kWritten &&
         std::ranges::find(votes, attempt.home, &Vote::partition) == votes.end();
}

void EncodePhase(const Phase& phase, ByteWriter& out) {
  out.U8(static_cast<uint8_t>(phase.index()));
  std::visit(PhaseWriter{out}, phase);
}

std::optional<Phase> DecodePhase(ByteReader& in) {
  switch (in.U8().value_or(std::variant_size_v<Phase>)) {
    case 0:
      return Prepare{TakeAttempt(in), {in.U64().value_or(0), in.U32().value_or(0)}};
    case 1:
      return TakeDecide(in);
    case 2:
      return Finish{TakeAttempt(in), in.U64().value_or(0)};
    case 3:
      return Forget{TakeAll(in, TakeAttempt)};
    case 4:
      return Mark{in.U64().value_or(0)};
    case 5:
      return BeginReign{in.U64().value_or(0)};
    case 6:
      return Check{in.U64().value_or(0)};
    case 7:
      return AgeClients();
    case 8:
      return SnapshotMark{in.U64().value_or(0)};
    default:
      return std::nullopt;
  }
}

}  // namespace kvd::partition
