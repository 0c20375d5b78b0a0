// Operations of clients between nodes, in the form that feature levels 1 and 2 read. It is written
// while a cluster has members of these releases (see Feature::kForwardedRequests), and it has no
// operations that came later. Once no release of these levels is supported, this file can go, and
// with it what only it uses of kvd.peer.v1.Forward.

#include <utility>

#include "common/check.h"
#include "server/rpc/codec/convert_frame.h"

namespace kvd::rpc {
namespace {

template <typename Message>
std::optional<Version> Condition(const Message& in) {
  return in.has_if_version() ? std::optional(in.if_version()) : std::nullopt;
}

std::optional<partition::Batch> ReadBatch(peer_pb::Forward::Batch& in) {
  partition::Batch out;
  for (peer_pb::Forward::Item& item : *in.mutable_items()) {
    std::string& key = *item.mutable_key();
    if (item.has_put()) {
      out.items.emplace_back(
          partition::Put{.key = std::move(key),
                         .value = std::move(*item.mutable_put()->mutable_value()),
                         .if_version = Condition(item.put())});
    } else if (item.has_delete_()) {
      out.items.emplace_back(
          partition::Delete{.key = std::move(key), .if_version = Condition(item.delete_())});
    } else {
      return std::nullopt;
    }
  }
  return out;
}

std::optional<node::Operation> WithId(const peer_pb::Forward& in, partition::Mutation mutation) {
  node::Command command{.mutation = std::move(mutation)};
  if (in.has_request_id()) {
    const auto& id = in.request_id();
    command.id = {.client = id.client(),
                  .sequence = id.sequence(),
                  .done_below = id.done_below(),
                  .base = id.base()};
  }
  return command;
}

// One overload per mutation, on the message around it.
struct WriteReleasedMutation {
  peer_pb::Forward& out;

  void operator()(partition::Put& put) const {
    out.set_key(std::move(put.key));
    Write(put, *out.mutable_put());
  }
  void operator()(partition::Delete& del) const {
    out.set_key(std::move(del.key));
    Write(del, *out.mutable_delete_());
  }
  void operator()(partition::Increment& increment) const {
    out.set_key(std::move(increment.key));
    out.mutable_increment()->set_by(increment.by);
  }
  void operator()(partition::Batch& batch) const {
    auto& items = *out.mutable_batch()->mutable_items();
    for (partition::Batch::Item& item : batch.items) {
      peer_pb::Forward::Item& written = *items.Add();
      std::visit([&](auto& one) { written.set_key(std::move(one.key)); }, item);
      if (auto* put = std::get_if<partition::Put>(&item)) {
        Write(*put, *written.mutable_put());
      } else {
        Write(std::get<partition::Delete>(item), *written.mutable_delete_());
      }
    }
    if (!items.empty()) out.set_key(items[0].key());
  }

  template <typename Later>
  void operator()(Later&) const {
    KVD_CHECK(false, "an operation that came later waits for a feature level of its own");
  }

 private:
  static void Write(partition::Put& put, peer_pb::Forward::Put& out) {
    out.set_value(std::move(put.value));
    if (put.if_version) out.set_if_version(*put.if_version);
  }
  static void Write(const partition::Delete& del, peer_pb::Forward::Delete& out) {
    if (del.if_version) out.set_if_version(*del.if_version);
  }
};

}  // namespace

std::optional<node::Operation> ReadReleased(peer_pb::Forward& in) {
  std::string& key = *in.mutable_key();
  switch (in.operation_case()) {
    case peer_pb::Forward::kGet:
      return node::Get{
          .key = std::move(key), .omit_value = in.get().omit_value(), .stale = in.get().stale()};
    case peer_pb::Forward::kPut:
      return WithId(in, partition::Put{.key = std::move(key),
                                       .value = std::move(*in.mutable_put()->mutable_value()),
                                       .if_version = Condition(in.put())});
    case peer_pb::Forward::kDelete:
      return WithId(
          in, partition::Delete{.key = std::move(key), .if_version = Condition(in.delete_())});
    case peer_pb::Forward::kIncrement:
      return WithId(in, partition::Increment{.key = std::move(key), .by = in.increment().by()});
    case peer_pb::Forward::kBatch: {
      auto batch = ReadBatch(*in.mutable_batch());
      if (!batch) return std::nullopt;
      return WithId(in, *std::move(batch));
    }
    default:
      return std::nullopt;
  }
}

void WriteReleased(node::Get in, peer_pb::Forward& out) {
  out.set_key(std::move(in.key));
  out.mutable_get()->set_omit_value(in.omit_value);
  out.mutable_get()->set_stale(in.stale);
}

void WriteReleased(node::Command in, peer_pb::Forward& out) {
  std::visit(WriteReleasedMutation{out}, in.mutation);
  if (!in.id) return;
  out.mutable_request_id()->set_client(in.id->client);
  out.mutable_request_id()->set_sequence(in.id->sequence);
  out.mutable_request_id()->set_done_below(in.id->done_below);
  out.mutable_request_id()->set_base(in.id->base);
}

}  // namespace kvd::rpc
