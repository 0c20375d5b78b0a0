#include "server/rpc/codec/convert_transaction.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "common/hash.h"
#include "server/node/core/validation.h"
#include "server/rpc/codec/convert_frame.h"

namespace kvd::rpc {
namespace {

using ErrandProto = peer_pb::Errand;

node::Attempt ReadField(const ErrandProto::Attempt& in) {
  return {PartitionId{in.home()}, in.index(), in.number()};
}
node::Age ReadField(const ErrandProto::Age& in) {
  return {in.stamp(), in.shard()};
}
node::Grant ReadField(const ErrandProto::Grant& in) {
  return {in.term(), in.number()};
}

void WriteField(const node::Attempt& in, ErrandProto::Attempt* out) {
  out->set_home(in.home.value);
  out->set_index(in.index);
  out->set_number(in.number);
}
void WriteField(const node::Age& in, ErrandProto::Age* out) {
  out->set_stamp(in.stamp);
  out->set_shard(in.shard);
}
void WriteField(const node::Grant& in, ErrandProto::Grant* out) {
  out->set_term(in.term);
  out->set_number(in.number);
}

std::optional<node::Command> ValidCommandIn(Asked asked) {
  auto* operation = std::get_if<node::Operation>(&asked);
  if (operation == nullptr || node::Validate(*operation)) return std::nullopt;
  return std::get<node::Command>(std::move(*operation));
}

// Takes only what a request may have.
std::optional<node::Command> DecodePatching(std::string_view bytes) {
  auto command = partition::DecodeCommand(bytes);
  if (!command.ok() || !HasPatchOrEdit(command->mutation)) return std::nullopt;
  return ValidCommandIn(node::Command{.id = command->id, .mutation = std::move(command->mutation)});
}

std::optional<node::Errand> ReadPrepare(PartitionId partition, ErrandProto::Prepare& in) {
  auto batch = in.command().empty() ? ValidCommandIn(FromProto(*in.mutable_items()))
                                    : DecodePatching(in.command());
  if (!batch || !batch->mutation.is_batch) return std::nullopt;
  return node::Errand{partition, partition::Prepare{ReadField(in.attempt()), ReadField(in.age())},
                      std::move(batch->mutation)};
}

partition::Mutation ReadKeys(google::protobuf::RepeatedPtrField<std::string>& keys) {
  partition::Mutation items;
  for (std::string& key : keys) {
    items.writes.push_back({.key = std::move(key), .action = node::KeyWrite::Action::kCheck});
  }
  return items;
}

node::Errand ReadHold(PartitionId partition, ErrandProto::Hold& in) {
  node::Errand errand{partition, node::Hold{ReadField(in.age()), in.omit_values(), in.max_bytes(),
                                            in.is_alone(), in.reserves(), in.is_firm()}};
  errand.items = ReadKeys(*in.mutable_keys());
  for (int i = 0; i < std::min(in.keys_size(), in.cached_versions_size()); ++i) {
    const Version cached = in.cached_versions(i);
    if (cached != 0) errand.items.writes[static_cast<size_t>(i)].if_version = cached;
  }
  return errand;
}

std::optional<node::Errand> ReadRangeHold(PartitionId partition, ErrandProto::RangeHold& in) {
  if (!ErrandProto::RangeHold::Purpose_IsValid(in.purpose()) || in.purpose() == 0 ||
      in.ranges().empty() || static_cast<size_t>(in.ranges_size()) > node::kMaxRanges) {
    return std::nullopt;
  }
  node::RangeHold hold{ReadField(in.age()),
                       static_cast<node::HoldPurpose>(in.purpose() - 1),
                       {},
                       ReadField(in.attempt()),
                       in.is_alone()};
  if (in.replicated_as() != 0) {
    if (hold.purpose != node::HoldPurpose::kSnapshot || hold.is_alone) return std::nullopt;
    hold.replicated_as = in.replicated_as();
  }
  for (ErrandProto::RangeHold::Range& range : *in.mutable_ranges()) {
    KeyRange keys{std::move(*range.mutable_start()), std::move(*range.mutable_end())};
    if (keys.empty() || range.max_keys() - 1 > node::kMaxCheckedKeys) return std::nullopt;
    hold.ranges.push_back({std::move(keys), range.max_keys(), range.compares_values()});
  }
  return node::Errand{partition, std::move(hold)};
}

struct StepWriter {
  partition::Mutation& items;
  ErrandProto& out;

  void operator()(const partition::Prepare& in) const {
    WriteField(in.attempt, out.mutable_prepare()->mutable_attempt());
    WriteField(in.age, out.mutable_prepare()->mutable_age());
    if (HasPatchOrEdit(items)) {
      return out.mutable_prepare()->set_command(
          partition::EncodeCommand({.mutation = std::move(items)}));
    }
    WriteItems(items, *out.mutable_prepare()->mutable_items()->mutable_items());
  }
  void operator()(const partition::Finish& in) const {
    WriteField(in.attempt, out.mutable_finish()->mutable_attempt());
    out.mutable_finish()->set_vote(in.vote);
  }
  void operator()(const node::Ask& in) const {
    WriteField(in.attempt, out.mutable_ask()->mutable_attempt());
    out.mutable_ask()->set_from(in.from.value);
    out.mutable_ask()->set_yield(in.yield);
  }
  void operator()(const node::Hold& in) const {
    ErrandProto::Hold& hold = *out.mutable_hold();
    WriteField(in.age, hold.mutable_age());
    const bool has_cached = std::ranges::any_of(items.writes, &node::KeyWrite::has_condition);
    for (node::KeyWrite& item : items.writes) {
      hold.add_keys(std::move(item.key));
      if (has_cached) hold.add_cached_versions(item.if_version.value_or(0));
    }
    hold.set_omit_values(in.omit_values);
    hold.set_max_bytes(in.max_bytes);
    hold.set_is_alone(in.is_alone);
    hold.set_reserves(in.reserves);
    hold.set_is_firm(in.is_firm);
  }
  void operator()(const node::RangeHold& in) const {
    ErrandProto::RangeHold& hold = *out.mutable_range_hold();
    WriteField(in.age, hold.mutable_age());
    hold.set_purpose(
        static_cast<ErrandProto::RangeHold::Purpose>(static_cast<int>(in.purpose) + 1));
    for (const auto& [keys, max_keys, compares_values] : in.ranges) {
      ErrandProto::RangeHold::Range& range = *hold.add_ranges();
      range.set_start(keys.start);
      range.set_end(keys.end);
      range.set_max_keys(max_keys);
      range.set_compares_values(compares_values);
    }
    if (in.attempt.number != 0) WriteField(in.attempt, hold.mutable_attempt());
    hold.set_is_alone(in.is_alone);
    hold.set_replicated_as(in.replicated_as.value_or(0));
  }
  void operator()(const node::ReadKept& in) const {
    ErrandProto::ReadKept& read = *out.mutable_read_kept();
    read.set_snapshot(in.snapshot);
    read.set_max_bytes(in.max_bytes);
    for (node::KeyWrite& item : items.writes) read.add_keys(std::move(item.key));
  }
  void operator()(const node::Release& in) const {
    out.mutable_release()->set_snapshot(in.snapshot);
    WriteField(in.age, out.mutable_release()->mutable_age());
    WriteField(in.grant, out.mutable_release()->mutable_grant());
    out.mutable_release()->set_keeps(in.keeps);
    out.mutable_release()->set_spares_reservations(in.spares_reservations);
  }
  void operator()(const partition::Mark& in) const { out.set_mark(in.cut); }
  void operator()(const node::Resume& in) const {
    out.mutable_resume()->set_cut(in.cut);
    WriteField(in.grant, out.mutable_resume()->mutable_grant());
  }
};

std::optional<node::Age> ReadReservation(const std::string& token) {
  ByteReader in(token);
  const node::Age age{in.U64().value_or(0), in.U32().value_or(0)};
  return ReservationToken(age) == token ? std::optional(age) : std::nullopt;
}

Refusal NoReservation() {
  return node::BadRequest("reservation",
                          "reservation is not one that a read has returned; leave it empty");
}

void SetFailedRange(std::string start, pb::TransactResponse& out) {
  out.set_range_failed(true);
  out.set_failed_key(std::move(start));
  out.set_actual_version(0);
}

using AskedRange = std::variant<node::RangeCheck, Refusal>;

AskedRange ReadRange(const pb::KeyRange& in) {
  auto range = node::MakeRange(in.prefix(), in.start(), in.end());
  if (auto* refusal = std::get_if<Refusal>(&range)) return std::move(*refusal);
  return node::RangeCheck{std::get<KeyRange>(std::move(range))};
}

AskedRange ReadRange(const pb::BatchItem& in) {
  if (!in.key().empty() || in.has_if_version())
    return node::BadRequest("items", "a range check has no key and no version; leave them unset");
  if (in.range().has_empty()) return ReadRange(in.range().empty());
  if (!in.range().has_unchanged())
    return UnknownToNode("items", "a range check has no condition that this node knows");
  if (auto check = node::DecodeStamp(in.range().unchanged())) return *std::move(check);
  return node::BadRequest("items", "a stamp is damaged; not written: scan the range again");
}

// Reads no more than it takes to refuse too many.
template <typename Iterator>
std::optional<Refusal> ReadRanges(Iterator begin, Iterator end,
                                  std::vector<node::RangeCheck>& out) {
  for (; begin != end && out.size() <= node::kMaxRanges; ++begin) {
    AskedRange range = ReadRange(*begin);
    if (auto* refusal = std::get_if<Refusal>(&range)) return std::move(*refusal);
    out.push_back(std::get<node::RangeCheck>(std::move(range)));
  }
  return std::nullopt;
}

}  // namespace

std::string ReservationToken(const node::Age& age) {
  if (age.stamp == 0) return "";
  const std::string fields = ByteWriter().U64(age.stamp).U32(age.shard).Take();
  return ByteWriter().Raw(fields).U32(static_cast<uint32_t>(Hash64(fields))).Take();
}

Asked FromProto(pb::TransactRequest& in) {
  const auto reservation = ReadReservation(in.reservation());
  if (!reservation) return NoReservation();
  auto& items = *in.mutable_items();
  const auto is_of_key = [](const pb::BatchItem& item) { return !item.has_range(); };
  const auto first_range = std::find_if(items.rbegin(), items.rend(), is_of_key).base();
  std::vector<node::RangeCheck> ranges;
  if (auto refusal = ReadRanges(first_range, items.end(), ranges)) return *std::move(refusal);
  items.erase(first_range, items.end());
  if (items.empty() && !ranges.empty())
    return node::RangeRead{node::HoldPurpose::kCheck, std::move(ranges)};
  pb::BatchRequest batch;
  batch.mutable_items()->Swap(&items);
  if (in.has_request_id()) *batch.mutable_request_id() = in.request_id();
  Asked asked = FromProto(batch);
  if (auto* operation = std::get_if<node::Operation>(&asked)) {
    std::get<node::Command>(*operation).is_transaction = true;
    std::get<node::Command>(*operation).reservation = *reservation;
    std::get<node::Command>(*operation).ranges = std::move(ranges);
  }
  return asked;
}

Asked FromProto(pb::SnapshotRequest& in) {
  node::RangeRead read;
  if (auto refusal = ReadRanges(in.ranges().begin(), in.ranges().end(), read.ranges))
    return *std::move(refusal);
  const bool renews = !in.renew().empty();
  const bool releases = !in.release().empty();
  if (!renews && !releases) {
    read.is_replicated = in.replicated();
    return read;
  }
  const std::string_view field = renews ? "renew" : "release";
  if (!read.ranges.empty() || (renews && releases))
    return node::BadRequest(field, "a call takes, renews or releases a snapshot; make two calls");
  auto token = node::DecodeSnapshotToken(renews ? in.renew() : in.release());
  if (!token) return node::WrongSnapshotToken(field);
  if (renews) read.renew = token->id;
  if (releases) read.release = token->id;
  for (KeyRange& range : token->ranges)
    read.ranges.push_back({std::move(range), {}, token->cluster});
  return read;
}

void ToProto(node::Answer answer, pb::SnapshotResponse& out) {
  out.set_token(std::move(std::get<node::RangesRead>(answer.result).token));
}

Asked FromProto(pb::ReadRequest& in) {
  const auto reservation = ReadReservation(in.reservation());
  if (!reservation) return NoReservation();
  node::AtomicRead read{.keys = {},
                        .omit_values = in.omit_values(),
                        .reserves = in.reserve(),
                        .reservation = *reservation,
                        .accepts_parts = in.accepts_parts(),
                        .accepts_pieces = in.accepts_pieces(),
                        .snapshot = std::move(*in.mutable_snapshot())};
  for (std::string& key : *in.mutable_keys()) read.keys.push_back(std::move(key));
  if ((!read.reserves && read.reservation.stamp == 0) || !read.snapshot.empty()) return read;
  if (auto refusal = ReadRanges(in.ranges().begin(), in.ranges().end(), read.ranges)) {
    return *std::move(refusal);
  }
  std::erase_if(read.ranges, [](const node::RangeCheck& each) { return each.range.empty(); });
  read.excludes_writers = in.excludes_writers();
  return read;
}

Asked FromProto(pb::CutRequest& /*in*/) {
  return node::Cut{};
}

void ToProto(node::Answer answer, pb::TransactResponse& out) {
  if (auto* read = std::get_if<node::RangesRead>(&answer.result)) {
    out.set_written(!read->failed_start);
    if (read->failed_start) SetFailedRange(*std::move(read->failed_start), out);
    return;
  }
  pb::BatchResponse batch;
  ToProto(std::move(answer), batch);
  out.set_written(batch.written());
  if (batch.has_actual_version()) out.set_actual_version(batch.actual_version());
  out.set_failed_key(batch.failed_key());
  *out.mutable_positions() = batch.positions();
  *out.mutable_served() = batch.served();
  if (batch.actual_version() == partition::kRangeChanged) SetFailedRange(batch.failed_key(), out);
}

void ToProto(node::Answer answer, pb::ReadResponse& out) {
  auto& [values, served, reservation, is_contended, snapshot] =
      std::get<node::Values>(answer.result);
  out.set_reservation(ReservationToken(reservation));
  out.set_contended(is_contended);
  out.set_snapshot(std::move(snapshot));
  // A response may have 1 MiB beside its values. Each key takes up to 48 bytes of that, and the
  // name of its owner. The names are left out if they would not fit.
  constexpr uint64_t kRoomBesideValues = uint64_t{1} << 20U;
  uint64_t beside_values = 0;
  for (const auto& [partition, owner] : served) beside_values += 48 + owner.size();
  if (beside_values > kRoomBesideValues) {
    for (auto& [partition, owner] : served) owner.clear();
  }
  for (size_t i = 0; i < values.size(); ++i) {
    node::Answer one{node::Absent{}, served[i].first, std::move(served[i].second)};
    if (values[i].version != 0) one.result = std::move(values[i]);
    ToProto(std::move(one), *out.add_values());
  }
}

void ToProto(node::Answer answer, pb::CutResponse& out) {
  auto& cut = std::get<node::CutTokens>(answer.result);
  for (std::string& token : cut.tokens) out.add_tokens(std::move(token));
  for (const node::CutTokens::State& state : cut.states) {
    pb::CutResponse::State& written = *out.add_states();
    written.set_index(state.index);
    written.set_stamp(state.stamp);
  }
}

bool HasPatchOrEdit(const partition::Mutation& mutation) {
  return std::ranges::any_of(mutation.writes, [](const node::KeyWrite& write) {
    return write.is_patch() || write.has_edit();
  });
}

std::optional<node::Command> ReadPatching(const peer_pb::Forward::Patching& in) {
  auto command = DecodePatching(in.command());
  if (!command || !command->mutation.is_batch) return command;
  command->is_transaction = in.is_transaction();
  command->reservation = ReadField(in.reservation());
  return command;
}

void WritePatching(node::Command in, peer_pb::Forward::Patching& out) {
  out.set_command(partition::EncodeCommand({.id = in.id, .mutation = std::move(in.mutation)}));
  out.set_is_transaction(in.is_transaction);
  if (in.reservation.stamp != 0) WriteField(in.reservation, out.mutable_reservation());
}

std::optional<node::Errand> ReadErrand(PartitionId partition, ErrandProto& in) {
  const auto errand = [partition](auto step) { return node::Errand{partition, step}; };
  switch (in.step_case()) {
    case ErrandProto::kPrepare:
      return ReadPrepare(partition, *in.mutable_prepare());
    case ErrandProto::kFinish:
      return errand(partition::Finish{ReadField(in.finish().attempt()), in.finish().vote()});
    case ErrandProto::kAsk:
      return errand(
          node::Ask{ReadField(in.ask().attempt()), PartitionId{in.ask().from()}, in.ask().yield()});
    case ErrandProto::kHold:
      return ReadHold(partition, *in.mutable_hold());
    case ErrandProto::kRelease:
      return errand(node::Release{ReadField(in.release().age()), ReadField(in.release().grant()),
                                  in.release().keeps(), in.release().snapshot(),
                                  in.release().spares_reservations()});
    case ErrandProto::kRangeHold:
      return ReadRangeHold(partition, *in.mutable_range_hold());
    case ErrandProto::kReadKept: {
      ErrandProto::ReadKept& read = *in.mutable_read_kept();
      if (read.max_bytes() > node::kMaxReadBytes) break;
      return node::Errand{partition, node::ReadKept{read.snapshot(), read.max_bytes()},
                          ReadKeys(*read.mutable_keys())};
    }
    case ErrandProto::kMark:
      return errand(partition::Mark{in.mark()});
    case ErrandProto::kResume:
      return errand(node::Resume{in.resume().cut(), ReadField(in.resume().grant())});
    case ErrandProto::STEP_NOT_SET:
      break;
  }
  return std::nullopt;
}

void WriteErrand(node::Errand in, ErrandProto& out) {
  std::visit(StepWriter{in.items, out}, in.step);
}

node::Held ReadHeld(peer_pb::Held& in) {
  node::Held held{.grant = ReadField(in.grant()),
                  .bytes = in.bytes(),
                  .owner = NodeId{in.owner()},
                  .is_contended = in.is_contended(),
                  .stamp = in.stamp(),
                  .index = in.index(),
                  .time = in.time_ms(),
                  .snapshot = in.snapshot()};
  for (const auto& digest : in.digests())
    held.digests.push_back({digest.keys(), digest.highest_version(), digest.values()});
  for (auto& value : *in.mutable_values()) held.values.push_back(ReadFound(value));
  for (const auto& vote : in.votes())
    held.votes.push_back({PartitionId{vote.partition()}, vote.index()});
  return held;
}

void WriteHeld(node::Held in, peer_pb::Held& out) {
  WriteField(in.grant, out.mutable_grant());
  for (node::Found& found : in.values) WriteFound(std::move(found), *out.add_values());
  out.set_bytes(in.bytes);
  out.set_owner(in.owner.value);
  out.set_is_contended(in.is_contended);
  out.set_stamp(in.stamp);
  out.set_index(in.index);
  out.set_time_ms(in.time);
  out.set_snapshot(in.snapshot);
  for (const node::RangeDigest& digest : in.digests) {
    peer_pb::Held::Digest& written = *out.add_digests();
    written.set_keys(digest.keys);
    written.set_highest_version(digest.highest);
    written.set_values(digest.values);
  }
  for (const partition::Vote& vote : in.votes) {
    peer_pb::Held::Vote& written = *out.add_votes();
    written.set_partition(vote.partition.value);
    written.set_index(vote.index);
  }
}

node::LockLoad ReadLocks(const pb::Locks& in) {
  return {.intents = in.intents(),
          .waiters = in.waiters(),
          .oldest = FromMilliseconds(in.oldest_ms()),
          .partition = PartitionId{in.partition()},
          .home = PartitionId{in.home()},
          .is_used = in.has_transactions()};
}

void WriteLocks(const node::LockLoad& in, pb::Locks& out) {
  out.set_intents(in.intents);
  out.set_waiters(in.waiters);
  out.set_oldest_ms(ToMilliseconds(in.oldest));
  out.set_partition(in.partition.value);
  out.set_home(in.home.value);
  out.set_has_transactions(in.is_used);
}

}  // namespace kvd::rpc
