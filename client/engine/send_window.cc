#include "client/engine/send_window.h"

#include <algorithm>

#include "common/check.h"

namespace kvd::client {
namespace {

constexpr size_t kSmallestWindow = size_t{256} << 10U;
constexpr size_t kLargestWindow = size_t{32} << 20U;
constexpr Duration kQuickWithin = std::chrono::milliseconds(200);
constexpr Duration kMostExtraDelay = std::chrono::milliseconds(500);
constexpr Duration kLongestLoss = std::chrono::seconds(10);

}  // namespace

SendWindow::Feedback SendWindow::FeedbackOf(const Error& error) {
  return error.kind == ErrorKind::kOutcomeUnknown || error.reason == Reason::kOverloaded
             ? Feedback::kCongested
             : Feedback::kNone;
}

bool SendWindow::Enter(const Write& write, Instant now) {
  if (waiting_.empty() && Fits(write.bytes)) {
    Admit(write, now);
    return true;
  }
  write.is_unanswered ? waiting_.push_front(write) : waiting_.push_back(write);
  return false;
}

std::optional<uint64_t> SendWindow::AdmitNext(Instant now) {
  if (waiting_.empty()) return std::nullopt;
  const auto is_late = [&](const Write& write) {
    return write.deadline < now + 2 * ExpectedTime(in_flight_ + write.bytes);
  };
  const bool in_order = !is_late(waiting_.front());
  const Write next = in_order ? waiting_.front() : waiting_.back();
  if (!Fits(next.bytes) || (in_flight_ > 0 && is_late(next))) return std::nullopt;
  in_order ? waiting_.pop_front() : waiting_.pop_back();
  Admit(next, now);
  return next.tag;
}

void SendWindow::Leave(uint64_t tag, Feedback feedback, Instant now) {
  if (const auto write = admitted_.extract(tag)) {
    in_flight_ -= write.mapped().bytes;
    if (feedback == Feedback::kAnswered) OnAnswered(write.mapped(), now);
    if (feedback == Feedback::kCongested) OnCongested(write.mapped(), now);
    return;
  }
  const auto found = std::ranges::find(waiting_, tag, &Write::tag);
  KVD_CHECK(found != waiting_.end(), "only a write that has entered leaves");
  waiting_.erase(found);
}

Duration SendWindow::delay() const {
  if (in_flight_ == 0) return Duration::zero();
  return std::min(ExpectedTime(in_flight_), write_time_ + kMostExtraDelay);
}

Duration SendWindow::ExpectedTime(size_t load) const {
  const double factor = static_cast<double>(load) / static_cast<double>(usual_load_);
  return std::chrono::duration_cast<Duration>(write_time_ * std::max(1.0, factor));
}

void SendWindow::Admit(const Write& write, Instant now) {
  in_flight_ += write.bytes;
  admitted_[write.tag] = {.bytes = write.bytes, .load = in_flight_, .at = now};
}

void SendWindow::OnAnswered(const Admitted& write, Instant now) {
  const Duration took = now - write.at;
  write_time_ = shortest_ ? (3 * write_time_ + took) / 4 : took;
  usual_load_ = shortest_ ? (3 * usual_load_ + write.load) / 4 : write.load;
  shortest_ = std::min(shortest_.value_or(took), took);
  if (!waiting_.empty() && took <= *shortest_ + kQuickWithin) {
    size_ = std::min(size_ + write.bytes / 4, kLargestWindow);
  }
}

void SendWindow::OnCongested(const Admitted& write, Instant now) {
  if (write.at < halved_at_) return;
  size_ = std::max(size_ / 2, kSmallestWindow);
  write_time_ = std::max(write_time_, std::min<Duration>(now - write.at, kLongestLoss));
  shortest_.reset();
  halved_at_ = now;
}

}  // namespace kvd::client
