// Converts forwarded operations in the format of feature levels 1 and 2, which lacks later
// operations. It is written while a cluster has such members (see Feature::kForwardedRequests).
// Once these levels are unsupported, this file and its fields of kvd.peer.v1.Forward can go.

#include <utility>

#include "common/check.h"
#include "server/rpc/codec/convert_frame.h"

namespace kvd::rpc {
namespace {

using node::KeyWrite;

// Reads the put or deletion in `in`, a Forward or an item of its batch; nullopt if it is neither.
template <typename Message>
std::optional<KeyWrite> ReadPutOrDelete(Message& in) {
  if (!in.has_put() && !in.has_delete_()) return std::nullopt;
  KeyWrite write{.key = std::move(*in.mutable_key()), .is_plain = true};
  if (in.has_put()) write.value = std::move(*in.mutable_put()->mutable_value());
  if (in.has_delete_()) write.action = KeyWrite::Action::kDelete;
  if (in.put().has_if_version()) write.if_version = in.put().if_version();
  if (in.delete_().has_if_version()) write.if_version = in.delete_().if_version();
  return write;
}

template <typename Message>
void WritePutOrDelete(KeyWrite& write, Message& out) {
  KVD_CHECK(write.is_plain, "later writes wait for a feature level of their own");
  out.set_key(std::move(write.key));
  if (write.action == KeyWrite::Action::kPut) {
    out.mutable_put()->set_value(std::move(write.value));
    if (write.if_version) out.mutable_put()->set_if_version(*write.if_version);
  } else {
    auto& deletion = *out.mutable_delete_();
    if (write.if_version) deletion.set_if_version(*write.if_version);
  }
}

std::optional<partition::Mutation> ReadReleasedMutation(peer_pb::Forward& in) {
  if (in.has_increment()) {
    return KeyWrite{.key = std::move(*in.mutable_key()),
                    .action = KeyWrite::Action::kIncrement,
                    .by = in.increment().by(),
                    .is_plain = true};
  }
  if (!in.has_batch()) return ReadPutOrDelete(in);
  partition::Mutation batch;
  for (peer_pb::Forward::Item& item : *in.mutable_batch()->mutable_items()) {
    auto write = ReadPutOrDelete(item);
    if (!write) return std::nullopt;
    batch.writes.push_back(*std::move(write));
  }
  return batch;
}

void WriteReleasedMutation(partition::Mutation& mutation, peer_pb::Forward& out) {
  if (mutation.is_batch) {
    auto& items = *out.mutable_batch()->mutable_items();
    for (KeyWrite& write : mutation.writes) WritePutOrDelete(write, *items.Add());
    if (!items.empty()) out.set_key(items[0].key());
    return;
  }
  KeyWrite& write = mutation.writes.front();
  if (!write.is_plain || write.action != KeyWrite::Action::kIncrement) {
    return WritePutOrDelete(write, out);
  }
  out.set_key(std::move(write.key));
  out.mutable_increment()->set_by(write.by);
}

}  // namespace

std::optional<node::Operation> ReadReleased(peer_pb::Forward& in) {
  if (in.has_get()) {
    return node::Get{std::move(*in.mutable_key()), in.get().omit_value(), in.get().stale()};
  }
  auto mutation = ReadReleasedMutation(in);
  if (!mutation) return std::nullopt;
  node::Command command{.mutation = *std::move(mutation)};
  if (in.has_request_id()) {
    const auto& id = in.request_id();
    command.id = {id.client(), id.sequence(), id.done_below(), id.base()};
  }
  return command;
}

void WriteReleased(node::Get in, peer_pb::Forward& out) {
  out.set_key(std::move(in.key));
  out.mutable_get()->set_omit_value(in.omit_value);
  out.mutable_get()->set_stale(in.stale);
}

void WriteReleased(node::Command in, peer_pb::Forward& out) {
  WriteReleasedMutation(in.mutation, out);
  if (!in.id) return;
  out.mutable_request_id()->set_client(in.id->client);
  out.mutable_request_id()->set_sequence(in.id->sequence);
  out.mutable_request_id()->set_done_below(in.id->done_below);
  out.mutable_request_id()->set_base(in.id->base);
}

}  // namespace kvd::rpc
