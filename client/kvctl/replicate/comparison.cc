#include "client/kvctl/replicate/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>

#include "client/kvctl/cli/render_entry.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

// By this much a key may expire earlier in one cluster than in the other.
constexpr UnixMillis kExpirySlackMs = 5000;

bool IsAboutToExpire(const client::ScanEntry& entry, UnixMillis now) {
  return entry.expires && entry.expires->at <= now + kExpirySlackMs;
}

struct VerdictNames {
  std::string_view json;
  std::string_view text;
};

VerdictNames NamesOfVerdict(KeyVerdict verdict) {
  switch (verdict) {
    case KeyVerdict::kOnlyInSource:
      return {"only_in_source", "only in the source"};
    case KeyVerdict::kOnlyInTarget:
      return {"only_in_target", "only in the target"};
    case KeyVerdict::kOtherValue:
      return {"value", "another value"};
    case KeyVerdict::kOtherExpiry:
      return {"expiry", "another expiry time"};
    case KeyVerdict::kChanging:
      return {"changing", "still changing"};
    case KeyVerdict::kEqual:
    case KeyVerdict::kExpired:
      break;
  }
  return {"equal", "equal"};
}

}  // namespace

KeyVerdict JudgeKey(const EntryPair& pair, const ClusterTimes& now) {
  if (pair.is_equal()) return KeyVerdict::kEqual;
  if (pair.target == nullptr) {
    return IsAboutToExpire(*pair.source, now.source) ? KeyVerdict::kExpired
                                                     : KeyVerdict::kOnlyInSource;
  }
  if (pair.source == nullptr) {
    return IsAboutToExpire(*pair.target, now.target) ? KeyVerdict::kExpired
                                                     : KeyVerdict::kOnlyInTarget;
  }
  return pair.has_equal_values() ? KeyVerdict::kOtherExpiry : KeyVerdict::kOtherValue;
}

SuspectKey SuspectOf(const EntryPair& pair) {
  SuspectKey suspect{.key = pair.key()};
  if (pair.source != nullptr) {
    suspect.in_source = pair.source->version;
    suspect.value_bytes += pair.source->value.size() + pair.source->root.size();
  }
  if (pair.target != nullptr) {
    suspect.in_target = pair.target->version;
    suspect.value_bytes += pair.target->value.size() + pair.target->root.size();
  }
  return suspect;
}

KeyVerdict JudgeSuspect(const SuspectKey& suspect, const EntryPair& pair, const ClusterTimes& now) {
  const KeyVerdict verdict = JudgeKey(pair, now);
  if (verdict == KeyVerdict::kEqual || verdict == KeyVerdict::kExpired) return verdict;
  const SuspectKey again = SuspectOf(pair);
  const bool has_changed =
      again.in_source != suspect.in_source || again.in_target != suspect.in_target;
  return has_changed ? KeyVerdict::kChanging : verdict;
}

void Comparison::Add(const std::string& key, KeyVerdict verdict) {
  if (verdict == KeyVerdict::kEqual || verdict == KeyVerdict::kExpired) {
    ++(verdict == KeyVerdict::kEqual ? equal_ : expired_);
    return;
  }
  const bool is_changing = verdict == KeyVerdict::kChanging;
  const uint64_t place = is_changing ? different_ + changing_ : different_;
  ++(is_changing ? changing_ : different_);
  if (place >= kMostNamed) return;
  named_.emplace(named_.begin() + static_cast<std::ptrdiff_t>(place), key, verdict);
  named_.resize(std::min(named_.size(), kMostNamed));
}

ExitCode Comparison::exit_code() const {
  if (different_ != 0) return ExitCode::kDifferent;
  return changing_ != 0 ? ExitCode::kStillChanging : ExitCode::kDone;
}

std::string Comparison::Text() const {
  std::string text;
  for (const auto& [key, verdict] : named_) {
    text += fmt::format("{:<21}{}\n", NamesOfVerdict(verdict).text, ShowKey(key));
  }
  if (const uint64_t more = different_ + changing_ - named_.size(); more != 0) {
    text += fmt::format("and {} more\n", more);
  }
  const std::string all = Plural(keys(), "key");
  if (different_ != 0) {
    text += fmt::format("different: {} of {}", different_, all);
    if (changing_ != 0) text += fmt::format(", and {} still changing", changing_);
  } else if (changing_ != 0) {
    text += fmt::format("still changing: {} of {}", changing_, all);
  } else {
    text += "equal: " + Plural(equal_, "key");
  }
  if (expired_ != 0) text += fmt::format("; {} expired in one cluster", expired_);
  return text + "\n";
}

std::string Comparison::Json() const {
  auto named = nlohmann::ordered_json::array();
  for (const auto& [key, verdict] : named_) {
    named.emplace_back(KeyObject(key))["difference"] = NamesOfVerdict(verdict).json;
  }
  const char* result = different_ != 0 ? "different" : changing_ != 0 ? "changing" : "equal";
  const nlohmann::ordered_json object{{"result", result},        {"equal", equal_},
                                      {"different", different_}, {"changing", changing_},
                                      {"expired", expired_},     {"keys", named}};
  return object.dump() + "\n";
}

}  // namespace kvd::kvctl
