#include "config/cluster_id.h"

#include <fmt/format.h>

#include "config/parse.h"
#include "config/yaml_tree.h"

namespace kvd::config {
namespace {

// The byte offset of `place` in `text`; nullopt if it is outside the text.
std::optional<size_t> OffsetOf(std::string_view text, const Place& place) {
  size_t line = 0;
  for (uint32_t number = 1; number < place.line; ++number) {
    const size_t end = text.find('\n', line);
    if (end == std::string_view::npos) return std::nullopt;
    line = end + 1;
  }
  const size_t offset = line + place.column - 1;
  return offset < text.size() ? std::optional(offset) : std::nullopt;
}

// Inserts `entry` before the first key of `map`, keeping the map's style and indentation.
std::optional<std::string> WithFirstKey(std::string text, const YamlNode& map,
                                        const std::string& entry) {
  const auto begin = OffsetOf(text, map.place);
  const auto first = OffsetOf(text, map.keys.front().place);
  if (!begin || !first) return std::nullopt;
  const std::string between =
      text[*begin] == '{' ? ", " : "\n" + std::string(map.keys.front().place.column - 1, ' ');
  return text.insert(*first, entry + between);
}

}  // namespace

std::optional<std::string> WithClusterId(std::string_view text, const Uuid& id) {
  const auto parsed = Parse(text, {.joins = true});
  if (!parsed.file) return std::nullopt;
  const YamlTree tree = ReadYaml(text);
  const YamlNode* cluster = tree.root->Find("cluster");
  if (cluster == nullptr || cluster->keys.empty()) return std::nullopt;
  const std::string value = fmt::format("\"{}\"", id.ToString());
  std::optional<std::string> changed;
  if (const YamlNode* old = cluster->Find("id")) {
    if (const auto at = OffsetOf(text, old->place)) {
      changed = std::string(text).replace(*at, old->length, value);
    }
  } else {
    changed = WithFirstKey(std::string(text), *cluster, "id: " + value);
  }
  // Parse the result again, so that a bad edit never replaces the user's file.
  const auto after = changed ? Parse(*changed).file : std::nullopt;
  return after && after->cluster.id == id ? changed : std::nullopt;
}

}  // namespace kvd::config
