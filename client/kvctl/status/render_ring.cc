#include "client/kvctl/status/render_ring.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <nlohmann/json.hpp>
#include <vector>

#include "client/formats/encoding.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/health/ownership.h"
#include "client/kvctl/health/preference.h"
#include "client/kvctl/status/render_status.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::kvctl {
namespace {

using client::Group;
using client::Ring;
using client::RingNode;
using client::RingPartition;
using nlohmann::ordered_json;

constexpr size_t kMovingShown = 8;

struct Share {
  size_t owned = 0;
  size_t replicas = 0;
};

std::vector<Share> SharesOf(const Ring& ring) {
  std::vector<Share> shares(ring.nodes.size());
  for (const RingPartition& partition : ring.partitions) {
    if (HasKnownOwner(ring, partition)) ++shares[partition.owner].owned;
    for (const uint32_t replica : partition.replicas) ++shares[replica].replicas;
  }
  return shares;
}

std::string Strip(const Ring& ring, bool colour) {
  const size_t letters = NodeLetters(0, ring.nodes.size()).size();
  const size_t per_line = letters == 1 ? 64 : 32 / (letters - 1);
  const size_t label = std::max<size_t>(3, std::to_string(ring.partitions.size() - 1).size());
  std::string out;
  for (size_t p = 0; p < ring.partitions.size(); ++p) {
    if (p % per_line == 0) out += fmt::format("{}{:>{}} ", p == 0 ? "" : "\n", p, label);
    if (letters > 1 && p % per_line != 0) out += ' ';
    const RingPartition& partition = ring.partitions[p];
    if (HasKnownOwner(ring, partition)) {
      out += PaintNth(NodeLetters(partition.owner, ring.nodes.size()), partition.owner, colour);
    } else if (partition.leaderless) {
      out += Paint(std::string(letters, '-'), Tint::kRed, colour);
    } else {
      out.append(letters, '?');
    }
  }
  return out + "\n";
}

std::string MemberTable(const Ring& ring, bool colour, size_t columns) {
  Table table;
  table.AddColumns({"NODE", "STATE", "ADDRESS", "ZONE"});
  table.AddColumns({"SHARE", "OWNS", "REPLICAS"}, Table::Align::kRight);
  table.AddColumns({"MAP"});
  const std::vector<Share> shares = SharesOf(ring);
  for (size_t i = 0; i < ring.nodes.size(); ++i) {
    const RingNode& node = ring.nodes[i];
    const double percent =
        100.0 * static_cast<double>(shares[i].owned) / static_cast<double>(ring.partitions.size());
    table.AddRow({{node.name},
                  {StateText(node.state, node.silent), TintOf(node.state)},
                  {node.address},
                  {node.zone},
                  {fmt::format("{:.1f}%", percent)},
                  {std::to_string(shares[i].owned)},
                  {std::to_string(shares[i].replicas)},
                  {NodeLetters(i, ring.nodes.size())}});
  }
  table.Fit(columns, {"REPLICAS", "OWNS"});
  return table.Render(colour);
}

std::string MapTitle(const Ring& ring) {
  const bool has_orphans = std::ranges::any_of(ring.partitions, &RingPartition::leaderless);
  const bool has_unknown = std::ranges::any_of(
      ring.partitions, [&](const RingPartition& each) { return HasUnknownOwner(ring, each); });
  return fmt::format(
      "A key hashes to one of {}. {}\n{}", Plural(ring.partitions.size(), "partition"),
      has_orphans ? "Its letter is its owner, - is none:" : "Each is shown by its owner's letter:",
      has_unknown ? "(? is served, by an owner that the node asked does not know or reach)\n" : "");
}

// The owner, then the other replicas in ring order.
std::vector<uint32_t> HoldersOf(const RingPartition& partition) {
  std::vector<uint32_t> holders{partition.owner};
  for (const uint32_t replica : partition.replicas) {
    if (replica != partition.owner) holders.push_back(replica);
  }
  return holders;
}

std::vector<std::string> NamesOf(const Ring& ring, const std::vector<uint32_t>& positions) {
  std::vector<std::string> names;
  for (const uint32_t position : positions) names.push_back(Visible(ring.nodes[position].name));
  return names;
}

ordered_json CopyObject(const Group::Copy& copy) {
  constexpr std::array kRoles = {"voter", "learner", "missing", "unknown"};
  ordered_json object;
  object["node"] = Visible(copy.node);
  object["role"] = kRoles[static_cast<size_t>(copy.role)];
  object["wished"] = copy.wished;
  object["active"] = copy.active;
  object["behind"] = copy.behind;
  return object;
}

template <typename Fits>
std::vector<std::string> CopiesWhere(const Group& group, const Fits& fits) {
  std::vector<std::string> names;
  for (const Group::Copy& copy : group.copies) {
    if (fits(copy)) names.push_back(Visible(copy.node));
  }
  return names;
}

std::vector<std::string> VotersOf(const Group& group) {
  return CopiesWhere(group,
                     [](const Group::Copy& copy) { return copy.role == Group::Role::kVoter; });
}

std::vector<std::string> LearnersOf(const Group& group) {
  return CopiesWhere(group,
                     [](const Group::Copy& copy) { return copy.role == Group::Role::kLearner; });
}

// A group's partition, actual and desired members, and why: "12  n1 n2 n3 -> n1 n2 n4  REASON".
std::string MovingLine(const Group& group) {
  const std::vector<std::string> desired =
      CopiesWhere(group, [](const Group::Copy& copy) { return copy.wished; });
  std::string line = fmt::format(
      "{:>5}  {} -> {}", group.partition.value,
      group.owner.empty() ? "no owner reports" : fmt::format("{}", fmt::join(VotersOf(group), " ")),
      fmt::join(desired, " "));
  if (!group.reason.empty()) line += "   " + Visible(group.reason);
  return line + "\n";
}

std::string MovingLines(const std::vector<Group>& moving, size_t partitions) {
  if (moving.empty()) return "";
  std::string out =
      fmt::format("{} of {} not as desired yet:\n", moving.size(), Plural(partitions, "partition"));
  for (size_t i = 0; i < std::min(moving.size(), kMovingShown); ++i) out += MovingLine(moving[i]);
  if (moving.size() > kMovingShown) {
    out += fmt::format("       and {} more: kvctl ring -o json\n", moving.size() - kMovingShown);
  }
  return out;
}

// The label for a replica's role. `copy` is null if the owner has not reported the replica.
std::string RoleOf(const Group::Copy* copy) {
  if (copy == nullptr || copy->role == Group::Role::kVoter) {
    return copy != nullptr && !copy->wished ? "leaving" : "replica";
  }
  if (copy->role == Group::Role::kLearner) return "learner";
  return copy->role == Group::Role::kMissing ? "missing" : "replica";
}

std::string LagOf(const Group::Copy* copy) {
  if (copy == nullptr || copy->behind == 0 || copy->role == Group::Role::kMissing) return "";
  return fmt::format("  {} {} behind", copy->behind, copy->behind == 1 ? "entry" : "entries");
}

const Group::Copy* CopyOn(const std::optional<Group>& group, const std::string& node) {
  if (!group || group->owner.empty()) return nullptr;
  const auto it = std::ranges::find(group->copies, node, &Group::Copy::node);
  return it != group->copies.end() ? &*it : nullptr;
}

// The nodes that still have a replica although the ring no longer lists them.
std::vector<uint32_t> Leaving(const Ring& ring, const std::optional<Group>& group,
                              const std::vector<uint32_t>& holders) {
  std::vector<uint32_t> leaving;
  for (uint32_t i = 0; i < ring.nodes.size(); ++i) {
    if (std::ranges::find(holders, i) != holders.end()) continue;
    if (CopyOn(group, ring.nodes[i].name) != nullptr) leaving.push_back(i);
  }
  return leaving;
}

ordered_json PartitionObject(const Ring& ring, uint32_t number) {
  const RingPartition& partition = ring.partitions[number];
  ordered_json object;
  object["partition"] = number;
  object["owner"] = HasKnownOwner(ring, partition) ? Visible(ring.nodes[partition.owner].name) : "";
  if (HasUnknownOwner(ring, partition)) object["owner_unknown"] = true;
  object["term"] = partition.term;
  object["replicas"] = NamesOf(ring, partition.replicas);
  object["epoch"] = ring.epoch.value;
  AddPreference(ring.preference, object);
  return object;
}

}  // namespace

std::string NodeLetters(size_t position, size_t nodes) {
  if (nodes <= 52) {
    return std::string(1, static_cast<char>(position < 26 ? 'A' + position : 'a' + position - 26));
  }
  size_t width = 2;
  for (size_t names = 26UL * 26; names < nodes; names *= 26) ++width;
  std::string letters(width, 'A');
  for (size_t i = width; i-- > 0; position /= 26) {
    letters[i] = static_cast<char>('A' + position % 26);
  }
  return letters;
}

std::string RingPicture(const Ring& ring, bool colour, const std::vector<Group>& moving,
                        size_t columns) {
  std::string title = fmt::format("cluster {}   {}   {} of each key   epoch {}\n",
                                  Visible(ring.cluster), Plural(ring.nodes.size(), "node"),
                                  Plural(ring.replication, "replica"), ring.epoch.value);
  if (ring.preference.is_set())
    title += "preferred owner: " + Visible(ring.preference.ToString()) + "\n";
  return title + "\n" + MemberTable(ring, colour, columns) + "\n" + MapTitle(ring) +
         Strip(ring, colour) + MovingLines(moving, ring.partitions.size());
}

std::string RingTable(const Ring& ring, bool colour) {
  Table table;
  table.AddColumns({"PARTITION"}, Table::Align::kRight);
  table.AddColumns({"OWNER", "STATE"});
  table.AddColumns({"TERM"}, Table::Align::kRight);
  table.AddColumns({"REPLICAS"});
  for (size_t i = 0; i < ring.partitions.size(); ++i) {
    const RingPartition& partition = ring.partitions[i];
    const RingNode& owner = ring.nodes[partition.owner];
    const bool is_owned = HasKnownOwner(ring, partition);
    Table::Cell state{"owner unknown", Tint::kYellow};
    if (partition.leaderless) state = {"no owner", Tint::kRed};
    if (is_owned) state = {StateText(owner.state, owner.silent), TintOf(owner.state)};
    table.AddRow({{std::to_string(i)},
                  {is_owned ? owner.name : ""},
                  state,
                  {partition.term == 0 ? "" : std::to_string(partition.term)},
                  {fmt::format("{}", fmt::join(NamesOf(ring, partition.replicas), " "))}});
  }
  return table.Render(colour);
}

std::string RingJson(const Ring& ring, const std::vector<Group>& moving) {
  std::string out;
  for (uint32_t i = 0; i < ring.partitions.size(); ++i) {
    ordered_json object = PartitionObject(ring, i);
    const auto group = std::ranges::find(moving, PartitionId{i}, &Group::partition);
    if (group != moving.end()) {
      object["actual"] = VotersOf(*group);
      object["learners"] = LearnersOf(*group);
      object["reason"] = Visible(group->reason);
    }
    out += object.dump() + "\n";
  }
  return out;
}

std::string KeyPlace(const Ring& ring, std::string_view key, bool colour,
                     const std::optional<Group>& group) {
  const uint32_t number = ring.key_placement().PartitionOf(key).value;
  const auto tag = ring.key_placement().TagOf(key);
  std::string out =
      fmt::format("key {}{}   hash 0x{:016x}   partition {}\n", KeyInField(key),
                  tag ? "   tag " + KeyInField(*tag) : "", Hash64(tag.value_or(key)), number);
  if (!tag && KeyTagOf(key))
    out += "  the whole key is hashed: this cluster was founded without key tags\n";
  const RingPartition& partition = ring.partitions[number];
  std::vector<uint32_t> holders = HoldersOf(partition);
  std::ranges::copy(Leaving(ring, group, holders), std::back_inserter(holders));
  size_t name_width = 0;
  size_t address_width = 0;
  for (const uint32_t holder : holders) {
    name_width = std::max(name_width, ring.nodes[holder].name.size());
    address_width = std::max(address_width, ring.nodes[holder].address.size());
  }
  for (const uint32_t holder : holders) {
    const RingNode& node = ring.nodes[holder];
    const Group::Copy* copy = CopyOn(group, node.name);
    const bool owns = holder == partition.owner && HasKnownOwner(ring, partition);
    out += fmt::format("  {:<{}}  {:<{}}  {:<7}  {}{}\n", Visible(node.name), name_width,
                       Visible(node.address), address_width, owns ? "owner" : RoleOf(copy),
                       Paint(StateText(node.state, node.silent), TintOf(node.state), colour),
                       LagOf(copy));
  }
  if (partition.leaderless) out += "  no owner: the key is not served\n";
  if (group && !group->reason.empty()) out += fmt::format("  {}\n", Visible(group->reason));
  return out;
}

std::string KeyPlaceJson(const Ring& ring, std::string_view key,
                         const std::optional<Group>& group) {
  const uint32_t number = ring.key_placement().PartitionOf(key).value;
  const auto tag = ring.key_placement().TagOf(key);
  const RingNode& owner = ring.nodes[ring.partitions[number].owner];
  const bool text = IsUtf8(key);
  ordered_json object = KeyObject(key);
  if (tag) object["tag"] = text ? std::string(*tag) : formats::ToBase64(*tag);
  object["hash"] = fmt::format("0x{:016x}", Hash64(tag.value_or(key)));
  object.update(PartitionObject(ring, number));
  object["owner_address"] = Visible(owner.address);
  object["owner_state"] = client::StateName(owner.state);
  if (group) {
    object["copies"] = ordered_json::array();
    for (const Group::Copy& copy : group->copies) object["copies"].push_back(CopyObject(copy));
    object["bytes"] = group->bytes;
    object["keys"] = group->keys;
    object["reason"] = Visible(group->reason);
  }
  return object.dump() + "\n";
}

}  // namespace kvd::kvctl
