kvd_module(server/partition
  SOURCES applier.cc command.cc expiry_index.cc key_space.cc recovery/load_replica.cc mutate.cc
          reads/scan_page.cc reads/scan_read.cc reads/scan_snapshots.cc sessions.cc snapshot.cc snapshot_chunk.cc
          patch.cc state_machines.cc transfers.cc watch.cc reads/watch_read.cc
          event_batch.cc history.cc phase.cc phase_applier.cc removals.cc recovery/rescue.cc transactions.cc
          parts/audit.cc reads/difference.cc edit.cc parts/ledger.cc recovery/part_rescue.cc
          part_space.cc parts/part_table.cc reads/parts_view.cc parts/trash.cc reads/parts_read.cc
          reads/count_read.cc reads/read_bound.cc
          reads/key_lookup.cc append.cc append_expansion.cc reads/appended_events.cc
  DEPS kvd::common kvd::raft kvd::storage
  PRIVATE fmt::fmt)
