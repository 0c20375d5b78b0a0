pkg_search_module(LUA REQUIRED IMPORTED_TARGET GLOBAL lua5.1 lua-5.1 lua<5.2)

kvd_module(server/resp
  SOURCES codec/output_buffer.cc codec/reply.cc codec/request_parser.cc codec/words.cc
          commands/bits.cc commands/command.cc commands/errors.cc commands/expiry.cc
          commands/glob.cc commands/hash_value.cc commands/hashes.cc commands/keys.cc
          commands/numbers.cc commands/scan_options.cc commands/strings.cc commands/workspace.cc
          port/node_backend.cc port/port.cc port/socket.cc
          scripts/sandbox.cc scripts/script.cc scripts/script_cache.cc
          session/client.cc session/dialogue.cc session/flush.cc session/memory_pool.cc
          session/round.cc session/scheduler.cc session/session.cc session/task.cc session/walks.cc
  DEPS kvd::common kvd::config kvd::gateway kvd::node kvd::observability kvd::runtime kvd::security
       absl::any_invocable absl::btree absl::flat_hash_map absl::synchronization
  PRIVATE kvd::machine absl::flat_hash_set absl::strings fmt::fmt OpenSSL::Crypto OpenSSL::SSL
          PkgConfig::LUA)
