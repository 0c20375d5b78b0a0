kvd_module(server/partition
  SOURCES applier.cc command.cc expiry_index.cc key_space.cc load_replica.cc mutate.cc
          scan_page.cc scan_read.cc scan_snapshots.cc sessions.cc snapshot.cc snapshot_chunk.cc
          state_machines.cc transfers.cc watch.cc watch_read.cc
  DEPS kvd::common kvd::raft kvd::storage
  PRIVATE fmt::fmt)
