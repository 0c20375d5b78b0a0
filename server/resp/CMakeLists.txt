pkg_search_module(LUA REQUIRED IMPORTED_TARGET GLOBAL lua5.1 lua-5.1 lua<5.2)

# The first unit runs commands in rounds, and the second has what each command does.
kvd_module(server/resp
  SOURCES
    codec/message.cc codec/output_buffer.cc codec/reply.cc codec/request_parser.cc codec/words.cc
    info/census.cc info/statistics.cc
    notes/note_store.cc notes/pop_notes.cc
    port/availability.cc port/listeners.cc port/node_backend.cc port/note_file.cc
    port/note_folder.cc port/polled_socket.cc port/port.cc port/port_cluster.cc
    port/shared_socket.cc port/socket.cc port/socket_thread.cc port/worker.cc
    pubsub/audience.cc pubsub/broker.cc pubsub/keyspace_events.cc pubsub/roster.cc
    rounds/changed_pages.cc rounds/commit.cc rounds/delivery.cc rounds/drafts.cc
    rounds/frozen_keys.cc rounds/group_commit.cc rounds/key_reader.cc rounds/long_reply.cc
    rounds/page_reader.cc rounds/pass.cc rounds/pop_credit.cc rounds/put_backs.cc
    rounds/recent_commits.cc
    rounds/recurring_keys.cc rounds/reservation.cc rounds/round.cc rounds/round_commit.cc
    rounds/round_execute.cc rounds/round_listings.cc rounds/scheduler.cc rounds/settler.cc
    rounds/staging.cc
    session/accounting.cc session/client.cc session/client_list.cc session/cursors.cc
    session/dialogue.cc session/flush.cc session/info.cc session/key_counter.cc
    session/listing_turns.cc session/master_election.cc session/script_command.cc
    session/script_store.cc session/sentinel.cc session/server_state.cc session/session.cc
    session/slow_commands.cc session/subscriber.cc session/wait.cc session/walk_snapshot.cc
    session/walks.cc
    tasks/backend.cc tasks/listed_ranges.cc tasks/memory_pool.cc tasks/task.cc
    waiting/key_watches.cc waiting/waiters.cc
  SECOND_UNIT
    collections/collection.cc collections/large_string.cc collections/members.cc collections/page.cc
    collections/page_cache.cc collections/page_format.cc collections/sequence.cc
    commands/arguments.cc commands/bit_fields.cc commands/bits.cc commands/command.cc
    commands/errors.cc commands/expiry.cc commands/glob.cc commands/key_names.cc
    commands/key_table.cc commands/keys.cc commands/numbers.cc commands/page_table.cc
    commands/scan_options.cc commands/string_value.cc commands/strings.cc commands/workspace.cc
    scripts/bit_library.cc scripts/code_cache.cc scripts/json_decoder.cc scripts/json_encoder.cc
    scripts/json_library.cc scripts/listing.cc scripts/lua_stack.cc scripts/msgpack_library.cc
    scripts/pattern.cc scripts/pattern_library.cc scripts/redis_library.cc
    scripts/reply_conversion.cc scripts/sandbox.cc scripts/script.cc scripts/script_cache.cc
    scripts/script_catalog.cc scripts/shebang.cc scripts/standard_library.cc
    scripts/struct_library.cc
    types/any_members.cc types/elements.cc types/hashes.cc types/hyperloglog.cc
    types/hyperloglog_commands.cc types/lists.cc types/pops.cc types/set_algebra.cc types/sets.cc
    types/sort.cc types/sorted_ranges.cc types/sorted_sets.cc types/stream_admin.cc
    types/stream_group.cc types/stream_ids.cc types/stream_pending.cc types/stream_reads.cc
    types/stream_replies.cc types/stream_writes.cc
  DEPS kvd::common kvd::config kvd::gateway kvd::node kvd::observability kvd::partition kvd::runtime
       kvd::security absl::any_invocable absl::btree absl::flat_hash_map absl::synchronization
  PRIVATE kvd::machine absl::flat_hash_set absl::int128 absl::strings fmt::fmt
          OpenSSL::Crypto OpenSSL::SSL PkgConfig::LUA)
