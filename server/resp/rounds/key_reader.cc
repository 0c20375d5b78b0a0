#include "server/resp/rounds/key_reader.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

namespace kvd::resp {

void KeyReader::Begin(std::span<const std::string_view> keys, Extent extent) {
  reads_ = 0;
  Add(keys, extent);
}

void KeyReader::Add(std::span<const std::string_view> keys, Extent extent) {
  wanted_ = keys;
  omits_values_ = extent != Extent::kValue;
  part_size_ = node::kMaxPortItems;
}

std::span<const std::string_view> KeyReader::part() const {
  return wanted_.first(std::min(wanted_.size(), part_size_));
}

ValueCache::Entry KeyReader::CopyOf(std::string_view key) {
  const auto loaded = table_.slots().find(key);
  if (loaded != table_.slots().end() && loaded->second.version != 0 && !loaded->second.is_noted) {
    return {loaded->second.version, loaded->second.stored};
  }
  return cache_.Find(key);
}

node::Operation KeyReader::Next() {
  const auto keys = part();
  copies_.clear();
  for (size_t i = 0; i < keys.size() && !omits_values_; ++i) {
    ValueCache::Entry copy = CopyOf(keys[i]);
    if (copy.version == 0) continue;
    copies_.resize(keys.size());
    copies_[i] = std::move(copy);
  }
  if (keys.size() == 1 && !reservation_.is_wanted()) {
    node::Get get{.key = std::string(keys.front()),
                  .omit_value = omits_values_,
                  .cached = copies_.empty() ? 0 : copies_.front().version};
    get.accepts_parts = true;
    return get;
  }
  node::AtomicRead read{{keys.begin(), keys.end()}, omits_values_};
  read.accepts_parts = true;
  reservation_.Prepare(read);
  for (const ValueCache::Entry& copy : copies_) read.cached.push_back(copy.version);
  return read;
}

void KeyReader::Take(node::Result result) {
  const auto keys = part();
  const bool was_small = DataBytesOf(result) < node::kMaxReadBytes / 2;
  if (auto* read = std::get_if<node::Values>(&result)) {
    reservation_.OnRead(keys, *read);
    for (size_t i = 0; i < keys.size(); ++i) Load(i, std::move(read->values[i]));
  } else {
    auto* found = std::get_if<node::Found>(&result);
    Load(0, found != nullptr ? std::move(*found) : node::Found());
  }
  ++reads_;
  copies_.clear();
  wanted_ = wanted_.subspan(keys.size());
  if (was_small) part_size_ = std::min(2 * part_size_, node::kMaxPortItems);
}

void KeyReader::Load(size_t place, node::Found found) {
  Value value;
  if (!copies_.empty() && copies_[place].version == found.version) {
    value = std::move(copies_[place].value);
  } else if (found.version != 0 && !omits_values_) {
    value = Value(std::move(found.value));
  }
  table_.Load(wanted_[place], found, std::move(value));
}

bool KeyReader::Split() {
  part_size_ = part().size() / 2;
  return part_size_ > 0;
}

}  // namespace kvd::resp
