#include "tests/simulation/actors/value_cache.h"

#include <variant>

#include "server/partition/patch.h"

namespace kvd::simulation {

void ValueCache::Patch(partition::Mutation& mutation) {
  for (node::KeyWrite& write : mutation.writes) {
    const node::Found& cached = values_[write.key];
    const bool replaces = write.action == node::KeyWrite::Action::kPut && cached.version != 0 &&
                          write.if_version == cached.version;
    if (!replaces || random_.Below(3) == 0) continue;
    write.action = node::KeyWrite::Action::kPatch;
    write.value = partition::MakePatch(cached.value, write.value);
  }
}

std::vector<node::Found> ValueCache::NameVersions(node::Operation& operation) {
  std::vector<node::Found> named;
  const auto name = [&](const std::string& key) {
    return named.emplace_back(random_.Below(2) == 0 ? values_[key] : node::Found()).version;
  };
  if (auto* get = std::get_if<node::Get>(&operation)) get->cached = name(get->key);
  if (auto* read = std::get_if<node::AtomicRead>(&operation)) {
    for (const std::string& key : read->keys) read->cached.push_back(name(key));
  }
  return named;
}

bool ValueCache::Complete(const node::Operation& operation, const std::vector<node::Found>& named,
                          node::Result& result) {
  bool is_frugal = true;
  const auto complete = [&](const std::string& key, const node::Found& cached, node::Found& found) {
    if (found.version == cached.version) {
      is_frugal = is_frugal && found.value.empty();
      found.value = cached.value;
    }
    values_[key] = found;
  };
  if (auto* found = std::get_if<node::Found>(&result)) {
    complete(std::get<node::Get>(operation).key, named.front(), *found);
  } else if (auto* read = std::get_if<node::Values>(&result)) {
    const auto& keys = std::get<node::AtomicRead>(operation).keys;
    for (size_t i = 0; i < keys.size(); ++i) complete(keys[i], named[i], read->values[i]);
  }
  return is_frugal;
}

}  // namespace kvd::simulation
