#include "tests/simulation/world/bulk_lane.h"

#include <utility>

namespace kvd::simulation {

bool BulkLane::HoldBack(node::Frame& frame) {
  envelope_ = frame.envelope;
  log_ = frame.log;
  if (!sorter_.HasBulkIn(frame)) return false;
  held_.push_back(sorter_.ExtractBulk(frame));
  return true;
}

void BulkLane::AddOldestTo(node::Frame& frame) {
  rpc::JoinBulk(std::move(held_.front()), frame);
  held_.pop_front();
  sorter_.ReleaseOrder();
  for (const node::Frame& each : held_) sorter_.KeepOrderOf(each.raft, each.forwards);
}

node::Frame BulkLane::EmptyFrame() const {
  node::Frame frame;
  frame.envelope = envelope_;
  frame.log = log_;
  return frame;
}

}  // namespace kvd::simulation
