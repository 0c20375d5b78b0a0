kvd_module(server/raft
  SOURCES ballot.cc change.cc configuration.cc configuration_history.cc durability.cc election.cc
          election_timer.cc entry_log.cc follower.cc follower_progress.cc followers.cc leader.cc
          local_log.cc messages.cc outbox.cc reads.cc replica.cc
  DEPS kvd::common kvd::storage absl::function_ref absl::inlined_vector
  PRIVATE fmt::fmt)
