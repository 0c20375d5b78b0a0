#include "server/rpc/codec/convert_parts.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "server/partition/edit.h"

namespace kvd::rpc {
namespace {

using ProtoParts = google::protobuf::RepeatedPtrField<pb::Part>;

std::vector<Part> TakeParts(ProtoParts& in) {
  std::vector<Part> parts;
  parts.reserve(static_cast<size_t>(in.size()));
  for (pb::Part& part : in) {
    parts.push_back({.number = part.number()});
    if (part.has_value()) parts.back().value = std::move(*part.mutable_value());
  }
  return parts;
}

void MoveParts(std::vector<Part>& parts, ProtoParts& out) {
  out.Reserve(static_cast<int>(parts.size()));
  for (Part& part : parts) {
    pb::Part& written = *out.Add();
    written.set_number(part.number);
    if (part.value) written.set_value(*std::move(part.value));
  }
}

}  // namespace

std::optional<Refusal> ReadEdit(const pb::KeyWrite& in, partition::KeyWrite& out) {
  using Kind = partition::PartChange::Kind;
  const pb::KeyWrite::Edit& asked = in.edit();
  if (asked.has_keep_parts() && !asked.keep_parts()) {
    return BadRequest("keep_parts", "keep_parts is false; leave it unset");
  }
  if (asked.has_draft() && asked.draft() == 0) {
    return BadRequest("draft", "draft is 0; give the version that its first write returned");
  }
  partition::Edit edit{.draft = in.has_draft() ? in.draft().id() : asked.draft(),
                       .value = asked.value()};
  if (asked.keep_parts()) edit.base = partition::Edit::Base::kKey;
  if (edit.draft != 0) edit.base = partition::Edit::Base::kDraft;
  for (const pb::Part& part : in.has_draft() ? in.draft().parts() : asked.parts()) {
    if (!edit.parts.empty() && part.number() <= edit.parts.back().number) {
      return BadRequest(
          "parts", fmt::format("part {} follows part {}; give each part once, in ascending order",
                               part.number(), edit.parts.back().number));
    }
    edit.parts.push_back(
        {part.number(), part.has_value() ? Kind::kPut : Kind::kRemove, part.value()});
  }
  out.value = partition::EncodeEdit(edit);
  return std::nullopt;
}

node::GetParts ReadParts(const peer_pb::Forward::GetParts& in) {
  return {
      .key = in.key(), .numbers = {in.numbers().begin(), in.numbers().end()}, .stale = in.stale()};
}

node::FoundParts ReadParts(peer_pb::ForwardReply::FoundParts& in) {
  return {.version = in.version(), .parts = TakeParts(*in.mutable_parts())};
}

void WriteParts(const node::GetParts& in, peer_pb::Forward::GetParts& out) {
  out.set_key(in.key);
  out.mutable_numbers()->Add(in.numbers.begin(), in.numbers.end());
  out.set_stale(in.stale);
}

void WriteParts(node::FoundParts in, peer_pb::ForwardReply::FoundParts& out) {
  out.set_version(in.version);
  MoveParts(in.parts, *out.mutable_parts());
}

partition::PartsPage ReadParts(pb::ReadPartsResponse& in) {
  return {.parts = TakeParts(*in.mutable_parts()),
          .is_difference = in.is_difference(),
          .total_parts = in.total_parts(),
          .total_bytes = in.total_bytes()};
}

void WriteParts(partition::PartsPage in, pb::ReadPartsResponse& out) {
  MoveParts(in.parts, *out.mutable_parts());
  out.set_is_difference(in.is_difference);
  out.set_total_parts(in.total_parts);
  out.set_total_bytes(in.total_bytes);
}

}  // namespace kvd::rpc
