#include "client/kvctl/bulk/key_states.h"

#include <algorithm>
#include <deque>
#include <future>

#include "client/kvctl/jobs/follow.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kFewestStateReads = 8;
constexpr size_t kMostStateReads = 256;
constexpr size_t kStateBytesUnderway = size_t{8} << 20U;

client::KeyRoot StateOfAnswer(client::GetAnswer answer) {
  if (!answer.entry) return {};
  client::Entry& entry = *answer.entry;
  return {.version = entry.version,
          .value = std::move(entry.has_parts ? entry.root : entry.value),
          .expires_at = answer.expires ? answer.expires->at : 0,
          .parts = entry.has_parts ? 1U : 0U};
}

}  // namespace

Result<> KeyStateReader::Read(const std::vector<std::string_view>& keys, const Visitor& visit) {
  KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline, session_.OpenPipeline());
  std::deque<std::future<client::Result<client::GetAnswer>>> underway;
  Stopwatch waited;
  for (size_t next = 0; next < keys.size();) {
    const client::ReadOptions options{.timeout = parts_.CallTimeout()};
    // Reads that are sent together share messages.
    const size_t wanted = underway.empty() ? std::min(MostUnderway(), keys.size() - next) : 0;
    while (underway.size() < wanted) {
      underway.push_back(pipeline->Get(keys[next + underway.size()], options));
    }
    auto answer = underway.front().get();
    underway.pop_front();
    if (!answer.ok() && answer.error().reason != Reason::kKeyTooLarge) {
      underway.clear();
      answered_ = 0;
      KVD_RETURN_IF_ERROR(parts_.Pause(keys[next], answer.error(), waited.Elapsed()));
      continue;
    }
    client::KeyRoot state = answer.ok() ? StateOfAnswer(*std::move(answer)) : client::KeyRoot{};
    ++answered_;
    largest_value_bytes_ = std::max(largest_value_bytes_, state.value.size());
    KVD_RETURN_IF_ERROR(visit(next++, std::move(state)));
    waited = {};
  }
  return Ok();
}

// The sizes of values are not known beforehand, so the number grows only as small ones arrive.
size_t KeyStateReader::MostUnderway() const {
  return std::clamp(std::min(answered_, kStateBytesUnderway / largest_value_bytes_),
                    kFewestStateReads, kMostStateReads);
}

client::KeyRoot StateOf(const client::ScanEntry& entry) {
  return {.version = entry.version,
          .value = entry.has_parts ? entry.root : entry.value,
          .expires_at = entry.expires ? entry.expires->at : 0,
          .parts = entry.has_parts ? 1U : 0U};
}

}  // namespace kvd::kvctl
