#include "tests/simulation/event_logs/log_follower.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <map>

#include "common/bytes.h"

namespace kvd::simulation {

void LogFollower::Stop() {
  stopped_ = true;
  Close();
}

void LogFollower::Open() {
  if (stopped_) return;
  Machine& machine = *machines_[random_.Below(machines_.size())];
  if (machine.process() == nullptr) return OpenLater();
  at_ = &machine;
  id_ = machine.process()->Watch(request_, [this](const auto& update) { OnUpdate(update); });
}

void LogFollower::OpenLater() {
  around_.world.After(std::chrono::milliseconds(random_.Between(50, 300)), [this] { Open(); });
}

void LogFollower::Close() {
  ++calls_;
  if (Machine* at = std::exchange(at_, nullptr)) at->process()->CloseWatch(id_);
}

void LogFollower::OnUpdate(const std::optional<node::WatchUpdate>& update) {
  if (!update) at_ = nullptr;
  if (update && update->end) {
    around_.world.Trace("follower", update->end->message);
    const Reason why = update->end->reason;
    if (why == Reason::kInternal || why == Reason::kBadRequest || why == Reason::kNotOwner) {
      around_.world.Fail(FailureKind::kWrong, "a follower is refused: " + update->end->message);
    }
  }
  // An update may also be lost with the connection.
  if (!update || update->end || (!around_.network.is_calm() && random_.Below(20) == 0)) {
    Close();
    return OpenLater();
  }
  request_.resume = update->token;
  TakeEvents(*update);
  ReadOn();
  around_.world.After(around_.network.DrawDelay(), [this, call = calls_] {
    if (calls_ == call) at_->process()->OnWatchSent(id_);
  });
}

void LogFollower::TakeEvents(const node::WatchUpdate& update) {
  std::map<std::string, std::string> puts;
  for (const auto& page : update.pages) {
    for (const node::WatchEvent& event : page->events) {
      if (event.kind == node::WatchEvent::Kind::kPut) puts[event.key] = std::string(event.value);
    }
  }
  const uint64_t counter = std::strtoull(puts[log()].c_str(), nullptr, 10);
  puts.erase(log());
  counter_ = std::max(counter_, counter);
  // An older event comes without its counter if it was touched.
  if (!puts.empty() && puts.rbegin()->first > KeyOfEvent(log(), counter_)) {
    around_.world.Fail(FailureKind::kWrong, "a watch reports the event " +
                                                Quoted(puts.rbegin()->first) +
                                                " without a counter that includes it");
  }
  while (!is_reading_ && puts.contains(KeyOfEvent(log(), position_ + 1))) {
    ++position_;
    readers_.OnEvent(log(), position_, puts.at(KeyOfEvent(log(), position_)));
  }
}

// After HISTORY_LOST it goes on at the position that the error names.
void LogFollower::ReadOn() {
  if (stopped_ || is_reading_ || position_ >= counter_) return;
  is_reading_ = true;
  const auto failed = [this](bool /*has_worked*/) {
    around_.world.After(std::chrono::milliseconds(200), [this] {
      is_reading_ = false;
      ReadOn();
    });
  };
  readers_.ReadPage(
      {.log = log(), .after = position_, .limit = static_cast<uint32_t>(random_.Below(20))}, failed,
      [this](LogReaders::Progress progress) {
        if (progress.last < position_) {
          around_.world.Fail(FailureKind::kWrong, "a follower's log ends before its position");
        }
        is_reading_ = false;
        position_ = progress.position;
        counter_ = std::max(counter_, progress.last);
        ReadOn();
      });
}

}  // namespace kvd::simulation
