#include "client/watch/watch_filter.h"

#include <algorithm>
#include <span>
#include <utility>

namespace kvd::client {
namespace {

// This byte marks the tokens of a strict watch until it has caught up.
constexpr char kFirstStateMark = '\0';

bool IsRestart(const WatchEvent& event) {
  return event.kind == WatchEvent::Kind::kRestart;
}

}  // namespace

std::string NodeToken(std::string token) {
  if (token.starts_with(kFirstStateMark)) token.erase(0, 1);
  return token;
}

WatchFilter::WatchFilter(const WatchedKeys& keys, const WatchOptions& options)
    : is_strict_(options.strict),
      tells_restarts_(options.restarts),
      has_caught_up_(!options.resume.empty() && !options.resume.starts_with(kFirstStateMark)) {
  const bool has_state = options.resume.empty() && !options.from_now;
  if (!tells_restarts_ && (has_state || keys.key)) known_.emplace();
  if (!has_state) unseen_key_ = keys.key;
}

std::optional<Error> WatchFilter::Check(const WatchUpdate& update) const {
  for (const WatchEvent& event : update.events) {
    if (is_strict_ && has_caught_up_ && (event.catching_up || IsRestart(event))) {
      return MergedChanges(event);
    }
    if (IsRestart(event) && !tells_restarts_ && !known_) {
      return UnknownDeletions(event,
                              "discard what you have of these keys and watch from the state, or "
                              "handle kRestart and set the option restarts");
    }
  }
  return std::nullopt;
}

void WatchFilter::Apply(WatchUpdate& update) {
  if (known_) Track(update.events);
  if (known_bytes_ > kMaxKnownKeyBytes) known_.reset();
  has_caught_up_ |= update.caught_up;
  if (is_strict_ && !has_caught_up_) update.token.insert(0, 1, kFirstStateMark);
}

void WatchFilter::Track(std::vector<WatchEvent>& events) {
  if (unseen_key_ && !events.empty()) {
    Note({.key = *std::exchange(unseen_key_, std::nullopt), .partition = events.front().partition});
  }
  if (std::ranges::none_of(events, IsRestart)) {
    for (const WatchEvent& event : events) Note(event);
    return;
  }
  std::vector<WatchEvent> told;
  for (std::span rest(events); !rest.empty(); rest = rest.subspan(1)) {
    WatchEvent& event = rest.front();
    if (!IsRestart(event)) {
      Note(told.emplace_back(std::move(event)));
      continue;
    }
    std::set<std::string> covered;
    for (auto [at, end] = CoveredBy(event, *known_); at != end; ++at) covered.insert(at->second);
    for (WatchEvent& deletion : DeletionsOf(event, std::move(covered), rest.subspan(1))) {
      Note(told.emplace_back(std::move(deletion)));
    }
  }
  events = std::move(told);
}

void WatchFilter::Note(const WatchEvent& event) {
  PartitionAndKey key{event.partition, event.key};
  if (event.kind != WatchEvent::Kind::kPut) {
    if (known_->erase(key) != 0) known_bytes_ -= BytesOfKnownKey(event.key);
  } else if (known_->insert(std::move(key)).second) {
    known_bytes_ += BytesOfKnownKey(event.key);
  }
}

}  // namespace kvd::client
