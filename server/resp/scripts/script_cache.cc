#include "server/resp/scripts/script_cache.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"

namespace kvd::resp {
namespace {

constexpr size_t kBytesPerScript = 256;  // About what a script takes beside its source.

}  // namespace

std::string Sha1Of(std::string_view bytes) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

std::string ScriptCache::Add(const std::string& owner, std::string_view source) {
  std::string sha1 = Sha1Of(source);
  const SharedScript known = Find(sha1);
  Add(owner,
      known ? known : std::make_shared<const ScriptText>(ScriptText{sha1, std::string(source)}));
  return sha1;
}

void ScriptCache::Add(const std::string& owner, const SharedScript& script) {
  Entry& entry = scripts_[script->sha1];
  if (entry.owners.empty()) entry.script = script;
  Share& share = shares_[owner];
  if (absl::c_linear_search(entry.owners, &share)) return;
  entry.owners.push_back(&share);
  share.oldest_first.push_back(entry.script);
  share.bytes += kBytesPerScript + script->source.size();
  bytes_ += kBytesPerScript + script->source.size();
  while (share.bytes > kMaxBytesPerOwner) DropOldest(shares_.find(owner));
  const auto bytes_of = [](const auto& one) { return one.second.bytes; };
  while (bytes_ > kMaxBytes) DropOldest(std::ranges::max_element(shares_, {}, bytes_of));
}

void ScriptCache::Flush(const std::string& owner) {
  while (shares_.contains(owner)) DropOldest(shares_.find(owner));
}

void ScriptCache::Drop(const std::set<std::string>& sha1s) {
  ScriptCache rest;
  for (const auto& [owner, share] : shares_) {
    for (const SharedScript& script : share.oldest_first) {
      if (!sha1s.contains(script->sha1)) rest.Add(owner, script);
    }
  }
  *this = std::move(rest);
}

void ScriptCache::DropOldest(Shares::iterator of) {
  Share& share = of->second;
  Entry& entry = scripts_.at(share.oldest_first.front()->sha1);
  share.bytes -= kBytesPerScript + entry.script->source.size();
  bytes_ -= kBytesPerScript + entry.script->source.size();
  entry.owners.erase(std::ranges::find(entry.owners, &share));
  if (entry.owners.empty()) scripts_.erase(share.oldest_first.front()->sha1);
  share.oldest_first.pop_front();
  if (share.oldest_first.empty()) shares_.erase(of);
}

SharedScript ScriptCache::Find(std::string_view sha1) const {
  const auto found = scripts_.find(absl::AsciiStrToLower({sha1.data(), sha1.size()}));
  return found == scripts_.end() ? nullptr : found->second.script;
}

}  // namespace kvd::resp
