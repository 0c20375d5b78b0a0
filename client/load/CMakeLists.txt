kvd_module(client/load
  SOURCES calls.cc histogram.cc key_choice.cc mix.cc pace.cc pipelined.cc records.cc schedule.cc
          slots.cc source.cc sweep.cc tally.cc workload.cc zipf.cc
  DEPS kvd::client kvd::common absl::synchronization
  PRIVATE kvd::config fmt::fmt)
