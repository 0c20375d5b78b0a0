#include "client/partition_reader.h"

#include <string_view>
#include <utility>

#include "client/codec/own_errors.h"
#include "client/core/core.h"
#include "common/hash.h"

namespace kvd::client {
namespace {

PartitionEntry TakePartitionEntry(v1::ScanResponse::Entry& sent) {
  PartitionEntry entry{.key = std::move(*sent.mutable_key()),
                       .version = sent.version(),
                       .expires_at = sent.expires_at_ms(),
                       .value_bytes = sent.value_bytes(),
                       .value_hash = sent.value_hash(),
                       .has_parts = sent.has_parts()};
  if (sent.has_value_hash()) return entry;
  entry.value_bytes = sent.value().size();
  entry.value_hash = Hash64(sent.value());
  entry.value = std::move(*sent.mutable_value());
  return entry;
}

}  // namespace

bool IsSnapshotLost(const Error& error) {
  return error.reason == Reason::kNotFound;
}

PartitionReader::PartitionReader(const Client& client, PartitionId partition,
                                 PartitionReadOptions options)
    : core_(client.core_), partition_(partition), options_(std::move(options)) {}

Result<std::vector<std::string>> PartitionReader::TakeCut(const Client& client,
                                                          CallOptions options) {
  const auto cut = TakeStampedCut(client, options);
  if (!cut.ok()) return cut.error();
  return cut->tokens;
}

Result<StampedCut> PartitionReader::TakeStampedCut(const Client& client, CallOptions options) {
  const auto reply = client.core_->Call(
      &v1::KV::Stub::Cut, {}, {.persistent = true, .timeout = options.timeout, .scans = true});
  if (!reply.ok()) return reply.error();
  const auto& tokens = reply->response.tokens();
  StampedCut cut;
  cut.tokens.assign(tokens.begin(), tokens.end());
  for (const auto& state : reply->response.states()) {
    cut.states.push_back({state.index(), state.stamp()});
  }
  cut.states.resize(cut.tokens.size());
  return cut;
}

Result<std::optional<PartitionPage>> PartitionReader::NextPage() {
  if (index_ && after_.empty()) return std::optional<PartitionPage>();
  v1::ReadPartitionRequest request;
  request.set_partition(partition_.value);
  request.set_prefix(options_.prefix);
  request.set_known(options_.known);
  request.set_after(after_);
  request.set_cut(options_.cut);
  request.set_accepts_parts(options_.accepts_parts);
  request.set_max_bytes(options_.max_bytes);
  auto reply = core_->Call(
      &v1::KV::Stub::ReadPartition, request,
      {.persistent = true, .timeout = options_.timeout, .scans = true, .stop = options_.stop});
  if (!reply.ok()) return reply.error();

  v1::ReadPartitionResponse& response = reply->response;
  PartitionPage page{.index = response.index(), .has_transactions = response.has_transactions()};
  page.entries.reserve(static_cast<size_t>(response.entries_size()));
  for (auto& entry : *response.mutable_entries()) page.entries.push_back(TakePartitionEntry(entry));
  const bool moves_on = after_.empty() || response.next() != after_;
  if (!moves_on || !Continues(page)) return Nonsense("a page", reply->answered.endpoint);
  index_ = page.index;
  after_ = response.next();
  if (!page.entries.empty()) last_key_ = page.entries.back().key;
  return std::optional(std::move(page));
}

bool PartitionReader::Continues(const PartitionPage& page) const {
  if (index_ && page.index != *index_) return false;
  std::string_view before = last_key_;
  for (const PartitionEntry& entry : page.entries) {
    if (entry.key <= before || !entry.key.starts_with(options_.prefix)) return false;
    if (entry.version > page.index) return false;
    if (!entry.value && entry.version > options_.known) return false;
    before = entry.key;
  }
  return true;
}

}  // namespace kvd::client
