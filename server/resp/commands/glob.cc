#include "server/resp/commands/glob.h"

#include <algorithm>
#include <cstdint>

namespace kvd::resp {
namespace {

using ByteSet = std::bitset<256>;

// REQUIRES, for both: `rest` is not empty.
uint8_t TakeLiteral(std::string_view& rest) {
  if (rest.front() == '\\' && rest.size() > 1) rest.remove_prefix(1);
  const auto byte = static_cast<uint8_t>(rest.front());
  rest.remove_prefix(1);
  return byte;
}

// Takes the part of a pattern that matches one byte.
ByteSet TakePlace(std::string_view& rest) {
  const auto take = [&](char c) {
    const bool is_next = rest.starts_with(c);
    rest.remove_prefix(is_next ? 1 : 0);
    return is_next;
  };
  if (take('?')) return ByteSet().set();
  if (!take('[')) return ByteSet().set(TakeLiteral(rest));
  const bool is_negated = take('^');
  ByteSet bytes;
  while (!rest.empty() && !take(']')) {
    const uint8_t from = TakeLiteral(rest);
    const uint8_t to = rest.size() > 1 && take('-') ? TakeLiteral(rest) : from;
    bytes |= (ByteSet().set() >> (255 - std::max(from, to) + std::min(from, to)))
             << std::min(from, to);
  }
  return is_negated ? ~bytes : bytes;
}

}  // namespace

std::optional<Glob> Glob::Compile(std::string_view pattern) {
  constexpr std::string_view kWildcards = "*?[";
  constexpr size_t kMaxBytes = size_t{16} << 10U;
  if (pattern.size() > kMaxBytes) return std::nullopt;
  Glob glob;
  while (!pattern.empty() && kWildcards.find(pattern.front()) == std::string_view::npos) {
    glob.prefix_ += static_cast<char>(TakeLiteral(pattern));
  }
  while (!pattern.empty()) {
    if (pattern.front() == '*') {
      glob.before_star_.set(glob.places_);
      pattern.remove_prefix(1);
      continue;
    }
    if (++glob.places_ > kMaxPlaces) return std::nullopt;
    const ByteSet bytes = TakePlace(pattern);
    for (size_t byte = 0; byte < bytes.size(); ++byte) {
      glob.reached_by_[byte][glob.places_] = bytes[byte];
    }
  }
  return glob;
}

bool Glob::Matches(std::string_view text) const {
  return StatesAfter(text)[places_];
}

bool Glob::MayBeginWith(std::string_view start) const {
  return prefix_.starts_with(start) || StatesAfter(start).any();
}

Glob::States Glob::StatesAfter(std::string_view text) const {
  if (!text.starts_with(prefix_)) return {};
  States states(1);
  for (const char byte : text.substr(prefix_.size())) {
    states = ((states << 1) & reached_by_[static_cast<uint8_t>(byte)]) | (states & before_star_);
  }
  return states;
}

}  // namespace kvd::resp
