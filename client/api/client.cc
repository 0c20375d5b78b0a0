#include "client/client.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/api/range_reader.h"
#include "client/api/range_walk.h"
#include "client/codec/from_proto.h"
#include "client/codec/own_errors.h"
#include "client/core/core.h"

namespace kvd::client {
namespace {

// Appends the entries of the pages to `list`, which then has the cursor of the last page.
Result<ScanPage> Joined(ScanPage list, Result<RangeReader::Pages> rest) {
  if (!rest.ok()) return rest.error();
  for (ScanPage& page : rest->pages) {
    std::ranges::move(page.entries, std::back_inserter(list.entries));
    list.next = std::move(page.next);
  }
  list.count = list.entries.size();
  return list;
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

Result<ScanPage> Client::Scan(const KeyRange& range, const ScanOptions& options) const {
  const RangeReader reader(*this, range);
  auto page = reader.Page(options);
  if (!page.ok() || !NeedsSnapshot(options, *page, /*is_enough=*/true)) return page;
  return reader.ReadInSnapshot<ScanPage>(options,
                                         [&](const ScanOptions& in) { return reader.Page(in); });
}

Result<ScanPage> Client::List(const KeyRange& range, uint64_t count, ScanOptions options) const {
  if (count == 0) return BadRequest("a list of 0 entries is asked for; ask for 1 or more");
  if (options.want == Want::kCount) return BadRequest("a list has entries; to count, use Count()");
  if (options.limit == 0 && AsksForOneState(options)) options.limit = kMaxPageEntries;
  options.limit = PageLimit(options.limit, count);
  RangeReader reader(*this, range);
  auto first = reader.Page(options);
  if (!first.ok()) return first;
  const bool is_enough = IsLastPage(*first, count);
  if (NeedsSnapshot(options, *first, is_enough)) {
    reader.PreferLongPages();
    const auto read = [&](const ScanOptions& in) { return reader.ReadPages(in, count); };
    return Joined({.atomic = true}, reader.ReadInSnapshot<RangeReader::Pages>(options, read));
  }
  if (is_enough) return first;
  options.after = first->next;
  options.atomic = false;
  auto rest = reader.ReadPages(options, count - first->entries.size());
  return Joined(*std::move(first), std::move(rest));
}

Result<uint64_t> Client::Count(const KeyRange& range, ReadOptions options) const {
  return CountKeysOf(
      *this, range,
      {.timeout = options.timeout, .consistency = options.consistency, .atomic = options.atomic});
}

Result<Ring> Client::GetRing(CallOptions options) const {
  auto reply = core_->Call(&v1::Cluster::Stub::GetRing, {}, {.timeout = options.timeout});
  if (!reply.ok()) return reply.error();
  const std::string& endpoint = reply->answered.endpoint;
  auto ring = FromProto(reply->response);
  if (!ring) return Nonsense("a ring", endpoint);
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
