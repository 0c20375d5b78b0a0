#include "client/engine/write_ids.h"

#include <utility>

namespace kvd::client {

WriteIds::WriteIds(std::function<uint64_t()> draw) : draw_(std::move(draw)) {}

RequestId WriteIds::Begin() {
  if (!client_) client_ = draw_();
  const uint64_t sequence = first_ + is_finished_.size();
  is_finished_.push_back(false);
  return {.client = *client_, .sequence = sequence, .done_below = first_};
}

void WriteIds::Finish(const RequestId& id) {
  if (id.client != client_ || id.sequence < first_) return;
  is_finished_[id.sequence - first_] = true;
  while (!is_finished_.empty() && is_finished_.front()) {
    is_finished_.pop_front();
    ++first_;
  }
}

void WriteIds::Abandon(const RequestId& id) {
  if (id.client != client_) return;
  client_.reset();
  first_ = 1;
  is_finished_.clear();
}

}  // namespace kvd::client
