// Converts forwarded operations and their replies.

#include <utility>

#include "common/check.h"
#include "server/node/core/validation.h"
#include "server/rpc/codec/convert_frame.h"
#include "server/rpc/codec/convert_parts.h"
#include "server/rpc/codec/convert_transaction.h"
#include "server/rpc/codec/convert_watch.h"

namespace kvd::rpc {
namespace {

template <typename Message>
std::optional<Duration> StaleBy(const Message& in) {
  if (!in.has_stale_by_ms()) return std::nullopt;
  return FromMilliseconds(in.stale_by_ms());
}
std::optional<Duration> StaleBy(const peer_pb::ForwardReply& in) {
  return in.has_value() ? StaleBy(in.value()) : StaleBy(in.absent());
}

std::optional<node::Operation> ReadOperation(peer_pb::Forward& in) {
  if (in.has_administer()) {
    Asked asked = ReadAdmin(*in.mutable_administer());
    auto* admin = std::get_if<node::Administer>(std::get_if<node::Operation>(&asked));
    if (admin == nullptr) return std::nullopt;
    admin->access_revision = in.access_revision();
    return std::move(*admin);
  }
  if (in.has_scan()) return ReadScan(in.scan());
  if (in.has_watch()) return ReadWatch(in.watch());
  if (in.has_errand()) return ReadErrand(PartitionId{in.partition()}, *in.mutable_errand());
  if (in.has_patching()) return ReadPatching(in.patching());
  if (in.has_get_parts()) return ReadParts(in.get_parts());
  if (in.operation_case() == peer_pb::Forward::kCountReplicasAt) {
    return node::CountReplicas{PartitionId{in.partition()}, in.count_replicas_at()};
  }
  if (!in.has_request()) return std::nullopt;
  if (in.request().has_scan() || in.request().has_read()) return std::nullopt;  // Only their parts.
  Asked asked = FromProto(*in.mutable_request());
  auto* operation = std::get_if<node::Operation>(&asked);
  if (operation == nullptr || node::Validate(*operation)) return std::nullopt;
  if (EventLogOf(*operation) != nullptr) return std::nullopt;  // Only its subrequests.
  if (!RangesOf(*operation).empty()) return std::nullopt;      // They travel beside the request.
  return std::move(*operation);
}

struct WriteOperation {
  peer_pb::Forward& out;

  void operator()(node::Administer& asked) const {
    out.set_access_revision(asked.access_revision);
    WriteAdmin(asked, *out.mutable_administer());
  }
  void operator()(node::ScanPart& part) const { WriteScan(part, *out.mutable_scan()); }
  void operator()(node::WatchPoll& poll) const { WriteWatch(poll, *out.mutable_watch()); }
  void operator()(node::GetParts& get) const { WriteParts(get, *out.mutable_get_parts()); }
  void operator()(node::CountReplicas& count) const { out.set_count_replicas_at(count.index); }
  void operator()(node::Errand& errand) const {
    out.set_uses_reserve(errand.uses_reserve);
    WriteErrand(std::move(errand), *out.mutable_errand());
  }
  void operator()(node::Scan&) const { KVD_UNREACHABLE("only the parts of a scan are forwarded"); }
  void operator()(node::AtomicRead&) const { KVD_UNREACHABLE("only its errands are forwarded"); }
  void operator()(node::Cut&) const { KVD_UNREACHABLE("only its errands are forwarded"); }
  void operator()(node::RangeRead&) const { KVD_UNREACHABLE("only its errands are forwarded"); }
  void operator()(node::EventLogRead&) const { KVD_UNREACHABLE("only its parts are forwarded"); }
  void operator()(node::EventLogTrim&) const { KVD_UNREACHABLE("only its parts are forwarded"); }
  void operator()(node::Get& get) const {
    out.set_cached_version(get.cached);
    Write(std::move(get), *out.mutable_request());
  }
  void operator()(node::Command& command) const {
    out.set_access_revision(command.access_revision);
    out.set_copy_id(command.copy_id);
    out.set_uses_reserve(command.uses_reserve);
    for (const node::RangeCheck& check : command.ranges)
      out.add_range_checks(node::EncodeStamp(check));
    if (!HasPatchOrEdit(command.mutation)) return Write(std::move(command), *out.mutable_request());
    WritePatching(std::move(command), *out.mutable_patching());
  }
};

struct WriteResult {
  peer_pb::ForwardReply& out;
  std::optional<Duration> stale_by;

  void operator()(node::Found& found) const {
    WriteFound(std::move(found), *out.mutable_value());
    if (stale_by) out.mutable_value()->set_stale_by_ms(ToMilliseconds(*stale_by));
  }
  void operator()(node::Written& written) const {
    if (!written.bytes.empty()) out.set_written_bytes(std::move(written.bytes));
    if (!written.number) return out.mutable_written()->set_version(written.version);
    out.mutable_incremented()->set_value(*written.number);
    out.mutable_incremented()->set_version(written.version);
  }
  void operator()(const node::Absent&) const {
    out.mutable_absent();
    if (stale_by) out.mutable_absent()->set_stale_by_ms(ToMilliseconds(*stale_by));
  }
  void operator()(const Refusal& refusal) const { *out.mutable_refused() = ToProto(refusal); }
  void operator()(node::Mismatch& mismatch) const {
    out.mutable_mismatch()->set_key(std::move(mismatch.key));
    out.mutable_mismatch()->set_actual(mismatch.actual);
  }
  void operator()(const node::PlanView& plan) const { WriteAdmin(plan, *out.mutable_plan()); }
  void operator()(const node::Jobs& jobs) const { WriteAdmin(jobs, *out.mutable_jobs()); }
  void operator()(const node::Groups& groups) const { WriteAdmin(groups, *out.mutable_groups()); }
  void operator()(const node::Verification& one) const { WriteAdmin(one, *out.mutable_verified()); }
  void operator()(const node::CopyClaims& all) const { WriteAdmin(all, *out.mutable_claims()); }
  void operator()(const StandbyState& state) const { WriteAdmin(state, *out.mutable_standby()); }
  void operator()(node::ScanPage& page) const { WriteScan(std::move(page), *out.mutable_page()); }
  void operator()(const node::WatchPage& page) const { WriteWatch(page, *out.mutable_watch()); }
  void operator()(node::Held& held) const { WriteHeld(std::move(held), *out.mutable_held()); }
  void operator()(node::FoundParts& found) const {
    WriteParts(std::move(found), *out.mutable_parts());
  }
  void operator()(const node::Values&) const { KVD_UNREACHABLE("a read is not forwarded"); }
  void operator()(const node::CutTokens&) const { KVD_UNREACHABLE("a cut is not forwarded"); }
  void operator()(const node::RangesRead&) const { KVD_UNREACHABLE("ranges are not forwarded"); }
  void operator()(const node::EventLogPage&) const { KVD_UNREACHABLE("events are not forwarded"); }
  void operator()(const node::EventLogTrimmed&) const {
    KVD_UNREACHABLE("a trim is not forwarded");
  }
};

std::optional<node::Result> ReadResult(peer_pb::ForwardReply& in) {
  switch (in.result_case()) {
    case peer_pb::ForwardReply::kValue:
      return ReadFound(*in.mutable_value());
    case peer_pb::ForwardReply::kWritten:
      return node::Written{.version = in.written().version(), .bytes = in.written_bytes()};
    case peer_pb::ForwardReply::kAbsent:
      return node::Absent{};
    case peer_pb::ForwardReply::kRefused:
      return FromProto(in.refused());
    case peer_pb::ForwardReply::kIncremented:
      return node::Written{in.incremented().version(), in.incremented().value(),
                           in.written_bytes()};
    case peer_pb::ForwardReply::kMismatch:
      return node::Mismatch{.key = std::move(*in.mutable_mismatch()->mutable_key()),
                            .actual = in.mismatch().actual()};
    case peer_pb::ForwardReply::kPlan:
      return ReadAdmin(in.plan());
    case peer_pb::ForwardReply::kJobs:
      return ReadAdmin(in.jobs());
    case peer_pb::ForwardReply::kGroups:
      return ReadAdmin(in.groups());
    case peer_pb::ForwardReply::kVerified:
      return ReadAdmin(in.verified());
    case peer_pb::ForwardReply::kClaims:
      return ReadAdmin(in.claims());
    case peer_pb::ForwardReply::kStandby:
      return ReadAdmin(in.standby());
    case peer_pb::ForwardReply::kPage:
      return ReadScan(*in.mutable_page());
    case peer_pb::ForwardReply::kWatch:
      return ReadWatch(*in.mutable_watch());
    case peer_pb::ForwardReply::kHeld:
      return ReadHeld(*in.mutable_held());
    case peer_pb::ForwardReply::kParts:
      return ReadParts(*in.mutable_parts());
    case peer_pb::ForwardReply::RESULT_NOT_SET:
      return std::nullopt;
  }
  return std::nullopt;
}

}  // namespace

node::Found ReadFound(peer_pb::ForwardReply::Value& in) {
  return {.value = std::move(*in.mutable_value()),
          .version = in.version(),
          .expires_at = in.expires_at_ms(),
          .expires_in_ms = in.expires_in_ms(),
          .has_parts = in.has_parts()};
}

void WriteFound(node::Found in, peer_pb::ForwardReply::Value& out) {
  out.set_value(std::move(in.value));
  out.set_version(in.version);
  out.set_expires_at_ms(in.expires_at);
  out.set_expires_in_ms(in.expires_in_ms);
  out.set_has_parts(in.has_parts);
}

std::optional<node::Forward> Read(peer_pb::Forward& in) {
  auto operation = ReadOperation(in);
  if (!operation) return std::nullopt;
  auto* command = std::get_if<node::Command>(&*operation);
  if (command != nullptr && command->id) command->purpose.who = in.asker();
  if (command != nullptr) {
    command->access_revision = in.access_revision();
    command->copy_id = in.copy_id();
    command->uses_reserve = in.uses_reserve();
    for (const std::string& stamp : in.range_checks()) {
      auto check = node::DecodeStamp(stamp);
      if (!check || !command->is_transaction) return std::nullopt;
      command->ranges.push_back(*std::move(check));
    }
  }
  if (auto* errand = std::get_if<node::Errand>(&*operation)) {
    errand->uses_reserve = in.uses_reserve();
  }
  if (auto* get = std::get_if<node::Get>(&*operation)) get->cached = in.cached_version();
  return node::Forward{.id = in.id(),
                       .remaining = FromMilliseconds(in.remaining_ms()),
                       .partition = PartitionId{in.partition()},
                       .replica = ReplicaId{in.replica_id()},
                       .operation = *std::move(operation),
                       .relay = in.relay(),
                       .voucher = {ReplicaId{in.voucher_replica()}, in.voucher_term()},
                       .seen = in.seen()};
}

void Write(node::Forward in, peer_pb::Forward& out) {
  out.set_id(in.id);
  out.set_remaining_ms(ToMilliseconds(in.remaining));
  out.set_partition(in.partition.value);
  out.set_replica_id(in.replica.value);
  out.set_relay(in.relay);
  out.set_voucher_replica(in.voucher.replica.value);
  out.set_voucher_term(in.voucher.term);
  out.set_seen(in.seen);
  const auto* command = std::get_if<node::Command>(&in.operation);
  if (command != nullptr && command->id) out.set_asker(command->purpose.who);
  std::visit(WriteOperation{out}, in.operation);
}

std::optional<node::ForwardReply> Read(peer_pb::ForwardReply& in) {
  auto result = ReadResult(in);
  if (!result) return std::nullopt;
  node::ForwardReply out{.id = in.id(), .result = *std::move(result), .stale_by = StaleBy(in)};
  if (in.has_owner()) {
    out.owner = node::OwnerHint{.term = in.owner().term(),
                                .node = NodeId{in.owner().node()},
                                .replica = ReplicaId{in.owner().replica()}};
  }
  return out;
}

void Write(node::ForwardReply in, peer_pb::ForwardReply& out) {
  out.set_id(in.id);
  std::visit(WriteResult{out, in.stale_by}, in.result);
  if (!in.owner) return;
  out.mutable_owner()->set_term(in.owner->term);
  out.mutable_owner()->set_node(in.owner->node.value);
  out.mutable_owner()->set_replica(in.owner->replica.value);
}

}  // namespace kvd::rpc
