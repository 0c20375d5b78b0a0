kvd_module(client/backup
  SOURCES base_cursor.cc copy.cc create.cc difference.cc folder.cc format.cc order.cc piece.cc
          piece_writer.cc prune.cc read.cc restore_plan.cc spool.cc stream.cc verify.cc
          key_loss.cc
          key_index.cc restore_scope.cc
  DEPS kvd::client kvd::common kvd::files absl::int128
  PRIVATE kvd::machine absl::strings absl::synchronization fmt::fmt OpenSSL::Crypto PkgConfig::ZSTD)
