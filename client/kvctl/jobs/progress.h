// Evaluates repeated polls of long-running work: when to print a progress line, how fast the work
// is, and how long a job has run.
//
// Pure: `now` is the time since the caller began to poll. Threading: confined to the caller.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "client/change.h"

namespace kvd::kvctl {

class Milestones {
 public:
  // A new progress line is due after this much time, or this much progress, since the last one.
  static constexpr Duration kEvery = std::chrono::seconds(5);
  static constexpr uint64_t kStepPercent = 10;

  // Returns whether a progress line should be printed now. Always true for the first poll.
  [[nodiscard]] bool OnPoll(uint64_t percent, Duration now);

  // Makes the next OnPoll() return true.
  void Reset() { said_.reset(); }

 private:
  struct Said {
    uint64_t percent = 0;
    Duration at{};
  };

  std::optional<Said> said_;
};

class Speedometer {
 public:
  // The rate is averaged over this window, so that the figure does not flicker.
  static constexpr Duration kWindow = std::chrono::seconds(1);

  // The rate per second in the last complete window, or since the start during the first window.
  [[nodiscard]] double OnPoll(uint64_t done, Duration now);

 private:
  uint64_t done_before_ = 0;
  Duration since_{};
  std::optional<double> per_second_;
};

class JobTracker {
 public:
  // Returns whether to print a progress line: if the job's state changed, or if Milestones says so.
  [[nodiscard]] bool OnPoll(const client::Job& job, Duration now);

  // The age of the job at the last poll. A node counts a job's age only from when it became leader,
  // and reports none for an ended job. So the age is measured from the earliest start time that any
  // poll has implied.
  [[nodiscard]] Duration age() const { return age_; }

  // The job as last seen running or waiting, if ever. It is kept because after an abort the job's
  // counters describe the rollback instead.
  [[nodiscard]] const std::optional<client::Job>& forward() const { return forward_; }

 private:
  Milestones milestones_;
  std::optional<client::JobState> state_;  // The job's state at the last poll.
  std::optional<client::Job> forward_;
  // When the job began, measured from the start of polling. Negative if the job began earlier.
  std::optional<Duration> born_at_;
  Duration age_{};
};

}  // namespace kvd::kvctl
