#include "client/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/api/page_fetcher.h"
#include "client/codec/from_proto.h"
#include "client/codec/own_errors.h"
#include "client/engine/core.h"
#include "client/scan.h"

namespace kvd::client {
namespace {

// Deletes the keys of a page, counts those that existed, and returns the first error.
std::optional<Error> DeletePage(const Client& client, const ScanPage& page, CallOptions options,
                                uint64_t& deleted) {
  std::vector<std::string> keys;
  for (const ScanEntry& entry : page.entries) keys.push_back(entry.key);
  std::optional<Error> error;
  for (const auto& answer : client.DeleteMany(keys, options)) {
    if (answer.ok() && answer->version) ++deleted;
    if (!answer.ok() && !error) error = answer.error();
  }
  return error;
}

Error PartlyDeleted(Error error, uint64_t deleted) {
  error.metadata.erase("request_id");  // It is that of one key.
  error.metadata["deleted"] = std::to_string(deleted);
  error.message +=
      fmt::format("; {} keys are known to be deleted, call again for the rest", deleted);
  return error;
}

}  // namespace

Client::Client(std::shared_ptr<Core> core) : core_(std::move(core)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;
Client::~Client() = default;

Result<Client> Client::Open(const Options& options) {
  auto core = Core::Open(options);
  if (!core.ok()) return core.error();
  return Client(*std::move(core));
}

Client Client::With(const std::optional<Uuid>& cluster_id,
                    const std::optional<LearnedNodes>& learned) const {
  return Client(core_->With(cluster_id, learned));
}

Result<ScanPage> Client::List(const KeyRange& range, uint64_t count, ScanOptions options) const {
  if (count == 0) return BadRequest("a list of 0 entries is asked for; ask for 1 or more");
  if (options.want == Want::kCount) return BadRequest("a list has entries; to count, use Count()");
  ScanPage list;
  do {
    options.limit = PageLimit(options.limit, count - list.count);
    auto page = Scan(range, options);
    if (!page.ok()) return page;
    std::ranges::move(page->entries, std::back_inserter(list.entries));
    list.count = list.entries.size();
    options.after = list.next = page->next;
  } while (list.count < count && !list.next.empty());
  return list;
}

Result<uint64_t> Client::DeletePrefix(std::string_view prefix, CallOptions options) const {
  if (prefix.empty()) {
    return BadRequest("the prefix is empty, which would delete all keys; give at least 1 byte");
  }
  ScanIterator scan(*this, {.prefix = std::string(prefix)},
                    {.timeout = options.timeout, .want = Want::kKeys});
  uint64_t deleted = 0;
  while (true) {
    const auto page = scan.NextPage();
    if (!page.ok()) return PartlyDeleted(page.error(), deleted);
    if (!*page) return deleted;
    if (auto error = DeletePage(*this, **page, options, deleted)) {
      return PartlyDeleted(*std::move(error), deleted);
    }
  }
}

Result<uint64_t> Client::Count(const KeyRange& range, ReadOptions options) const {
  return CountWith(range, {.timeout = options.timeout, .consistency = options.consistency});
}

Result<uint64_t> Client::CountWith(const KeyRange& range, ScanOptions options) const {
  options.want = Want::kCount;
  auto walk = PartitionWalk::Open(*this, range, std::move(options));
  if (!walk.ok()) return walk.error();
  uint64_t count = 0;
  while (true) {
    const auto page = walk->NextPage();
    if (!page.ok()) return page.error();
    if (!*page) return count;
    count += (*page)->count;
  }
}

Result<Ring> Client::GetRing(CallOptions options) const {
  auto reply = core_->Call(&v1::Cluster::Stub::GetRing, {}, {.timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  const std::string& endpoint = reply->answered.endpoint;
  auto ring = FromProto(reply->response);
  if (!ring) return Nonsense("a ring", endpoint);
  core_->Learn(*ring);
  ring->endpoint = endpoint;
  return *std::move(ring);
}

Result<ClusterStatus> Client::GetStatus(CallOptions options) const {
  return ProbeStatus({}, options);
}

Result<ClusterStatus> Client::ProbeStatus(StatusProbe probe, CallOptions options) const {
  v1::GetStatusRequest request;
  request.set_check_paths(probe.check_paths);
  if (probe.is_padded) request.mutable_padding()->resize(16U << 10U);
  auto reply = core_->Inquire(&v1::Cluster::Stub::GetStatus, request, options.timeout,
                              [](const auto& response) { return response.epoch() != 0; });
  if (!reply.ok()) return reply.error();
  ClusterStatus status = FromProto(reply->response);
  status.endpoint = reply->answered.endpoint;
  return status;
}

Result<PingAnswer> Client::Ping(CallOptions options) const {
  auto reply = core_->Inquire(&v1::Cluster::Stub::Ping, {}, options.timeout,
                              [](const auto& response) { return !response.cluster_id().empty(); });
  if (!reply.ok()) return reply.error();
  PingAnswer answer = FromProto(reply->response);
  answer.endpoint = reply->answered.endpoint;
  answer.took = reply->answered.took;
  return answer;
}

}  // namespace kvd::client
