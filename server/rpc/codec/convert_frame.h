// Converts the parts of a frame between nodes. These functions implement convert.h.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "kvd/peer/v1/peer.pb.h"
#include "server/node/core/messages.h"
#include "server/rpc/codec/convert.h"

namespace kvd::rpc {

// Parses a UUID. Empty `bytes` give the nil UUID. Returns false for any other length than 16.
[[nodiscard]] bool ReadUuid(const std::string& bytes, Uuid& out);
[[nodiscard]] std::string WriteUuid(const Uuid& uuid);

// These functions return nullopt or false if `in` is malformed. The frame must then be dropped.
[[nodiscard]] std::optional<node::Forward> Read(peer_pb::Forward& in);
[[nodiscard]] std::optional<node::ForwardReply> Read(peer_pb::ForwardReply& in);
[[nodiscard]] bool Read(const peer_pb::NodeCard& in, topology::NodeCard& out);
[[nodiscard]] bool ReadRaft(peer_pb::Frame& in, std::vector<node::GroupMessage>& out);

[[nodiscard]] Asked ReadAdmin(peer_pb::Forward::Administer& in);  // Malformed: a refusal.
[[nodiscard]] node::PlanView ReadAdmin(const pb::PlanResponse& in);
[[nodiscard]] std::optional<node::Jobs> ReadAdmin(const pb::ListJobsResponse& in);
[[nodiscard]] std::optional<node::Groups> ReadAdmin(const pb::ListGroupsResponse& in);
[[nodiscard]] node::Verification ReadAdmin(const pb::VerifyPartitionResponse& in);
[[nodiscard]] std::optional<node::CopyClaims> ReadAdmin(const pb::ListCopyClaimsResponse& in);
[[nodiscard]] StandbyState ReadAdmin(const pb::StandbyProgressResponse& in);
[[nodiscard]] std::optional<node::Membership> Read(const peer_pb::Membership& in);

void Write(const topology::NodeCard& in, peer_pb::NodeCard& out);
void Write(node::Forward in, peer_pb::Forward& out);

[[nodiscard]] std::optional<node::ScanPart> ReadScan(const peer_pb::ScanPart& in);
[[nodiscard]] node::ScanPage ReadScan(peer_pb::ScanPage& in);
void WriteScan(const node::ScanPart& in, peer_pb::ScanPart& out);
void WriteScan(node::ScanPage in, peer_pb::ScanPage& out);

// Encodes a forwarded operation in the format that clients use.
void Write(node::Get in, pb::PipelineRequest::Operation& out);
void Write(node::Command in, pb::PipelineRequest::Operation& out);

// Moves the keys and values out of `items`.
void WriteItems(partition::Mutation& items, google::protobuf::RepeatedPtrField<pb::BatchItem>& out);

[[nodiscard]] node::Found ReadFound(peer_pb::ForwardReply::Value& in);
void WriteFound(node::Found in, peer_pb::ForwardReply::Value& out);

void Write(node::ForwardReply in, peer_pb::ForwardReply& out);
void WriteRaft(std::span<const node::GroupMessage> messages, peer_pb::Frame& out);
void WriteAdmin(const node::Administer& in, peer_pb::Forward::Administer& out);
void WriteAdmin(const node::PlanView& in, pb::PlanResponse& out);
void WriteAdmin(const node::Jobs& in, pb::ListJobsResponse& out);
void WriteAdmin(const node::Groups& in, pb::ListGroupsResponse& out);
void WriteAdmin(const node::Verification& in, pb::VerifyPartitionResponse& out);
void WriteAdmin(const node::CopyClaims& in, pb::ListCopyClaimsResponse& out);
void WriteAdmin(const StandbyState& in, pb::StandbyProgressResponse& out);
void Write(const node::Membership& in, peer_pb::Membership& out);

}  // namespace kvd::rpc
