#include "server/resp/pubsub/roster.h"

#include <algorithm>

#include "common/bytes.h"
#include "common/reserved_keys.h"

namespace kvd::resp {
namespace {

constexpr std::string_view kRosterInfix = "roster:";

// The layout is a format u8, and for each topic: kind u8 | subscribers u32 | length u32 | name. A
// roster that would be too large is empty.
constexpr uint8_t kRosterFormat = 1;

// The rest after a write, which limits what changing subscriptions cost the cluster.
constexpr Duration kRosterRest = std::chrono::milliseconds(20);
constexpr Duration kRosterRestPerByte = std::chrono::microseconds(4);

std::string RosterKeyOf(std::string_view node) {
  return std::string(kMessagePrefix).append(kRosterInfix).append(node);
}

std::string EncodeRoster(const Audience& audience, uint64_t max_bytes) {
  ByteWriter out;
  out.U8(kRosterFormat);
  for (const TopicKind kind : kTopicKinds) {
    for (const auto& [name, group] : audience.groups(kind)) {
      out.U8(static_cast<uint8_t>(kind))
          .U32(static_cast<uint32_t>(group.clients.size()))
          .String(name);
      if (out.bytes().size() > max_bytes) return {};
    }
  }
  return out.Take();
}

bool AddRoster(std::string_view roster, TopicKind wanted, Roster::Counts& counts) {
  ByteReader in(roster);
  if (in.U8() != kRosterFormat) return false;
  while (!in.exhausted()) {
    const auto kind = in.U8();
    const auto subscribers = in.U32();
    const auto name = in.String();
    if (!subscribers || !name) return false;
    if (kind == static_cast<uint8_t>(wanted)) counts[*name] += *subscribers;
  }
  return true;
}

}  // namespace

bool Roster::IsKey(std::string_view key) {
  return IsMessageKey(key) && key.substr(kMessagePrefix.size()).starts_with(kRosterInfix);
}

void Roster::SetNodes(std::string self, std::vector<std::string> others) {
  self_ = std::move(self);
  others_ = std::move(others);
}

void Roster::Update() {
  if (is_storing_ || others_.empty()) return;
  if (audience_.changes() != stored_changes_ || backend_.Now() >= renew_at_) Store();
}

void Roster::Store() {
  is_storing_ = true;
  stored_changes_ = audience_.changes();
  renew_at_ = audience_.empty() ? Instant::max() : backend_.Now() + kLastsFor / 3;
  // All rosters must fit one read.
  const auto most = std::min<uint64_t>({config::kMiB, backend_.settings().limits.max_value_bytes,
                                        node::kMaxReadBytes / others_.size()});
  node::KeyWrite write{.key = RosterKeyOf(self_), .value = EncodeRoster(audience_, most)};
  write.lifetime = {partition::Lifetime::Kind::kTtl,
                    static_cast<uint64_t>(Milliseconds(kLastsFor))};
  const auto bytes = static_cast<int64_t>(write.value.empty() ? most : write.value.size());
  backend_.Ask(std::nullopt, node::Command{.mutation = std::move(write)},
               [this, bytes](const node::Result&) {
                 backend_.After(kRosterRest + bytes * kRosterRestPerByte, [this] {
                   is_storing_ = false;
                   Update();
                 });
               });
}

void Roster::Count(TopicKind kind, Counted counted) {
  if (others_.empty()) return counted(Sum(kind, {}));
  node::AtomicRead read;
  for (const std::string& other : others_) read.keys.push_back(RosterKeyOf(other));
  std::ranges::sort(read.keys);
  backend_.Ask(std::nullopt, std::move(read),
               [this, kind, counted = std::move(counted)](const node::Result& result) mutable {
                 if (const auto* refusal = std::get_if<Refusal>(&result))
                   return counted(ErrorOf(*refusal));
                 counted(Sum(kind, std::get<node::Values>(result)));
               });
}

std::variant<Roster::Counts, Reply> Roster::Sum(TopicKind kind, const node::Values& rosters) const {
  Counts counts;
  for (const auto& [name, group] : audience_.groups(kind))
    counts.emplace_hint(counts.end(), name, group.clients.size());
  for (const node::Found& roster : rosters.values) {
    if (roster.version == 0 || AddRoster(roster.value, kind, counts)) continue;
    return Reply::Error(
        "ERR another node has too many channels to report them; INFO counts those of each node");
  }
  return counts;
}

}  // namespace kvd::resp
