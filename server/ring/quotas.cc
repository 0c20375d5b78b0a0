#include "server/ring/quotas.h"

#include <algorithm>

#include "common/check.h"

namespace kvd::ring {
namespace {

// Shares replicas among zones as water fills connected vessels. At level L, a zone holds L replicas
// for each of its nodes, clamped to the minimum and maximum that the zone rule sets for the zone.
class Vessels {
 public:
  Vessels(const MemberTable& table, const ZoneRule& rule, uint32_t partitions)
      : members_(table), rule_(rule), partitions_(partitions) {}

  [[nodiscard]] uint64_t Content(ZoneIndex zone, uint64_t level) const {
    const uint64_t least = uint64_t{rule_.Low(zone)} * partitions_;
    const uint64_t most = uint64_t{rule_.High(zone)} * partitions_;
    return std::clamp(level * members_.MembersOf(zone).size(), least, most);
  }

  // The highest level at which the zones together hold at most total() replicas.
  [[nodiscard]] uint64_t FullLevel() const {
    uint64_t enough = 0;
    uint64_t too_high = uint64_t{partitions_} + 1;
    while (too_high - enough > 1) {
      const uint64_t level = enough + (too_high - enough) / 2;
      (Content(level) <= total() ? enough : too_high) = level;
    }
    return enough;
  }

  [[nodiscard]] uint64_t Content(uint64_t level) const {
    uint64_t sum = 0;
    for (ZoneIndex zone = 0; zone < members_.zones(); ++zone) sum += Content(zone, level);
    return sum;
  }

  [[nodiscard]] uint64_t total() const { return uint64_t{rule_.replicas()} * partitions_; }

 private:
  const MemberTable& members_;
  const ZoneRule& rule_;
  uint32_t partitions_;
};

// How many members of `zone` hold more than `share`.
uint64_t Holders(const MemberTable& table, ZoneIndex zone, uint64_t share,
                 std::span<const uint32_t> held) {
  const auto members = table.MembersOf(zone);
  return static_cast<uint64_t>(std::count_if(
      members.begin(), members.end(), [&](MemberIndex member) { return held[member] > share; }));
}

// Splits a zone's `total` replicas into even quotas. Members that hold the most get the remainder.
void Split(std::span<const MemberIndex> members, uint64_t total, std::span<const uint32_t> held,
           std::vector<uint32_t>& quotas) {
  std::vector<MemberIndex> order(members.begin(), members.end());
  std::stable_sort(order.begin(), order.end(),
                   [&](MemberIndex a, MemberIndex b) { return held[a] > held[b]; });
  const uint64_t share = total / order.size();
  const uint64_t larger = total % order.size();
  for (size_t i = 0; i < order.size(); ++i) {
    quotas[order[i]] = static_cast<uint32_t>(share + (i < larger ? 1 : 0));
  }
}

}  // namespace

Quotas::Quotas(const MemberTable& table, const ZoneRule& rule, uint32_t partitions,
               std::span<const uint32_t> held)
    : members_(table), quotas_(table.size()) {
  const Vessels vessels(table, rule, partitions);
  const uint64_t level = vessels.FullLevel();
  for (ZoneIndex zone = 0; zone < table.zones(); ++zone) {
    const uint64_t least = vessels.Content(zone, level);
    zones_.push_back({.least = least,
                      .most = vessels.Content(zone, level + 1),
                      .total = least,
                      .small = least / table.MembersOf(zone).size()});
  }
  uint64_t left = vessels.total() - vessels.Content(level);

  // Rounding down has left some replicas unassigned. Give them first to zones whose members already
  // hold more than the rounded quota, which saves moves, and then to any zone with room.
  for (ZoneIndex zone = 0; zone < table.zones(); ++zone) {
    Zone& z = zones_[zone];
    const uint64_t size = table.MembersOf(zone).size();
    const uint64_t useful = z.small * size + Holders(table, zone, z.small, held);
    const uint64_t limit = std::clamp(useful, z.total, z.most);
    const uint64_t more = std::min(left, limit - z.total);
    z.total += more;
    left -= more;
  }
  for (ZoneIndex zone = 0; left > 0; zone = (zone + 1) % table.zones()) {
    if (zones_[zone].total == zones_[zone].most) continue;
    ++zones_[zone].total;
    --left;
  }
  for (ZoneIndex zone = 0; zone < table.zones(); ++zone) {
    Split(table.MembersOf(zone), zones_[zone].total, held, quotas_);
  }
}

bool Quotas::Shiftable(MemberIndex from, MemberIndex to) const {
  const Zone& giver = zones_[members_.ZoneOf(from)];
  const Zone& taker = zones_[members_.ZoneOf(to)];
  if (quotas_[from] == giver.small || quotas_[to] > taker.small) return false;
  return &giver == &taker || (giver.total > giver.least && taker.total < taker.most);
}

void Quotas::Shift(MemberIndex from, MemberIndex to) {
  KVD_CHECK(Shiftable(from, to), "shares stay fair");
  --zones_[members_.ZoneOf(from)].total;
  ++zones_[members_.ZoneOf(to)].total;
  --quotas_[from];
  ++quotas_[to];
}

}  // namespace kvd::ring
